/**
 * Goal: one installation of maceken is loaded once, although the paths of command and app are spelled differently, as with
 * `c:` and `C:` on Windows. Method: a link that Node is told not to resolve gives the package a second spelling.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

test("an app that finds the command's maceken under another path gets the command's copy", () => {
  const project = scratchDirectory("spellings");
  mkdirSync(join(project, "node_modules"));
  symlinkSync(repository, join(project, "node_modules/maceken"), "junction");
  const app = `app({ version: 1 }).service("a", () => new (class A extends Service { static messages = {} })())`;
  writeFiles(project, {
    "imports.mjs": `import { app, Service } from "maceken";\nexport default ${app};`,
    "requires.cjs": `const { app, Service } = require("maceken");\nmodule.exports = ${app};`,
  });
  const command = join(repository, "dist/bundle/maceken.js");
  for (const file of ["imports.mjs", "requires.cjs"]) {
    const args = ["--preserve-symlinks", command, "openapi", file];
    assert.match(execFileSync(process.execPath, args, { cwd: project, encoding: "utf8" }), /"openapi"/);
  }
});
