/**
 * Goal: a user who archives a node gets any of its turns back, and is told before what will be lost. Method: the command line, on a node that is killed
 * and whose data are deleted.
 */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, Folder, type Started, runArgs } from "../lib/harness.ts";
import { Talker } from "../lib/services.ts";
import { until } from "../lib/until.ts";

async function figure(url: string, name: string): Promise<number> {
  const page = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, "m").exec(page)?.[1]);
}

test("any turn comes back after the data are lost, and what peers notice is said before", async () => {
  const folder = new Folder();
  folder.writeApp("shop.ts", { talker: Talker });
  const run = (data: string): Started =>
    folder.start(runArgs("shop.ts", "shop", data, "--peer", "depot", "--archive", "kept", "--keep-archive", "30 d"));
  const node = run("data");
  const url = await node.url();
  await until("a turn is archived", async () => (await figure(url, "maceken_archive_turn")) > 0);
  const turns: number[] = [];
  for (let i = 0; i < 6; i++) {
    await call(url, "/talker/tell", "depot");
    turns.push(await figure(url, "maceken_turn_durable"));
  }
  // What is left is archived at the end.
  const { code, stderr } = await node.kill("SIGTERM");
  assert.equal(code, 0, stderr);
  assert.match(stderr, /info +from now on, every turn is archived in /);
  assert.doesNotMatch(stderr, /MK_ARCHIVE/);
  rmSync(join(folder.path, "data"), { recursive: true });

  const listed = JSON.parse((await folder.ask("archive", "kept", "--verify", "--json")).stdout);
  assert.deepEqual([listed.stretches.length, listed.gaps, listed.problems], [1, [], []]);
  assert.ok(listed.stretches[0].to.turn >= turns.at(-1)!);
  assert.match(
    (await folder.ask("archive", "kept")).stdout,
    /^NODE +DATA ID +FROM TURN.*\nshop +[0-9a-f]{12} +\d+ +\d+ /,
  );

  const at = String(turns[1]);
  const dry = await folder.ask("restore", "kept", "new", "--at", at, "--dry-run");
  assert.match(dry.stdout, new RegExp(`^shop as of turn ${at}, [^ ]+Z: nothing was written\n.* more turns, until `));
  assert.match(dry.stdout, /^ {2}depot: .*; messages after that turn: 4 sent, 0 received$/m);
  assert.ok(!existsSync(join(folder.path, "new")));
  const restored = JSON.parse((await folder.ask("restore", "kept", "new", "--at", at, "--json")).stdout);
  assert.deepEqual(restored.peers, [{ name: "depot", calls: 0, messages: 2, since: { sent: 4, received: 0 } }]);
  assert.equal((await folder.ask("inspect", "new", "talker.told")).stdout, "2\n");
  const last = await folder.ask("restore", "kept", "last", "--at", new Date().toISOString());
  assert.equal(last.code, 0, last.stderr);
  assert.equal((await folder.ask("inspect", "last", "talker.told")).stdout, "6\n");

  const again = run("new");
  assert.equal((await call(await again.url(), "/talker/tell", "depot")).body, 3);
  await again.kill("SIGKILL");
});

test("what cannot be restored is refused before anything is written", async () => {
  const folder = new Folder();
  const refused = async (expected: number, message: RegExp, ...args: string[]): Promise<void> => {
    const { code, stderr } = await folder.ask(...args);
    assert.equal(code, expected, stderr);
    assert.match(stderr, message);
    assert.ok(!existsSync(join(folder.path, "new")));
  };
  await refused(exitCode.usage, /no turn can be restored/, "restore", "kept", "new", "--at", "7");
  await refused(exitCode.usage, /there is no directory kept/, "restore", "kept", "new");
  await refused(exitCode.usage, /DIR is missing/, "restore", "kept", "--at", "7");
  await refused(exitCode.usage, /not a place for an archive/, "restore", "s4://bucket", "new");
  assert.match((await folder.ask("archive", "kept")).stdout, /^there is nothing to restore in /);
  const { code, stderr } = await folder.start([
    "run",
    "bank.ts",
    "--name",
    "bank",
    "--data",
    "new",
    "--archive",
    "s3:x",
  ]).ended;
  assert.equal(code, exitCode.usage, stderr);
  assert.ok(!existsSync(join(folder.path, "new")));
});
