/**
 * Goal: each test file has a tier, `npm test` tests every room and needs no other program, and CI runs its tier once. Method: the runner
 * lists the files for each command, and the tables are tried on planted files.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { join, posix } from "node:path";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { readDocument } from "../lib/markdown.ts";

const script = (name: string) => import(new URL(`../../scripts/${name}.mjs`, import.meta.url).href);
const { filesOfTier, tiersOf } = await script("runner/test-files");
const { readTable } = await script("runner/changes");
const { shards } = await script("tiers");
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
const quick = listed();
const core = listed("--tier", "core");

test("`npm test` names the commands for what it leaves out, and they run each other file once", () => {
  const commands = [...runner().stderr.matchAll(/^ +\d+ files +npm test -- (.*)$/gm)];
  assert.equal(commands.length, 3);
  assert.deepEqual([...quick, ...commands.flatMap(([, args]) => listed(...args!.split(" ")))].sort(), all);
  assert.deepEqual(listed("--tier", "long"), all);
  assert.ok(core.includes("test/programs/programs.test.ts"));
});

test("`npm test` has a short test of each room, by the table in CONTRIBUTING.md", () => {
  const table: { path: string; tests: string[] }[] = readTable();
  const rooms = readdirSync(join(repository, "src")).filter((name) => name !== "index.ts");
  const isTested = (room: string) =>
    table.some(
      ({ path, tests }) =>
        path === `src/${room}/` && tests.some((start) => quick.some((file) => file.startsWith(start))),
    );
  assert.ok(rooms.length > 20);
  assert.deepEqual(
    rooms.filter((room) => !isTested(room)),
    [],
  );
  assert.deepEqual(
    quick.filter((file) => file.endsWith(".long.test.ts")),
    [],
  );
});

test("a file has shards if it declares tests for one shard, and only then", () => {
  const sharded = all.filter((file) => /^import .*\/shard\.ts";$/m.test(readDocument(file)));
  assert.deepEqual(Object.keys(shards).sort(), sharded);
});

test("CI runs each file of its tier once: all short ones, the kept releases and PostgreSQL", () => {
  const steps = [...readDocument(".ci/run").matchAll(/^(?:\w+=\w+ )?step npm test(?: -- (.*))?$/gm)].map(
    ([, args]) => args?.split(" ") ?? [],
  );
  assert.deepEqual(steps[0], []);
  const run = steps.flatMap((args) => listed(...args)).sort();
  assert.deepEqual(run, listed("--tier", "ci"));
  const required = /(?<!\.long)\.test\.ts$|^test\/(?:compatibility|postgres)\//;
  // These do not fit into CI's 25 minutes. The tier quick opens the data of these releases too.
  const tooSlow =
    /^test\/compatibility\/(?:sources\/sources|parts|parts-deployments|program-0\.[2-5]\.0|hand-overs|cancelled-joins|cancelled-timers|erased-names|rates|throttling|dropped-messages|given-up-calls|harmful-edits|mismatches|older-defaults|products|stopped-node)\.long\./;
  assert.deepEqual(
    all.filter((file) => required.test(file) && !tooSlow.test(file) && !run.includes(file)),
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
  assert.match(stderr, /quick, core, ci, long/);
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
  assert.throws(
    () =>
      filesOfTier(
        "quick",
        all.filter((file) => file !== quick[0]),
      ),
    /tier quick names test\/.*does not exist/,
  );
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

test("no file of the tiers quick and core needs Chromium, PostgreSQL, Prometheus or Python", () => {
  assert.deepEqual(needingPrograms([...quick, ...core]), [], "name the test under the tier ci in scripts/tiers.mjs");
  assert.ok(needingPrograms(["test/cluster/machines.test.ts"]).includes("test/lib/postgres.ts"));
});
