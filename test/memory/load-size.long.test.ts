/**
 * Goal: the estimate of what a start needs is near the truth on this engine, for every kind of value. Method: a snapshot of
 * many values of one kind is loaded, and the heap is measured before and after.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { HeapSnapshot } from "#maceken/heap/images/heap-snapshot.js";
import { collectGarbage } from "#maceken/node/process/engine-heap.js";
import { HeapHarness } from "../lib/heap-harness.ts";
import { shapes } from "./shapes.ts";

const count = 20_000;
/** For each value: what the heap's size varies by, and the loader's own tables, which are gone when it is measured. */
const slackBytes = 40;
/** These are in lists of the loader too. */
const listed = new Set(["frozen objects"]);

async function usedBytes(): Promise<number> {
  // Weak references are cleared between two collections.
  for (let i = 0; i < 2; i++) {
    await delay(5);
    collectGarbage();
  }
  return process.memoryUsage().heapUsed;
}

function written(make: (i: number) => unknown, length: number) {
  const source = HeapHarness.planted({ all: Array.from({ length }, (_, i) => make(i)) });
  const snapshot = new HeapSnapshot(source.heap);
  const chunks: Uint8Array[] = [];
  while (!snapshot.done || chunks.length === 0) chunks.push(snapshot.slice(1, 1 << 20).slice());
  snapshot.end();
  const log = new HeapHarness();
  log.snapshot = { chunks, from: 0 };
  return { log, ofSnapshot: snapshot.loadBytes / length, ofPatch: source.heap.patchLoadBytes / length };
}

async function loadedBytes(log: HeapHarness): Promise<number> {
  // The engine's caches may still refer to the heap that was written last.
  written(() => 1, 1);
  await usedBytes();
  const before = await usedBytes();
  const loaded = log.recoveredOver();
  const after = await usedBytes();
  assert.equal((loaded.root["all"] as unknown[]).length, count);
  return (after - before) / count;
}

for (const [name, make] of Object.entries(shapes))
  test(`a start needs about the estimated memory for ${name}`, async () => {
    const { log, ofSnapshot, ofPatch } = written(make, count);
    const loaded = await loadedBytes(log);
    const figures = `estimated ${Math.round(ofSnapshot)} bytes, loaded ${Math.round(loaded)}`;
    assert.ok(loaded <= 1.15 * ofSnapshot + slackBytes / 2, figures);
    assert.ok(ofSnapshot <= 1.25 * loaded + slackBytes + (listed.has(name) ? 80 : 0), figures);
    assert.ok(ofPatch >= ofSnapshot - slackBytes, `a patch is estimated at ${Math.round(ofPatch)} bytes; ${figures}`);
    if (/^(one|fifty) long/.test(name)) assert.ok(loaded < 100, `the strings are shared again: ${figures}`);
    if (name === "objects of 40 fields") assert.ok(loaded < 600, `they are no hash tables: ${figures}`);
  });
