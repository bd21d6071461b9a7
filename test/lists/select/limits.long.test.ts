/** Goal: a scan warns once above half of a limit, and fails beyond the limit, with and without the cache. Method: groups of these sizes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { select } from "#maceken/index.js";
import { byTag, type Entry, note, Shelf } from "./shelf.ts";

const warningsOf = ({ notes }: Shelf): number =>
  notes.filter(({ message }) => /half of its limit/.test(message)).length;

test("100,000 rows are scanned, and one more is refused", () => {
  const shelf = new Shelf();
  const entry = (order: number): Entry => ({ group: ["t"], order, row: order });
  for (let id = 0; id <= 100; id++)
    shelf.run(() => note(id).set(Array.from({ length: 1_000 }, (_, at) => entry(1_000 * id + at))));
  const count = (below: number): number => shelf.run(() => select(byTag("t"), { below }).count());
  assert.deepEqual([count(50_000), warningsOf(shelf)], [50_000, 0]);
  assert.deepEqual([count(50_001), count(100_000), warningsOf(shelf)], [50_001, 100_000, 1]);
  assert.equal(shelf.kernel.view.keys.scanFigures.scannedRows.get("notes.byTag"), 200_001);
  assert.throws(() => count(100_001), /more than 100000 rows/);
  const page = (limit: number) => select(byTag("t"), { where: (row) => row < 3 }).page({ limit });
  assert.deepEqual(shelf.run(() => page(2)).rows, [0, 1]);
  const error = shelf.errorOf(() => page(5));
  assert.match(error, /^MK_LIST_REFUSED/);
});

test("sleeping rows of more than 64 MiB are refused", () => {
  const shelf = new Shelf({ sleepsNow: () => false, limits: { awakeBytes: 16 * 1024 * 1024 } });
  const text = "x".repeat(65_536);
  for (let id = 0; id < 1_024; id++) shelf.run(() => note(id).set([{ group: ["t"], order: id, text, row: id }]));
  assert.ok(shelf.kernel.state.lists!.get("notes.byTag")!.rowsOnDisk! > 500);
  const best = (below: number): number[] => shelf.run(() => select(byTag("t"), { below, search: "xx" }).best(2));
  assert.deepEqual([best(1_023), warningsOf(shelf)], [[0, 1], 1]);
  assert.throws(() => best(1_024), /or 64 MiB/);
});
