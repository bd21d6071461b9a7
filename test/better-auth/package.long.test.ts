/** Goal: only `maceken/better-auth` loads Better Auth, and it refuses versions that do not fit. Method: the tarball beside a made-up package. */
import assert from "node:assert/strict";
import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { after, before, test } from "node:test";
import {
  installedProject,
  packInto,
  removeDirectory,
  temporaryDirectory,
  writeFiles,
} from "../lib/consumer-project.ts";

const project = temporaryDirectory("better-auth-versions");
before(() => installedProject(project, packInto(project)));
after(() => removeDirectory(project));

function importBeside(version: string, ...modules: string[]): SpawnSyncReturns<string> {
  const exports = { ".": "./dist/index.mjs", "./adapters": "./dist/index.mjs" };
  writeFiles(project, {
    "node_modules/better-auth/package.json": JSON.stringify({ name: "better-auth", version, exports }),
    "node_modules/better-auth/dist/index.mjs": 'console.log("loaded");',
    "main.mjs": modules.map((name) => `import "${name}";`).join("\n"),
  });
  return spawnSync(process.execPath, ["main.mjs"], { cwd: project, encoding: "utf8" });
}

test("other modules load nothing of Better Auth", () => {
  const { status, stdout } = importBeside("1.0.0", "maceken", "maceken/testing", "maceken/services");
  assert.deepEqual([status, stdout], [0, ""]);
});

test("an older version and a later major version are refused", () => {
  for (const version of ["1.6.99", "1.7.3", "2.0.0"]) {
    const { stderr } = importBeside(version, "maceken/better-auth");
    assert.ok(stderr.includes(`but ${version} is installed`) && stderr.includes("MK_PACKAGE_MISSING"), stderr);
  }
  const { status, stdout } = importBeside("1.10.0", "maceken/better-auth");
  assert.deepEqual([status, stdout], [0, "loaded\n"]);
});
