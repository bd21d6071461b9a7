/** Goal: with `--spare`, a process that has the code loaded takes the place of one that dies. Method: real processes, and SIGKILL. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { until } from "../lib/until.ts";
import { call, Folder } from "./harness.ts";
import { about, countersApp, keysOf, type PartsNode, runArguments, startParts } from "./run-parts.ts";

const folder = new Folder();
folder.write("counters.ts", countersApp());

/** The process id of the spare with this number, from 0. */
async function spareOf({ parent }: PartsNode, number: number): Promise<number> {
  const all = () => [...parent.stderr.matchAll(/a spare process is ready","fields":\{"pid":(\d+)/g)];
  await until(
    "a spare process",
    () => all().length > number,
    () => parent.stderr,
  );
  return Number(all()[number]![1]);
}

async function killOwner(node: PartsNode, key: string, spare: number): Promise<void> {
  process.kill((await about(node.url, key)).pid, "SIGKILL");
  await until("the spare has the key", async () => (await about(node.url, key).catch(() => {}))?.pid === spare);
}

function hasEnded(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch {
    return true;
  }
}

test("the spare continues on the same port, is replaced, and gives way to a process that takes over", async () => {
  const node = await startParts(folder, "whole", 1, "--spare");
  const { pid } = node.parent.child;
  assert.deepEqual([node.ready["pid"], node.ready["parts"]], [pid, undefined]);
  assert.match((await folder.ask("status", "whole")).stdout, new RegExp(`^parent pid +${pid}$`, "m"));
  await call(node.url, "/ann/add", 5);
  await killOwner(node, "ann", await spareOf(node, 0));
  assert.equal((await call(node.url, "/ann/add", 1)).body, 6);
  const waiting = await spareOf(node, 1);
  assert.equal((await folder.run(...runArguments("whole", 1, "--spare"))).code, exitCode.directoryLocked);

  const next = await startParts(folder, "whole", 1, "--spare", "--take-over");
  assert.equal((await node.parent.ended).code, exitCode.ok);
  assert.deepEqual([next.url, hasEnded(waiting), (await call(next.url, "/ann/add", 1)).body], [node.url, true, 7]);
  const children = [(await about(next.url, "ann")).pid, await spareOf(next, 0)];
  await next.parent.kill("SIGKILL");
  await until("the children have ended too", () => children.every(hasEnded));
});

test("one spare serves whichever part dies, and one that is killed itself is replaced", async () => {
  const node = await startParts(folder, "parts", 2, "--spare");
  const { pid } = node.parent.child;
  assert.match((await folder.ask("status", "parts")).stdout, new RegExp(`^parent pid +${pid}$`, "m"));
  process.kill(await spareOf(node, 0), "SIGKILL");
  const spare = await spareOf(node, 1);
  await killOwner(node, keysOf(2)[1]!, spare);
  assert.equal((await node.parent.kill("SIGTERM")).code, exitCode.ok);
  assert.ok(hasEnded(spare));
});

test("with --log, a standby does this", async () => {
  const { code, stderr } = await folder.run("run", "counters.ts", "--name", "a", "--log", "postgres://a/b", "--spare");
  assert.deepEqual([code, /--spare cannot be combined with --log/.test(stderr)], [exitCode.usage, true]);
});
