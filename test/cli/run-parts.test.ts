/**
 * Goal: `maceken run --parts` looks like one node: one port, one ready line, one error. Method: real processes with two parts. Crashes and
 * deployments are in run-parts.long.test.ts.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, Folder, withoutSlowTurns } from "../lib/harness.ts";
import { about, countersApp, keysOf, runArguments, startParts } from "./run-parts.ts";

const folder = new Folder();
folder.write("counters.ts", countersApp());

test("a node in parts has the key that was made for it, one port and one lock, and stops with all its processes", async () => {
  const key = (await folder.ask("key", "data")).stdout.trim();
  const { parent, url, ready } = await startParts(folder, "data", 2);
  assert.deepEqual([ready["key"], ready["new"], ready["parts"], ready["pid"]], [key, true, 2, parent.child.pid]);
  assert.equal((await folder.ask("key", "data")).stdout.trim(), key);
  const keys = keysOf(2);
  assert.deepEqual(await Promise.all(keys.map(async (each) => (await about(url, each)).pid)), ready.pids);
  assert.deepEqual(await call(url, `/${keys[0]}/pass`, keys[1]), { status: 200, body: 1 });

  const second = await folder.run(...runArguments("data", 2));
  assert.equal(second.code, exitCode.directoryLocked);
  assert.match(second.stderr, new RegExp(`^MK_DIRECTORY_LOCKED: .* in use by process ${parent.child.pid}\n`));
  const other = await folder.run(...runArguments("data", 4));
  assert.match(other.stderr, /^MK_PARTS_DIFFER: .* is in 2 parts, not in 4 parts\n[^\n]*\n$/);

  const { code, stdout, stderr } = await parent.kill("SIGTERM");
  assert.deepEqual([code, stdout.split("\n").length, withoutSlowTurns(stderr)], [exitCode.ok, 2, ""]);
  for (const pid of ready.pids) assert.throws(() => process.kill(pid, 0), { code: "ESRCH" });
});

test("a part and its parent begin their notes with the date and time in UTC", async () => {
  const time = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z /;
  const own = new Folder();
  own.write("counters.ts", countersApp());
  const parent = own.start(runArguments("data", 2, "--http", "0"));
  const url = await parent.url();
  await call(url, "/a/nap", 1);
  assert.match((await parent.until(/^.* naps$/m, "stderr"))[0], time);
  process.kill((await about(url, "a")).pid, "SIGKILL");
  assert.match((await parent.until(/^.*SIGKILL.*$/m, "stderr"))[0], time);
});

test("a part whose folder is missing or swapped is refused, and nothing is made in its place", async () => {
  const { parent } = await startParts(folder, "moved", 2);
  await parent.kill("SIGTERM");
  const move = (from: string, to: string): void =>
    renameSync(join(folder.path, "moved", from), join(folder.path, "moved", to));

  move("part-0", "aside");
  for (const args of [runArguments("moved", 2), ["key", "moved"]]) {
    const { code, stderr } = await folder.run(...args);
    assert.match(
      stderr,
      /^MK_LOG_DAMAGED: \w+ has run before, but its data are not in .*part-0\n.*Put the folder back/,
    );
    assert.deepEqual([code, existsSync(join(folder.path, "moved/part-0"))], [exitCode.logDamaged, false]);
  }

  move("part-1", "part-0");
  move("aside", "part-1");
  for (const args of [runArguments("moved", 2), ["verify", "moved"]])
    assert.match(
      (await folder.run(...args)).stderr,
      /^MK_DIRECTORY_OTHER_NODE: .*part-0 has the data of \w+\.1, not of/,
    );
});

test("a mistake is printed once, and leaves no node", async () => {
  folder.write("broken.ts", "throw new Error('no');");
  for (const [app, expected] of [
    ["broken.ts", /^MK_FILE_FAILED: broken\.ts:1:\d+: Error: no\n {2}remedy: .*\n$/],
    ["bank.ts", /^MK_\w+: .*key.*\n {2}remedy: .*\n$/],
  ] as const) {
    const { code, stderr } = await folder.run("run", app, "--name", "a", "--data", "new", "--parts", "4");
    assert.match(stderr, expected);
    assert.notEqual(code, exitCode.ok);
    const path = join(folder.path, "new");
    assert.deepEqual(existsSync(path) ? readdirSync(path) : [], []);
  }
});

test("options that cannot work with parts are refused with the reason", async () => {
  const log = ["run", "counters.ts", "--name", "a", "--log", "postgres://127.0.0.1:1/none", "--parts", "2"];
  for (const [args, expected] of [
    [runArguments("none", 3), /--parts is 1, 2, 4, .* not 3/],
    [runArguments("none", 2, "--standby-reads"), /only the keys of its own part/],
    [[...log, "--drain-calls"], /cannot tell when all parts are done/],
    [[...log, "--wait"], /follows parts for as long as it runs/],
    [["dev", "counters.ts", "--parts", "carts=2"], /there is no node carts/],
  ] as const) {
    const { code, stderr } = await folder.ask(...args);
    assert.match(stderr, expected);
    assert.equal(code, exitCode.usage);
  }
  assert.ok(!existsSync(join(folder.path, "none")));
});
