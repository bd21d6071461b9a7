/**
 * Goal: a savepoint costs what its call changes, in time and in memory. Method: batches of savepoints in one turn of a heap. The least
 * time is compared between two sizes of a collection, and memory is measured before the turn ends.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Heap } from "#maceken/heap/heap.js";
import { Savepoints } from "#maceken/heap/savepoints.js";
import { type Workload, workloads } from "../../bench/programs/batches.ts";
import { HeapHarness } from "../lib/heap-harness.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;
// Other tests of this process list the globals of new contexts.
setFlagsFromString("--no-expose-gc");

type Step = (savepoints: Savepoints, change: () => unknown, at: number) => void;

function call(savepoints: Savepoints, run: () => unknown = () => {}, fails = false): void {
  savepoints.begin(undefined);
  run();
  if (fails) assert.ok(savepoints.rollBack([]));
  else savepoints.release();
}

const succeeding: Record<string, Step> = {
  "in the callee": (savepoints, change) => call(savepoints, change),
  "before a nested call": (savepoints, change) => call(savepoints, () => [change(), call(savepoints)]),
  "in the caller": (savepoints, change) => [change(), call(savepoints)],
};
const failing: Record<string, Step> = {
  "in failing calls": (savepoints, change) => call(savepoints, change, true),
  "in nested calls that may fail": (savepoints, change, at) =>
    call(savepoints, () => call(savepoints, change), at % 2 === 0),
};

/** The cheapest of several rounds counts, because a turn may pay for the size a few times. */
function microsecondsOf({ make, change }: Workload, size: number, isNew: boolean, steps: Step[]): number[] {
  const { heap, root } = HeapHarness.planted({ data: isNew ? null : make(size) });
  heap.begin();
  const savepoints = new Savepoints(heap);
  if (isNew) call(savepoints, () => (root.data = make(size)));
  savepoints.begin(undefined);
  let at = 0;
  const round = (step: Step): number => {
    const before = performance.now();
    for (const end = at + 4; at < end; at++) step(savepoints, () => change(root as { data: unknown }, at), at);
    return (performance.now() - before) * 250;
  };
  const costs = steps.map((step) => Math.min(...Array.from({ length: 12 }, () => round(step))));
  heap.undo();
  return costs;
}

for (const [name, workload] of Object.entries(workloads)) {
  if (workload.needsTime !== undefined) continue;
  test(`the time of a call does not grow with the collection: ${name}`, () => {
    const steps = { ...(workload.failureNeedsTime === undefined ? failing : {}), ...succeeding };
    for (const isNew of [false, true]) {
      const [small, large] = [600, 15_000].map((size) => microsecondsOf(workload, size, isNew, Object.values(steps)));
      for (const [at, where] of Object.keys(steps).entries())
        assert.ok(large![at]! < 4 * small![at]! + 50, `${where}, new: ${isNew}: ${small![at]} and ${large![at]} µs`);
    }
  });
}

function usedBytes(): number {
  // Buffers are freed after the collection that has found them.
  collectGarbage();
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** A hundred of these copies take 24 MB. */
const copies: Record<string, (root: any) => unknown> = {
  "an array in a field": (root) => (root.list = [...root.list]),
  "an array in a Map": (root) => root.map.set(0, [...root.list]),
  "a typed array": (root) => (root.view = root.view.slice()),
  "a buffer that is written whole": (root) => root.view.fill(1),
};

for (const [name, copy] of Object.entries(copies)) {
  test(`a turn keeps few earlier versions of ${name}`, () => {
    const list = Array.from({ length: 30_000 }, (_, at) => at);
    const { heap, root } = HeapHarness.planted({ list, map: new Map(), view: new Float64Array(list) });
    const before = usedBytes();
    heap.begin();
    const savepoints = new Savepoints(heap);
    savepoints.begin(undefined);
    for (const [where, step] of Object.entries(succeeding)) {
      for (let at = 0; at < 100; at++) step(savepoints, () => copy(root), at);
      const bytes = usedBytes() - before;
      assert.ok(bytes < 10e6, `${where}: ${bytes} bytes`);
    }
    assert.ok(savepoints.rollBack([]));
    assert.equal(root.list, list);
    heap.undo();
  });
}

test("a turn warns once if its failed calls keep reordering a plain object", () => {
  const notes: string[] = [];
  const heap = new Heap(
    () => [],
    ({ message }) => notes.push(message),
  );
  const record = workloads["record: delete"]!.make(1_000);
  heap.begin();
  const savepoints = new Savepoints(heap);
  savepoints.begin(record);
  for (let i = 0; i < 300; i++) call(savepoints, () => delete record.k0, true);
  heap.undo();
  assert.equal(notes.length, 1);
  assert.match(notes[0]!, /Use a Map/);
});
