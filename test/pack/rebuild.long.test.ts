/**
 * Goal: after any edits, an incremental build leaves exactly what a build from scratch makes. Method: a copy of the sources is built,
 * edited in several ways and built again after each; at the end it is built from scratch, and all files are compared.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const clone = scratchDirectory("rebuild");
for (const path of ["package.json", "package-lock.json", "tsconfig.json", "tsconfig.page.json", "scripts", "src"])
  fs.cpSync(join(repository, path), join(clone, path), { recursive: true });
fs.symlinkSync(join(repository, "node_modules"), join(clone, "node_modules"), "dir");

const read = (path: string): string => fs.readFileSync(join(clone, path), "utf8");
const append = (path: string, text: string): void => fs.appendFileSync(join(clone, path), text);
const writtenAt = (path: string): number => fs.statSync(join(clone, path)).mtimeMs;
const tryBuild = (...args: string[]) =>
  spawnSync(process.execPath, ["scripts/build.mjs", ...args], { cwd: clone, encoding: "utf8" });

function build(...args: string[]): void {
  const { status, stdout, stderr } = tryBuild(...args);
  assert.equal(status, 0, stdout + stderr);
}

/** The text of each built file, without the build's own records. */
function builtFiles(): Map<string, string> {
  const names = (fs.readdirSync(join(clone, "dist"), { recursive: true }) as string[])
    .filter((name) => name === ".npmignore" || !name.startsWith("."))
    .filter((name) => fs.statSync(join(clone, "dist", name)).isFile());
  return new Map(names.sort().map((name) => [name, read(`dist/${name}`)]));
}

test("an edit reaches the files, the declarations, the bundles and the dashboard, and other files are left alone", () => {
  writeFiles(clone, { "src/turn/short-lived.ts": "export const one = 1;\n" });
  build();
  const untouched = ["dist/base/error-codes.js", "dist/library/services.js"];
  const times = untouched.map(writtenAt);
  append("src/index.ts", 'export const planted = "planted text";\n');
  append("src/dashboard/page.css", ".planted { color: red; }\n");
  build();
  for (const file of ["index.js", "index.d.ts", "bundle/index.js", "bundle/dashboard.html", "node/http/dashboard.html"])
    assert.match(read(`dist/${file}`), /planted/, file);
  assert.deepEqual(untouched.map(writtenAt), times);
});

test("a wrong type fails each build until it is corrected", () => {
  const before = read("src/turn/short-lived.ts");
  append("src/turn/short-lived.ts", 'export const two: number = "2";\n');
  for (const { status, stdout } of [tryBuild(), tryBuild()]) {
    assert.equal(status, 1);
    assert.match(stdout, /short-lived\.ts.*TS2322/);
  }
  writeFiles(clone, { "src/turn/short-lived.ts": before });
});

test("after a removed source, a damaged output and an edit of the compiler, the result equals a build from scratch", () => {
  fs.rmSync(join(clone, "src/turn/short-lived.ts"));
  writeFiles(clone, { "dist/base/error-codes.js": "" });
  append(
    "src/compile/compile-for-bundler.ts",
    "// An edit, after which the library must be compiled again, but not twice.\n",
  );
  const libraryTime = writtenAt("dist/library/services.js");
  build();
  assert.notEqual(writtenAt("dist/library/services.js"), libraryTime);
  const incremental = builtFiles();
  const time = writtenAt("dist/index.js");
  build("--from-scratch");
  assert.notEqual(writtenAt("dist/index.js"), time);
  const fromScratch = builtFiles();
  assert.deepEqual([...incremental.keys()], [...fromScratch.keys()]);
  assert.deepEqual(
    [...fromScratch.keys()].filter((name) => incremental.get(name) !== fromScratch.get(name)),
    [],
  );
  assert.ok(![...fromScratch.keys()].some((name) => name.includes("short-lived")));
});
