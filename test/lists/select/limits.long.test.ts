/** Goal: only a selection without an index, or over `anyOf`, has a limit of rows, and the others have one of memory. Method: groups of these sizes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { select } from "#maceken/index.js";
import { selectBudget } from "#maceken/node/process/memory-limits.js";
import { byTag, type Entry, note, Shelf } from "./shelf.ts";

const warningsOf = ({ notes }: Shelf): number =>
  notes.filter(({ message }) => /half of its limit/.test(message)).length;
const scannedRowsOf = ({ kernel }: Shelf): number => kernel.view.keys.scanFigures.scannedRows.get("notes.byTag")!;
/** The compiler does not look into it. */
const [opaque] = [(row: number) => row >= 0];

function shelfOfRows(thousands: number, selectMemoryBytes: number): Shelf {
  const shelf = new Shelf({ limits: { selectMemoryBytes } });
  const entry = (order: number): Entry => ({
    group: ["t"],
    order,
    text: (order % 10 ? "pear " : "apple ").repeat(8),
    row: order,
  });
  for (let id = 0; id < thousands; id++)
    shelf.run(() => note(id).set(Array.from({ length: 1_000 }, (_, at) => entry(1_000 * id + at))));
  return shelf;
}

test("without room for an index, 100,000 rows are scanned, and one more is refused with the name of the option", () => {
  const shelf = shelfOfRows(101, 0);
  const count = (below: number): number => shelf.run(() => select(byTag("t"), { below }).count());
  assert.deepEqual([count(50_000), warningsOf(shelf)], [50_000, 0]);
  assert.deepEqual([count(50_001), count(100_000), warningsOf(shelf)], [50_001, 100_000, 1]);
  assert.equal(scannedRowsOf(shelf), 200_001);
  assert.throws(() => count(100_001), { message: /more than 100000 rows/, remedy: /--select-memory/ });
  const page = (limit: number) => select(byTag("t"), { where: (row) => row < 3 }).page({ limit });
  assert.deepEqual(shelf.run(() => page(2)).rows, [0, 1]);
  assert.match(
    shelf.errorOf(() => page(5)),
    /^MK_LIST_REFUSED/,
  );
});

test("a group that has not fitted is refused without another read, and its ranges and sums still work", () => {
  const shelf = shelfOfRows(150, 9_000_000);
  const search = (below?: number): number => shelf.run(() => select(byTag("t"), { below, search: "app" }).count());
  assert.throws(() => search(), { code: "MK_LIST_REFUSED", remedy: /selectMemoryBytes/ });
  const before = scannedRowsOf(shelf);
  assert.throws(() => search(), { code: "MK_LIST_REFUSED" });
  assert.equal(scannedRowsOf(shelf), before);
  assert.equal(search(20_000), 2_000);
  assert.equal(
    shelf.run(() => select(byTag("t")).sum((row) => row)),
    (149_999 * 150_000) / 2,
  );
});

test("a callback whose results cannot be kept runs once for each row of a large group, and gets a warning", () => {
  const shelf = shelfOfRows(120, 100_000_000);
  const ask = (search: string) => select(byTag("t"), { where: opaque, search });
  const warnings = () => shelf.notes.filter(({ message }) => /has run its callbacks/.test(message));
  assert.deepEqual([shelf.run(() => ask("apple").count()), warnings()], [12_000, []]);
  assert.deepEqual(
    shelf.run(() => [ask("").count(), ask("pear").count()]),
    [120_000, 108_000],
  );
  assert.equal(warnings().length, 1);
  assert.match(JSON.stringify(warnings()[0]!.fields), /Write its callbacks in the call/);
  assert.deepEqual(
    shelf.run(() => [ask("apple").count(), ask("pear").best(2), ask("pear").page({ limit: 2, reverse: true }).rows]),
    [12_000, [1, 2], [119_999, 119_998]],
  );
  assert.throws(() => shelf.run(() => select(byTag("t")).sumBy((row) => row)), /more than 100000 results/);
});

for (const selectMemoryBytes of [0, 300_000_000])
  test(`sleeping rows of more than 64 MiB need an index, with ${selectMemoryBytes} bytes for it`, () => {
    const shelf = new Shelf({ sleepsNow: () => false, limits: { awakeBytes: 16 * 1024 * 1024, selectMemoryBytes } });
    const text = "x".repeat(65_536);
    for (let id = 0; id < 1_024; id++) shelf.run(() => note(id).set([{ group: ["t"], order: id, text, row: id }]));
    assert.ok(shelf.kernel.state.lists!.get("notes.byTag")!.rowsOnDisk! > 500);
    const best = (below: number): number[] => shelf.run(() => select(byTag("t"), { below, search: "xx" }).best(2));
    assert.deepEqual([best(1_023), warningsOf(shelf)], [[0, 1], selectMemoryBytes === 0 ? 1 : 0]);
    if (selectMemoryBytes === 0) assert.throws(() => best(1_024), /or 64 MiB/);
    else assert.deepEqual(best(1_024), [0, 1]);
  });

test("rows with more different words than one segment can number are found", () => {
  const shelf = new Shelf();
  const han = (id: number): string =>
    String.fromCharCode(...Array.from({ length: 20_000 }, (_, at) => 0x3400 + id + at));
  const numbers = (id: number): string => Array.from({ length: 8_000 }, (_, at) => 100_000 + 8_000 * id + at).join(" ");
  const set = (id: number, text: string) => shelf.run(() => note(id).set([{ group: ["t"], order: id, text, row: id }]));
  const find = (search: string) => shelf.run(() => select(byTag("t"), { search }).page().rows);
  for (let id = 0; id < 40; id++) set(id, numbers(id));
  assert.deepEqual(find("348000"), [31]);
  for (let id = 0; id < 40; id += 3) set(id, id % 2 === 0 ? numbers(id + 40) : han(id));
  assert.deepEqual([find("348000"), find("468000"), find("\u3403")], [[31], [6], [3]]);
});

test("the default budget is an eighth of the container's memory, and at most 1 GiB for a part", () => {
  const gibibyte = 2 ** 30;
  const budgets = [
    selectBudget(undefined, 1, 2 * gibibyte),
    selectBudget(undefined, 2, 64 * gibibyte),
    selectBudget(undefined, 4, 8 * gibibyte),
    selectBudget(6 * gibibyte, 2, gibibyte),
  ];
  assert.deepEqual(
    budgets.map((bytes) => bytes / gibibyte),
    [0.25, 1, 0.25, 3],
  );
});
