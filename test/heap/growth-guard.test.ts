/** Goal: only a turn that makes a large collection need more memory is refused, and it leaves no trace. Method: a heap whose guard finds no room. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Writer } from "#maceken/codec/writer.js";
import { ArrayChanges } from "#maceken/heap/changes/array-changes.js";
import { tableOf } from "#maceken/heap/changes/hash-tables.js";
import { Heap } from "#maceken/heap/heap.js";
import { EarlierArray } from "#maceken/heap/images/earlier-array.js";

const refusal = new Error("no room");
const tableSize = 2 ** 16;
const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

/** Returns a function that runs a turn on the collection, and tells how many bytes it was refused; 0 if it has committed. */
function crowded<T extends object>(
  collection: T,
  notes: string[] = [],
): (change: (collection: T) => unknown) => number {
  const heap = new Heap(
    () => [],
    ({ message }) => notes.push(message),
  );
  heap.begin();
  heap.plant({ collection });
  heap.commit(new Writer());
  let wanted = 0;
  heap.growth.memory = { isFree: () => false, makeRoom: () => {}, startHasRoomFor: () => true };
  heap.growth.room = {
    has(bytes) {
      wanted = bytes;
      return false;
    },
    refuse: () => refusal,
  };
  return (change) => {
    heap.begin();
    try {
      change(collection);
      heap.commit(new Writer());
      return 0;
    } catch (error) {
      if (error !== refusal) throw error;
      heap.undo();
      return wanted;
    }
  };
}

test("a Map is filled to its last slot after one warning, and its values and deletes are never refused", () => {
  const notes: string[] = [];
  const map = new Map(range(tableSize - 2).map((i) => [i, 0]));
  const turn = crowded(map, notes);
  assert.deepEqual([turn(() => map.set(-1, 0)), turn(() => map.set(-2, 0)), notes.length], [0, 0, 1]);
  assert.match(notes[0]!, /a Map has room for 2 more entries/);
  assert.equal(
    turn(() => map.set(0, 1).set(-3, 0)),
    2 * tableSize * 28,
  );
  assert.deepEqual([map.size, map.get(0)], [tableSize, 0]);
  assert.deepEqual([turn(() => map.set(0, 1)), turn(() => map.delete(0))], [0, 0]);
  assert.notEqual(
    turn(() => map.set(-3, 0)),
    0,
    "a hole is no free slot",
  );
  assert.equal(
    turn(() => {
      map.clear();
      map.set(-3, 0);
    }),
    0,
  );
});

test("the slots that a refused turn has used in a Set stay used", () => {
  const set = new Set(range(tableSize - 10));
  const turn = crowded(set);
  const add = (count: number) => (): void => {
    for (let i = 1; i <= count; i++) set.add(-i);
  };
  assert.deepEqual([turn(add(11)), turn(add(1)), set.size], [2 * tableSize * 20, 2 * tableSize * 20, tableSize - 10]);
});

test("a cache is refused before its delete, when its table is nearly used up", () => {
  const map = new Map(range(tableSize - 1_100).map((i) => [i, 0]));
  const turn = crowded(map);
  const use = (key: number) => (): unknown => map.delete(key) && map.set(key, 0);
  const served = range(1_100).findIndex((key) => turn(use(key)) > 0);
  assert.equal(served, 77);
  assert.equal(map.keys().next().value, served);
});

test("an array may vary in length like a queue, but not keep growing", () => {
  const array = range(60_000);
  const turn = crowded(array);
  for (let i = 0; i < 5; i++)
    assert.deepEqual([turn(() => array.push(...range(500))), turn(() => array.splice(-500))], [0, 0]);
  assert.deepEqual([turn(() => array.push(...range(2_000))) > 0, array.length], [true, 60_000]);
});

test("an array asks for all of its next elements, because the old ones may survive a garbage collection", () => {
  const turn = crowded(range(60_000));
  assert.equal(
    turn((array) => array.push(...range(2_000))),
    1.5 * 62_000 * 8,
  );
});

test("a snapshot needs no copy of an array whose elements turns add, change and remove", () => {
  const array = range(60_000);
  const earlier = new EarlierArray(array);
  for (let i = 0; i < 3; i++) {
    const changes = new ArrayChanges(array);
    changes.beforeShift();
    array.shift();
    changes.beforeElement(7);
    array[7] = -1;
    changes.beforePop();
    array.pop();
    array.push(-2, -3);
    earlier.changed(changes);
    assert.equal(changes.whole, undefined);
  }
  assert.deepEqual(
    range(earlier.length).map((at) => earlier.at(at)),
    range(60_000),
  );
});

test("a dictionary may change its values and replace keys, but not keep growing", () => {
  const dictionary = Object.fromEntries(range(60_000).map((i) => [`k${i}`, 0]));
  const turn = crowded(dictionary);
  const put = (prefix: string) => (): void => {
    for (let i = 0; i < 2_000; i++) dictionary[`${prefix}${i}`] = 1;
  };
  const replace = (): void => {
    for (let i = 0; i < 2_000; i++) delete dictionary[`k${i}`];
    put("other")();
  };
  assert.deepEqual([turn(put("k")), turn(replace), turn(put("new")) > 0], [0, 0, true]);
  assert.equal(Object.keys(dictionary).length, 60_000);
});

test("undoing deletes from a full Map or Set restores its order without a larger table", () => {
  for (const collection of [new Set(range(tableSize)), new Map(range(tableSize).map((i) => [i, -i]))]) {
    const before = [...collection].join();
    const turn = crowded(collection);
    for (const keys of [[tableSize - 3], [60_000, 5]]) {
      turn(() => {
        for (const key of keys) collection.delete(key);
        throw refusal;
      });
      assert.ok([...collection].join() === before);
      assert.equal(tableOf(collection).capacity, tableSize);
    }
  }
});

test("a dictionary that is compacted in a loop over it, or in an undo, keeps its properties in order", () => {
  const entries = range(60_000).map((i) => [i === 50_000 ? "__proto__" : `k${i}`, i] as const);
  const dictionary = Object.fromEntries(entries);
  let visited = 0;
  crowded(dictionary)(() => {
    for (const name in dictionary) if (visited++ % 2 === 1) delete dictionary[name];
    throw refusal;
  });
  assert.equal(visited, entries.length);
  assert.ok(Object.entries(dictionary).join() === entries.join());
});
