/**
 * Goal: a start in a heap that is too small names a heap that is enough, and one run with `--awake-memory` makes idle keys fit into the
 * small one. Method: real processes, whose data were written in a large heap without that option.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { NodeProcess } from "./node-process.ts";

const program = fileURLToPath(new URL("./ledgers.ts", import.meta.url));
const smallHeap = 64;

async function starter(t: TestContext): Promise<(heapMebibytes: number, ...options: string[]) => NodeProcess> {
  const root = temporaryDirectory("smaller-heap");
  const [port] = (await freePorts(1)) as [number];
  const started: NodeProcess[] = [];
  t.after(async () => {
    for (const node of started) await node.close();
    removeDirectory(root);
  });
  return (heapMebibytes, ...options) => {
    started.push(new NodeProcess({ program, name: "office", data: join(root, "data"), port, heapMebibytes, options }));
    return started.at(-1)!;
  };
}

async function stop(node: NodeProcess): Promise<void> {
  await node.kill("SIGTERM");
}

async function neededHeap(node: NodeProcess): Promise<number> {
  await node.ended;
  assert.equal(node.exit, 6, node.stderr);
  return Number(/MK_HEAP_TOO_SMALL.*--max-old-space-size=(\d+)/.exec(node.stderr)![1]);
}

test("idle keys fit into a small heap after one run with --awake-memory", async (t) => {
  const start = await starter(t);
  const first = start(2048);
  await first.ready();
  for (let from = 0; from < 2_200; from += 100) assert.ok((await first.ask("office/open", [from, 100])).status < 300);
  await stop(first);
  const needed = await neededHeap(start(smallHeap));
  const shrinking = start(needed, "--awake-memory", "16MB");
  await shrinking.ready();
  await stop(shrinking);
  assert.match(shrinking.stderr, /a start now needs about \d\d MiB/);
  const small = start(smallHeap);
  await small.ready();
  assert.deepEqual(await small.ask("ledgers/7/size", []), { status: 200, body: "100" });
});

test("a Map that cannot grow ends a take-over with the error, and the old process goes on", async (t) => {
  const start = await starter(t);
  const first = start(2048);
  await first.ready();
  for (let from = 0; from < 1_200_000; from += 20_000)
    assert.ok((await first.ask("office/index", [from, 20_000])).status < 300);
  const needed = await neededHeap(start(smallHeap, "--take-over"));
  assert.ok((await first.ask("office/index", [0, 1])).status < 300);
  await stop(first);
  const second = start(needed);
  await second.ready();
  assert.ok((await second.ask("office/index", [0, 1])).status < 300);
});
