/**
 * Goal: each test file is in exactly one tier, `npm test` needs no other program, and CI runs its tier once. Method: the runner lists
 * the files for each command, and the table is tried on planted files.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { join, posix } from "node:path";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { readDocument } from "../lib/markdown.ts";

const { tiersOf } = (await import(new URL("../../scripts/tiers.mjs", import.meta.url).href)) as {
  tiersOf(files: readonly string[]): Map<string, number>;
};
const all = readdirSync(join(repository, "test"), { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".test.ts"))
  .map((name) => `test/${name.replaceAll("\\", "/")}`)
  .sort();

const runner = (...args: string[]) =>
  spawnSync(process.execPath, ["scripts/test.mjs", "--list", ...args], { cwd: repository, encoding: "utf8" });
const listed = (...args: string[]): string[] =>
  runner(...args)
    .stdout.trim()
    .split("\n");
const core = listed();

test("`npm test` names the commands for what it leaves out, and they run each other file once", () => {
  const commands = [...runner().stderr.matchAll(/^Run them with: npm test -- (.*)$/gm)];
  assert.equal(commands.length, 2);
  assert.deepEqual([...core, ...commands.flatMap(([, args]) => listed(...args!.split(" ")))].sort(), all);
  assert.deepEqual(listed("--tier", "long"), all);
  assert.ok(core.includes("test/programs/programs.test.ts"));
});

test("CI runs each file of its tier once: all short ones, the kept releases, PostgreSQL and the crash points", () => {
  const steps = [...readDocument(".ci/run").matchAll(/^step npm test(?: -- (.*))?$/gm)]
    .map(([, args]) => args?.split(" ") ?? [])
    .filter((args) => !args.includes("--node"));
  assert.deepEqual(steps[0], []);
  const run = steps.flatMap((args) => listed(...args)).sort();
  assert.deepEqual(run, listed("--tier", "ci"));
  const required =
    /(?<!\.long)\.test\.ts$|^test\/(?:compatibility(?!\/sources\/|\/parts-deployments)|postgres|kernel-checking)\//;
  assert.deepEqual(
    all.filter((file) => required.test(file) && !run.includes(file)),
    [],
  );
});

test("a word chooses among all tiers, and a tier that does not exist is refused", () => {
  assert.deepEqual(
    listed("test/pack/"),
    all.filter((file) => file.startsWith("test/pack/")),
  );
  const { status, stderr } = runner("--tier", "nightly");
  assert.equal(status, 2);
  assert.match(stderr, /core, ci, long/);
});

test("a new file gets a tier, and an entry that matches nothing is an error", () => {
  const added = [
    "test/kernel/a.test.ts",
    "test/new/a.test.ts",
    "test/postgres/a.long.test.ts",
    "test/kernel/a.long.test.ts",
  ];
  const tiers = tiersOf([...all, ...added]);
  assert.deepEqual(
    added.map((file) => tiers.get(file)),
    [0, 1, 1, 2],
  );
  assert.throws(() => tiersOf(all.filter((file) => !file.startsWith("test/codec/"))), /"codec\/" of the tier core/);
});

/** The files that ask for another program, among these and all that they import. */
function needingPrograms(files: readonly string[]): string[] {
  const reached = new Set(files);
  for (const file of reached)
    for (const [, specifier] of readDocument(file).matchAll(/^(?:import|export|\}) (?:.* )?from "(\..*\.ts)";$/gm)) {
      const imported = posix.join(posix.dirname(file), specifier!);
      if (existsSync(join(repository, imported))) reached.add(imported);
    }
  const asks = /env\["CI"\]|"(?:chromium|initdb|promtool|python3|openssl)"/;
  return [...reached].filter((file) => asks.test(readDocument(file)));
}

test("no file of `npm test` needs Chromium, PostgreSQL, Prometheus or Python", () => {
  assert.deepEqual(needingPrograms(core), [], "name the test under the tier ci in scripts/tiers.mjs");
  assert.ok(needingPrograms(["test/parts/machines.test.ts"]).includes("test/lib/postgres.ts"));
});
