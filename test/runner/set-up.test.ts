/**
 * Goal: the commands install and build exactly when something is missing, and say so. Method: the real script in a toy clone, whose
 * npm and build only note that they have run. test/docs/readme-commands.long.test.ts has real clones.
 */
import assert from "node:assert/strict";
import { chmodSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test, type TestContext } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { ToyClone } from "./toy-clone.ts";

const lockWith = (version: string): string =>
  JSON.stringify({
    packages: { "": {}, "node_modules/a": { version }, "node_modules/b": { version, optional: true } },
  });

/** Like npm, it leaves out the package for another platform, and writes its list of packages last. */
const npm = `#!/usr/bin/env node
const fs = require("node:fs");
fs.appendFileSync("build/steps", "install ");
fs.rmSync("node_modules", { recursive: true, force: true });
fs.mkdirSync("node_modules/a", { recursive: true });
if (process.env.OFFLINE) process.exit(1);
const { packages } = JSON.parse(fs.readFileSync("package-lock.json"));
const list = JSON.stringify({ packages: { "node_modules/a": packages["node_modules/a"] } });
fs.writeFileSync("node_modules/.package-lock.json", list);
`;

function cloneWithSetUp(t: TestContext) {
  const clone = new ToyClone(t);
  clone.write({
    "build/bin/npm": npm,
    "package-lock.json": lockWith("1.0.0"),
    "scripts/build.mjs": 'import { appendFileSync } from "node:fs";\nappendFileSync("build/steps", "build ");\n',
    "scripts/set-up.mjs": readFileSync(join(repository, "scripts/set-up.mjs"), "utf8"),
  });
  chmodSync(join(clone.path, "build/bin/npm"), 0o755);
  const PATH = join(clone.path, "build/bin") + delimiter + process.env["PATH"];
  const run = async (script: string, variables = {}) => {
    const ended = await clone.start(script, [], { PATH, ...variables }).ended;
    return { ...ended, steps: clone.read("build/steps").trim() };
  };
  const runAlone = (script: string, variables = {}) => {
    clone.write({ "build/steps": "" });
    return run(script, variables);
  };
  return { clone, run, runAlone };
}

test("`npm test` installs in a fresh clone, and later only if a package is gone or has another version", async (t) => {
  const { clone, runAlone } = cloneWithSetUp(t);
  const first = await runAlone("test");
  assert.deepEqual([first.code, first.steps], [0, "install build"]);
  assert.match(first.stderr, /^Installing the dependencies with npm ci, because they are missing/);
  assert.match(clone.read("build/ran"), /^a /);
  assert.deepEqual(await runAlone("set-up"), { code: 0, stdout: "", stderr: "", steps: "build" });

  clone.write({ "package-lock.json": lockWith("2.0.0") });
  const outdated = await runAlone("set-up");
  assert.equal(outdated.steps, "install build");
  assert.match(outdated.stderr, /node_modules\/a is missing, or is not version 2\.0\.0/);
  clone.remove("node_modules/a");
  assert.equal((await runAlone("set-up")).steps, "install build");
});

test("an installation that fails ends the command, and the next command repeats it", async (t) => {
  const { clone, runAlone } = cloneWithSetUp(t);
  const failed = await runAlone("test", { OFFLINE: "1" });
  assert.deepEqual([failed.code, failed.steps, clone.read("build/ran")], [1, "install", ""]);
  assert.match(failed.stderr, /this command failed: npm ci[^]*registry/);
  assert.equal((await runAlone("set-up")).steps, "install build");
});

test("commands that start together install once", async (t) => {
  const { clone, run } = cloneWithSetUp(t);
  const ended = await Promise.all([run("set-up"), run("set-up"), run("set-up")]);
  assert.deepEqual(
    ended.map(({ code }) => code),
    [0, 0, 0],
  );
  assert.equal(clone.read("build/steps"), "install build build build ");
});
