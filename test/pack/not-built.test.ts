/**
 * Goal: the command of a copy without dist/ says what to do, and hides no other error. Method: its files are copied to where
 * package managers and people put them. managers.long.test.ts follows the advice with the real package managers.
 */
import assert from "node:assert/strict";
import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("not-built");

const command = ["package.json", "bin/maceken.js", "bin/not-built.js"];
const withSources = [...command, "scripts/prepare.mjs"];

function copy(folder: string, files: readonly string[]): void {
  for (const name of files) writeFiles(join(root, folder), { [name]: readFileSync(join(repository, name), "utf8") });
}

function run(file: string): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, [join(root, file)], { cwd: root, encoding: "utf8" });
}

const copies: readonly (readonly [what: string, folder: string, files: readonly string[], remedy: RegExp])[] = [
  ["an incomplete clone", "clone", withSources, /^Run `npm ci` in that folder\.$/m],
  ["a packed copy", "packed/node_modules/maceken", command, /again without --ignore-scripts/],
  [
    "a repository in node_modules",
    "node_modules/maceken",
    withSources,
    /bun pm trust maceken\n.* node node_modules\/maceken\/scripts\/prepare\.mjs$/m,
  ],
  [
    "a repository whose path has a space",
    "my shop/node_modules/maceken",
    withSources,
    / node "my shop\/node_modules\/maceken\/scripts\/prepare\.mjs"$/m,
  ],
];

for (const [what, folder, files, remedy] of copies)
  test(`the command says how to build ${what}`, () => {
    copy(folder, files);
    const { status, stdout, stderr } = run(`${folder}/bin/maceken.js`);
    assert.deepEqual([status, stdout], [1, ""]);
    assert.match(stderr, /^maceken is not built: /);
    assert.match(stderr, remedy);
  });

test("in a clone, the command builds the package and then runs, with only its own output", () => {
  copy("fresh", withSources);
  writeFiles(root, {
    "fresh/built/bundle/maceken.js": 'console.log("runs");',
    "fresh/scripts/set-up.mjs": `import { renameSync } from "node:fs";
      console.log("builds");
      renameSync("fresh/built", "fresh/dist");`,
  });
  const { status, stdout, stderr } = run("fresh/bin/maceken.js");
  assert.deepEqual([status, stdout, stderr], [0, "runs\n", "builds\n"]);
});

test("a built copy that lacks another module reports that module", () => {
  copy("damaged", command);
  writeFiles(root, { "damaged/dist/bundle/maceken.js": 'import "./lost.js";' });
  const { status, stderr } = run("damaged/bin/maceken.js");
  assert.equal(status, 1);
  assert.match(stderr, /Cannot find module .*lost\.js/);
  assert.doesNotMatch(stderr, /not built/);
});

test("a build in node_modules that fails says so, and leaves no dist/", () => {
  // npm refuses this copy before it asks a registry, because it has no lock file.
  const folder = "failing/node_modules/maceken";
  copy(folder, withSources);
  const { status, stderr } = run(`${folder}/scripts/prepare.mjs`);
  assert.equal(status, 1);
  assert.match(stderr, /^maceken was not built, because this command failed: npm ci /m);
  assert.ok(!existsSync(join(root, folder, "dist")));
});
