/** Goal: with `--spare`, a process that has the code loaded takes the place of one that dies. Method: real processes, and SIGKILL. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { asFirstProcess, descendantsOf, noProcessSpaces } from "../lib/process-space.ts";
import { until } from "../lib/until.ts";
import { call, Folder, type Started } from "../lib/harness.ts";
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

describe("as process 1 of a container", { skip: noProcessSpaces() }, () => {
  /** The numbers are those outside: of the parent, the node and the spare. */
  async function start(data: string): Promise<{ outside: Started; url: string; pids: number[] }> {
    const outside = folder.start(runArguments(data, 1, "--spare", "--http", "0"), {}, asFirstProcess);
    await outside.until(/a spare process is ready/, "stderr");
    return { outside, url: await outside.url(), pids: descendantsOf(outside.child.pid!) };
  }

  for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"] as const)
    test(`a killed node leaves no zombie, and ${signal} stops the next one cleanly`, async () => {
      const { outside, url, pids } = await start(signal);
      const [parent, node, spare] = pids as [number, number, number];
      await call(url, "/ann/add", 5);
      process.kill(node, "SIGKILL");
      await until("the spare answers", async () => (await call(url, "/ann/add", 0).catch(() => {}))?.body === 5);
      assert.deepEqual([hasEnded(node), descendantsOf(parent)[0]], [true, spare]);
      process.kill(parent, signal);
      assert.equal((await outside.ended).code, exitCode.ok);
      assert.ok(!existsSync(join(folder.path, signal, "maceken.owner")), "the node has released its directory");
    });

  test("a start that is refused gives the container its exit code", async () => {
    await start("locked");
    const second = folder.start(runArguments("locked", 1, "--spare"), {}, asFirstProcess);
    assert.equal((await second.ended).code, exitCode.directoryLocked);
  });
});
