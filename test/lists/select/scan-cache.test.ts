/** Goal: the scan cache changes no answer, saves reads, and keeps to its memory. Method: drawn writes and scans on one kernel, beside a Map. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Rejection, select } from "#maceken/index.js";
import { enoughMemory } from "#maceken/kernel/contract/kernel-options.js";
import { RowsOnDisk } from "#maceken/lists/rows/rows-on-disk.js";
import { Random } from "../../lib/random.ts";
import { firstSeedOf } from "../../lib/seed.ts";
import { byTag, type Entry, note, Shelf } from "./shelf.ts";

const cacheBytesOf = ({ kernel }: Shelf): number => kernel.view.keys.scanFigures.cacheBytes;
const countAll = (shelf: Shelf, tag = "t"): number => shelf.run(() => select(byTag(tag)).count());
const manyRows = (tag: string, count: number): Entry[] =>
  Array.from({ length: count }, (_, order) => ({ group: [tag], order, row: order }));

for (const scanCacheBytes of [0, 150_000, 10_000_000])
  test(`drawn scans between writes, rollbacks and sweeps are right with a cache of ${scanCacheBytes} bytes`, () => {
    const random = new Random(firstSeedOf(1) + scanCacheBytes);
    const shelf = new Shelf({ limits: { scanCacheBytes }, sleepsNow: () => random.chance(10) });
    const noteCount = 300;
    const maxOrder = 10 * noteCount;
    const draw = (id: number): Entry[] =>
      [0, 2, 4, 6, 8].map((slot) => ({
        group: [random.from(["t", "t", "u"])],
        order: (slot + random.below(2)) * noteCount + id,
        text: random.from(["apple", "pear"]),
        row: random.below(1_000_000),
      }));
    const notes = new Map(Array.from({ length: noteCount }, (_, id) => [id, draw(id)]));
    shelf.run(() => notes.forEach((entries, id) => void note(id).set(entries)));
    for (let step = 0; step < 80; step++) {
      const id = random.below(noteCount);
      const entries = notes.has(id) && random.chance(20) ? undefined : draw(id);
      const write = (): void => (entries === undefined ? note(id).erase() : note(id).set(entries));
      const tags = random.from([["t"], ["u"], ["u", "t"]]);
      const from = random.chance(50) ? 0 : random.below(maxOrder);
      const below = random.chance(50) ? maxOrder : random.below(maxOrder);
      const bounds = { reverse: random.chance(50), limit: random.from([3, 1_000]) };
      const read = (): number[] =>
        select(byTag.anyOf(tags.map((tag) => [tag])), { from, below, search: "app" }).page(bounds).rows;
      const writeAndRefuse = (): never => {
        write();
        read();
        throw new Rejection("undone");
      };
      shelf.files.isSlow = random.chance(10);
      if (random.chance(25)) assert.throws(() => shelf.run(writeAndRefuse), /undone/);
      else {
        shelf.run(write);
        if (entries === undefined) notes.delete(id);
        else notes.set(id, entries);
      }
      const expected = [...notes.values()]
        .flat()
        .filter(
          ({ group, order, text }) => tags.includes(group![0]) && from <= order! && order! < below && text === "apple",
        )
        .sort((a, b) => (bounds.reverse ? b.order! - a.order! : a.order! - b.order!))
        .map(({ row }) => row);
      assert.deepEqual(shelf.run(read), expected.slice(0, bounds.limit), `step ${step}`);
      assert.ok(cacheBytesOf(shelf) <= scanCacheBytes);
    }
    assert.equal(cacheBytesOf(shelf) > 0, scanCacheBytes > 0);
  });

test("after a write, a scan of several groups reads only the changed row from the files", (t) => {
  const shelf = new Shelf({ sleepsNow: () => true }).fill([{ order: 100.5 }]);
  shelf.run(() => note(1).set([...manyRows("t", 400), ...manyRows("u", 500)]));
  const reads = t.mock.method(RowsOnDisk.prototype, "first").mock;
  const rowsReadByScan = (): number => {
    reads.resetCalls();
    shelf.run(() => select(byTag.anyOf([["t"], ["u"]])).count());
    return reads.calls.flatMap(({ result }) => result!).length;
  };
  assert.deepEqual([rowsReadByScan(), rowsReadByScan()], [901, 0]);
  shelf.fill([{ order: 100.5, row: "changed" }]);
  assert.equal(rowsReadByScan(), 1);
});

test("every reader gets its own copy of a cached value, with the same sharing inside it", () => {
  const shared = { n: 1 };
  const rows = [
    { n: 1 },
    [1, { n: 1 }],
    { inner: { tags: ["a"], at: new Date(5) } },
    { a: shared, b: shared },
    { map: new Map([[1, 2]]), holes: new Array(2) },
    JSON.parse('{ "__proto__": { "n": 1 } }'),
  ];
  const shelf = new Shelf().fill(rows.map((row) => ({ row })));
  const spoil = (value: any): boolean => {
    if (typeof value !== "object") return true;
    for (const member of Object.values(value)) spoil(member);
    if (value instanceof Date) value.setTime(0);
    value.n = "spoilt";
    return true;
  };
  for (let round = 0; round < 2; round++) {
    const page = shelf.run(() => select(byTag("t"), { where: spoil }).page());
    assert.deepEqual(page.rows, rows);
    assert.equal(page.rows[3].a, page.rows[3].b);
  }
});

test("the cache takes only free memory, gives it back on demand, and keeps no erased row", () => {
  const heap = { freeBytes: 0 };
  const memory = {
    checkEveryBytes: Infinity,
    check: () => enoughMemory,
    hasRoomFor: () => true,
    loaded() {},
    freeCacheBytes: () => heap.freeBytes,
  };
  const shelf = new Shelf({ memory });
  shelf.run(() => note(0).set(manyRows("t", 500)));
  assert.deepEqual([countAll(shelf), cacheBytesOf(shelf)], [500, 0]);
  heap.freeBytes = Infinity;
  for (const release of [() => shelf.kernel.releaseMemory(), () => shelf.run(() => note(0).erase())]) {
    assert.equal(countAll(shelf), 500);
    assert.ok(cacheBytesOf(shelf) > 100_000);
    release();
    assert.equal(cacheBytesOf(shelf), 0);
  }
});
