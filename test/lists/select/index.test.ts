/**
 * Goal: an index changes no answer, is built in slices, keeps to its memory, and forgets what is erased. Method: drawn writes and selections on
 * two kernels, of which one only scans; and examples.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Rejection, select } from "#maceken/index.js";
import { enoughMemory } from "#maceken/kernel/contract/kernel-options.js";
import { RowsOnDisk } from "#maceken/lists/rows/rows-on-disk.js";
import { Random } from "../../lib/random.ts";
import { firstSeedOf } from "../../lib/seed.ts";
import { byTag, type Entry, note, noteName, Shelf, slicingWatch } from "./shelf.ts";

const manyRows = (tag: string, count: number, text = "apple"): Entry[] =>
  Array.from({ length: count }, (_, order) => ({ group: [tag], order, row: order, text }));
const countFound = (shelf: Shelf, tag = "t"): number => shelf.run(() => select(byTag(tag), { search: "app" }).count());
const indexOf = ({ kernel }: Shelf, tag = "t") =>
  [...kernel.executor.keyIndexes!.lists.indexes.all.all()].find(({ group }) => group.endsWith(`${tag}\0\0`));

const pieces = "a ab abc abcd abcde b e mail email o brien é 東 京 0 00 1 10 250 1250 000 05".split(" ");
const separators = [" ", " ", " ", " ", "", "'", "-", ".", ","];

function drawText(random: Random, maxPieces: number): string {
  const draw = (): string => random.from(pieces) + random.from(separators);
  return Array.from({ length: 1 + random.below(maxPieces) }, draw)
    .join("")
    .trim();
}

function drawEntries(random: Random): Entry[] {
  return Array.from({ length: random.from([1, 1, 1, 2, 4]) }, () => ({
    group: [random.from(["t", "t", "t", "u"])],
    order: random.chance(95) ? random.below(60) - 10 : (random.from([null, "ÿ", "Ā", "z"]) as never),
    text: random.chance(80) ? drawText(random, 12) : [drawText(random, 3), null, drawText(random, 3)],
    row: { n: random.below(9), x: random.from([0.1, 2 ** 60, -(2 ** 60), 7, 0]) },
  }));
}

function drawSelection(random: Random): () => unknown {
  const tags = random.from([["t"], ["t"], ["t"], ["u"], ["u", "t"]]);
  const term = (): string => (random.chance(25) ? `"${drawText(random, 3)}"` : drawText(random, 2));
  const filter = {
    from: random.chance(30) ? random.below(50) - 10 : undefined,
    below: random.chance(30) ? random.below(50) : undefined,
    search: random.from([undefined, term(), term(), `${term()} ${term()}`]),
    anyTerm: random.chance(30),
  };
  const [min, whereKind, method] = [random.below(4), random.below(3), random.below(5)];
  const bounds = { reverse: random.chance(50), limit: random.from([1, 3, 1_000]) };
  const opaque = [(row: any) => row.n >= min];
  return () => {
    const rows = tags.length === 1 ? byTag(tags[0]!) : byTag.anyOf(tags.map((tag) => [tag]));
    const found = select(rows, {
      ...filter,
      where: whereKind === 0 ? undefined : whereKind === 1 ? (row) => row.n >= min : opaque[0],
    });
    if (method === 0) return found.count();
    if (method === 1) return found.best(bounds.limit);
    if (method === 2)
      return found.sumBy(
        (row) => row.n % 3,
        (row) => row.x,
      );
    const page = found.page(bounds);
    return [page, page.next && found.page({ ...bounds, after: page.next })];
  };
}

const settings = [
  { segmentRows: 4, selectMemoryBytes: 1e9 },
  { segmentRows: 64, selectMemoryBytes: 1e9 },
  { segmentRows: 16, selectMemoryBytes: 60_000 },
];

for (const limits of settings)
  test(`drawn selections equal a scan, with segments of ${limits.segmentRows} rows in ${limits.selectMemoryBytes} bytes`, () => {
    const random = new Random(firstSeedOf(1) + limits.segmentRows);
    const scanning = new Shelf({ limits: { selectMemoryBytes: 0 } });
    const indexed = new Shelf({ limits, sleepsNow: () => random.chance(5), watch: slicingWatch() });
    const both = (handler: () => unknown, step: number): void => {
      const [got, expected] = [indexed, scanning].map((shelf) => {
        try {
          return shelf.run(handler);
        } catch (error: any) {
          assert.match(error.message, /undone|no order of its rows/);
          return error.details ?? error.message;
        }
      });
      assert.deepEqual(got, expected, `step ${step}`);
    };
    const notes = Array.from({ length: 120 }, () => drawEntries(random));
    both(() => notes.forEach((entries, id) => void note(id).set(entries)), 0);
    for (let step = 1; step <= 80; step++) {
      const [id, entries, read] = [random.below(notes.length + step), drawEntries(random), drawSelection(random)];
      const [erases, isUndone] = [random.chance(20), random.chance(20)];
      const write = (): unknown => {
        note(id).set(entries);
        const seen = read();
        if (erases) note(id).erase();
        if (isUndone) throw new Rejection("undone", { seen: [seen, read()] });
        return [seen, read()];
      };
      indexed.files.isSlow = random.chance(10);
      both(write, step);
      both(read, step);
      both(drawSelection(random), step);
      if (random.chance(10)) indexed.pass(11_000);
      if (random.chance(2)) indexed.restart();
      assert.ok(indexed.indexBytes <= limits.selectMemoryBytes);
    }
    assert.equal(scanning.indexBytes, 0);
  });

test("a repeated search ranks as a scan does, while writes move the statistics by little or by much", () => {
  const random = new Random(firstSeedOf(1));
  const shelves = [new Shelf({ limits: { segmentRows: 512 } }), new Shelf({ limits: { selectMemoryBytes: 0 } })];
  const drawRow = (order: number, words: readonly string[], maxWords: number): Entry => {
    const text = Array.from({ length: 1 + random.below(maxWords) }, () => random.from(words)).join(" ");
    return { group: ["t"], order, text, row: order };
  };
  const words = ["ant", "ant", "ant", "antler", "bee", "bee", "cat", "other", "x"];
  const set = (id: number, rows: Entry[]): void => {
    for (const shelf of shelves) shelf.run(() => note(id).set(rows));
  };
  for (let id = 0; id < 150; id++)
    set(
      id,
      Array.from({ length: 10 }, (_, at) => drawRow(10 * id + at, words, 30)),
    );
  for (let step = 0; step < 60; step++) {
    const [id, count] = [random.below(150), random.from([1, 10, 10, 100])];
    const own = random.from([words, ["cat"], ["bee", "x"], ["somethingverylong"]]);
    set(
      id,
      Array.from({ length: count }, (_, at) => drawRow(10 * id + (10 * at) / count, own, 30)),
    );
    const [got, expected] = shelves.map((shelf) =>
      shelf.run(() => [
        select(byTag("t"), { search: "ant" }).best(3),
        select(byTag("t"), { search: "bee cat" }).best(5),
        select(byTag("t"), { search: "ant bee cat", anyTerm: true, from: 95 }).best(5),
      ]),
    );
    assert.deepEqual(got, expected, `step ${step}`);
  }
});

test("a search of many common words comes in slices, also when the hits of each are known, and while rows change", () => {
  const shelf = new Shelf({ limits: { segmentRows: 64 }, watch: slicingWatch() });
  const words = ["ant", "bee", "cat", "dog"];
  shelf.run(() => note(0).set(manyRows("t", 1_000, words.join(" "))));
  for (const search of words) shelf.run(() => select(byTag("t"), { search }).count());
  for (const [method, value] of [
    ["count", 1_001],
    ["best", [7, 0]],
  ] as const) {
    const answer = shelf.begin(() => select(byTag("t"), { search: words.join(" ") })[method](2), { mustRead: true });
    let writes = 0;
    for (; answer() === undefined && writes < 100; writes++) {
      shelf.call(`${noteName(1)}.set`, [[{ group: ["t"], order: 1_000, row: 7, text: `${words} ant` }]]);
      shelf.call(`${noteName(2)}.set`, [[{ group: ["t"], order: 9 * writes, row: 0, text: "x".repeat(writes) }]]);
      shelf.pass(10);
    }
    assert.ok(writes > 1);
    assert.deepEqual(answer(), { ok: true, value });
  }
});

test("writes and sweeps reach the index without a read from the files", (t) => {
  const shelf = new Shelf({ sleepsNow: () => true }).fill([{ order: 100.5, text: "apple" }]);
  shelf.run(() => note(1).set(manyRows("t", 400)));
  const reads = t.mock.method(RowsOnDisk.prototype, "first").mock;
  const rowsRead = (expected: number): number => {
    reads.resetCalls();
    assert.equal(countFound(shelf), expected);
    return reads.calls.flatMap(({ result }) => result!).length;
  };
  assert.deepEqual([rowsRead(401), rowsRead(401)], [401, 0]);
  shelf.fill([{ order: 100.5, text: "pear" }]);
  assert.equal(rowsRead(400), 0);
});

test("every reader gets its own copy of an indexed value, with the same sharing inside it", () => {
  const shared = { n: 1 };
  const rows = [
    { n: 1 },
    [1, { n: 1 }],
    { inner: { tags: ["a"], at: new Date(5) } },
    { a: shared, b: shared },
    { map: new Map([[1, 2]]), holes: new Array(2) },
    JSON.parse('{ "__proto__": { "n": 1 } }'),
  ];
  const shelf = new Shelf({ limits: { segmentRows: 4 } }).fill(rows.map((row) => ({ row })));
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

test("other requests are answered while an index is built, and the selection gets its whole answer", () => {
  const shelf = new Shelf({ limits: { segmentRows: 256 }, watch: slicingWatch() });
  shelf.run(() => note(0).set(manyRows("t", 1_000)));
  const counting = shelf.begin(() => select(byTag("t"), { search: "app" }).count(), { mustRead: true });
  shelf.pass(30);
  assert.equal(shelf.call(`${noteName(1)}.set`, [manyRows("t", 5)]), undefined);
  assert.deepEqual([counting(), shelf.waitsForIndex], [undefined, true]);
  shelf.pass(5_000);
  assert.deepEqual(counting(), { ok: true, value: 1_005 });
});

test("a turn that stages many rows, and is slower than a slice, still comes to an end", () => {
  const shelf = new Shelf({ limits: { segmentRows: 64 }, watch: slicingWatch() });
  shelf.run(() => note(0).set(manyRows("t", 150)));
  const sum = shelf.run(() => {
    note(0).set(manyRows("t", 150, "apples"));
    note(1).set(manyRows("t", 150));
    return select(byTag("t"), { search: "app" }).sum((row) => row);
  });
  assert.equal(sum, 149 * 150);
});

test("a callback that captures the time, and so has another key in each try, comes to an end", () => {
  const shelf = new Shelf({ limits: { segmentRows: 64 }, watch: slicingWatch() });
  shelf.run(() => [note(0).set(manyRows("t", 300)), note(1).set(manyRows("u", 300))]);
  const counts = shelf.run((owner) => {
    const now = (owner as any).turn.now();
    return ["t", "u"].map((tag) => select(byTag(tag), { where: (row) => row < now }).count());
  });
  assert.deepEqual(counts, [300, 300]);
});

test("two selections whose indexes do not fit together both get their answers", () => {
  const shelf = new Shelf({ limits: { segmentRows: 256, selectMemoryBytes: 100_000 }, watch: slicingWatch() });
  shelf.run(() => [note(0).set(manyRows("t", 1_000)), note(1).set(manyRows("u", 1_000))]);
  assert.equal(countFound(shelf), 1_000);
  assert.ok(shelf.indexBytes > 50_000);
  const both = shelf.run(() => ["u", "t"].map((tag) => select(byTag(tag), { search: "app" }).count()));
  assert.deepEqual(both, [1_000, 1_000]);
});

test("a start builds a large index before it is asked, and the state forgets the group with its last key", () => {
  const shelf = new Shelf({ limits: { segmentRows: 256 }, watch: slicingWatch() });
  shelf.run(() => [note(0).set(manyRows("t", 1_000)), note(1).set(manyRows("u", 100))]);
  assert.deepEqual([countFound(shelf), countFound(shelf, "u")], [1_000, 100]);
  shelf.pass(2_000);
  const named = (): number | undefined => shelf.kernel.state.lists!.get("notes.byTag")!.indexed?.size;
  assert.equal(named(), 1);
  shelf.restart();
  shelf.pass(5_000);
  assert.deepEqual([indexOf(shelf)?.rowCount, indexOf(shelf, "u")], [1_000, undefined]);
  shelf.call(`${noteName(0)}.erase`);
  assert.equal(named(), 0);
  shelf.pass(5_000);
  assert.deepEqual([named(), shelf.indexBytes], [0, 0]);
});

test("the words, values and positions of an erased key leave the index, also those of its earlier rows", () => {
  const shelf = new Shelf({ limits: { segmentRows: 64 } });
  const secret = (order: number): Entry[] => [{ group: ["t"], order, text: "apple secret", row: "secret" }];
  shelf.run(() => [note(0).set(manyRows("t", 200)), note(777).set(secret(62.5))]);
  const traces = (): number =>
    indexOf(shelf)!.segments.filter((segment) => {
      const values = Array.from({ length: segment.count }, (_, row) => segment.valueOf(row));
      const bounds = segment.from + segment.below;
      return segment.words!.dictionary.find("secret") > 0 || values.includes("secret") || bounds.includes("777");
    }).length;
  assert.equal(countFound(shelf), 201);
  shelf.run(() => note(777).set(secret(170.5)));
  assert.equal(countFound(shelf), 201);
  assert.ok(traces() >= 2);
  shelf.run(() => note(777).erase());
  shelf.pass(12_000);
  assert.deepEqual([traces(), countFound(shelf)], [0, 200]);
});

test("a small index needs free heap and gives it back, and a shortage drops all", () => {
  const heap = { freeBytes: 0 };
  const memory = {
    checkEveryBytes: Infinity,
    check: () => enoughMemory,
    hasRoomFor: () => true,
    loaded() {},
    freeCacheBytes: () => heap.freeBytes,
  };
  const shelf = new Shelf({ memory, limits: { segmentRows: 256 } });
  shelf.run(() => [note(0).set(manyRows("t", 100)), note(1).set(manyRows("u", 500))]);
  assert.deepEqual([countFound(shelf), shelf.indexBytes], [100, 0]);
  heap.freeBytes = Infinity;
  assert.deepEqual([countFound(shelf), countFound(shelf, "u")], [100, 500]);
  shelf.kernel.releaseMemory();
  assert.deepEqual([indexOf(shelf), indexOf(shelf, "u")?.rowCount], [undefined, 500]);
  shelf.setMemory({ shortage: "the heap is full", isPaused: false });
  assert.equal(shelf.indexBytes, 0);
});
