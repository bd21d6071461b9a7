/**
 * Goal: a load that cannot fit ends with an error that names a heap which is large enough, and every load that fits goes on.
 * Method: an engine of 128 MiB that is made by hand, and logs whose pieces add given amounts to it.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LoadWatch } from "#maceken/driver/load-watch.js";
import { awakeBudget, memoryLimits } from "#maceken/node/process/memory-limits.js";

const mebibyte = 1024 * 1024;

/** Each phase has so many pieces of the log, which add so many MiB together. */
function load(...phases: (readonly [pieces: number, adds: number])[]) {
  const heap = { live: 16, young: 0, full: 0, notes: [] as string[] };
  const watch = new LoadWatch({
    engine: {
      usedBytes: () => heap.live * mebibyte,
      programBytes: () => 16 * mebibyte,
      freeInPagesBytes: () => 0,
      allowNearlyFull: () => {},
      externalBytes: () => 0,
      stopPretenuring: () => {},
      collectYoung: () => void heap.young++,
      collectAll: () => void heap.full++,
    },
    limits: memoryLimits(128 * mebibyte),
    logBytes: phases.reduce((sum, [pieces]) => sum + pieces, 0),
    onNote: ({ message }) => heap.notes.push(message),
  });
  let read = 0;
  for (const [pieces, adds] of phases)
    for (let piece = 0; piece < pieces; piece++) {
      heap.live += adds / pieces;
      assert.ok(heap.live < 128, "the engine has aborted");
      read++;
      watch.loading(read);
    }
  return { ...heap, watch };
}

test("a load that passes half of the heap collects young garbage after each sixteenth, and a smaller load never does", () => {
  assert.equal(load([47, 47]).young, 0);
  assert.deepEqual([load([84, 84]).young, load([84, 84]).full], [5, 0]);
});

test("a load that cannot fit names a heap in which the node also accepts requests", () => {
  for (const adds of [113, 200, 2_000])
    assert.throws(
      () => load([adds * 4, adds]),
      (error: any) => {
        const { fullBytes } = memoryLimits(error.details.neededMebibytes * mebibyte);
        assert.equal(error.code, "MK_HEAP_TOO_SMALL");
        assert.ok(fullBytes > (16 + adds) * mebibyte && fullBytes < 2 * (16 + adds) * mebibyte, error.message);
        return true;
      },
    );
});

test("a load that nearly fills the heap goes on with one warning, also if a long log adds nothing more", () => {
  for (const { notes, full } of [load([440, 110]), load([432, 108], [100_000, 0])]) {
    assert.equal(notes.length, 1);
    assert.ok(full < 6);
  }
});

test("a Map may grow only into the room that is left", () => {
  const { watch } = load([80, 80]);
  watch.beforeGrowth(28 * mebibyte);
  assert.throws(() => watch.beforeGrowth(56 * mebibyte), { code: "MK_HEAP_TOO_SMALL" });
});

test("parts share the memory for awake keys, and no share exceeds what the heap allows", () => {
  const share = (given: number, parts: number, heap: number): number =>
    Math.round(awakeBudget(given * mebibyte, parts, memoryLimits(heap * mebibyte)) / mebibyte);
  assert.deepEqual([share(256, 1, 4096), share(256, 4, 4096), share(64, 64, 4096), share(2, 4, 4096)], [256, 64, 4, 2]);
  assert.equal(share(256, 1, 128), 32);
});
