/**
 * Goal: `npm install` from a git address gives the package of the registry. Method: npm clones the repository, installs what building needs,
 * runs the lifecycle scripts and packs; here the same is done to a copy of the sources, whose node_modules are this tree's.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pack, packInto, repository } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("prepare");

function copy(name: string, ...files: string[]): string {
  const directory = join(folder, name);
  for (const file of ["package.json", "package-lock.json", ...files])
    cpSync(join(repository, file), join(directory, file), { recursive: true });
  return directory;
}

function prepare(directory: string): void {
  execFileSync("npm", ["run", "postprepare", "--silent"], { cwd: directory, stdio: ["ignore", "ignore", "inherit"] });
}

const built = (paths: readonly string[]): string[] => paths.filter((path) => path.startsWith("dist/")).sort();

test("a clone that npm prepares packs the same code as this tree", () => {
  const clone = copy("clone", "tsconfig.json", "tsconfig.page.json", "scripts", "src");
  symlinkSync(join(repository, "node_modules"), join(clone, "node_modules"), "dir");
  prepare(clone);
  const expected = built(packInto(folder).paths);
  assert.ok(expected.includes("dist/bundle/index.js"));
  assert.deepEqual(built(pack(folder, clone).paths), expected);
});

test("where there is nothing to build from or with, `npm ci` passes and builds nothing", () => {
  const withoutSources = copy("image");
  mkdirSync(join(withoutSources, "node_modules"));
  const withoutTools = copy("production", "tsconfig.json", "tsconfig.page.json", "scripts", "src");
  for (const directory of [withoutSources, withoutTools]) {
    prepare(directory);
    assert.ok(!existsSync(join(directory, "dist")), readdirSync(directory).join(" "));
  }
});
