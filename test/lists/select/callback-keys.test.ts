/** Goal: the index keeps the results of exactly those callbacks that cannot have others. Method: the keys of compiled examples. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { searchWords, select } from "#maceken/index.js";
import { RowCallbacks } from "#maceken/lists/scan/row-callbacks.js";
import { byTag, Shelf } from "./shelf.ts";

const keyOf = ({ where }: { where: unknown }): string | undefined => new RowCallbacks([where], () => undefined).key;
let threshold = 1;
const isLarge = (row: any): boolean => row.n > threshold;
const log: unknown[] = [];
const logs = (row: any): boolean => log.push(row) > 0;

class Limits {
  #min: number;

  constructor(min: number) {
    this.#min = min;
  }
  key() {
    return keyOf({ where: (row: any) => row.n >= this.#min });
  }
  keyWithMethod() {
    return keyOf({ where: (row: any) => this.allows(row) });
  }
  allows(row: any): boolean {
    return row.n >= this.#min;
  }
}

test("a key is the same for equal captured values, and differs for others", () => {
  const keys: [(value: any) => string | undefined, ...unknown[]][] = [
    [(min) => keyOf({ where: (row: any) => min === undefined || row.n >= min }), undefined, null, 0, -0, 1, "1", 1n],
    [(filter) => keyOf({ where: (row: any) => !filter || row.n >= filter.min }), undefined, {}, { min: 1 }],
    [(tags) => keyOf({ where: ({ tag }: any) => tags.includes(tag.toLowerCase()) }), [], ["a"], ["a", "b"], ["a,b"]],
    [(ids) => keyOf({ where: (row: any) => ids.has(row.id) }), new Set([1]), new Set([2]), new Map([[1, 1]])],
    [(rates) => keyOf({ where: (row: any) => Math.round(rates[row.unit]) > 0 }), { a: 1 }, { a: 2 }, { b: 1 }],
    [(since) => keyOf({ where: (row: any) => new Date(row.at) >= since }), new Date(1), new Date(2)],
    [(pattern) => keyOf({ where: (row: any) => pattern.test(row.name) }), /a/, /a/i],
    [(now) => keyOf({ where: (row: any) => row.due < now }), 1, 2],
    [(min) => new Limits(min).key(), 1, 2],
    [(min) => keyOf({ where: min > 5 ? undefined : (row: any) => row.n > min }), 1, 2, 6],
    [
      (min) => {
        const where = min > 5 ? undefined : (row: any) => row.n > min;
        return keyOf({ where });
      },
      1,
      2,
    ],
    [
      (min) => {
        const where = (row: any): boolean => row.n > min;
        return keyOf({ where });
      },
      1,
      2,
    ],
    [
      (min) => {
        threshold = min;
        return keyOf({ where: (row: any) => [row].some(isLarge) || isLarge(row) }) ?? keyOf({ where: isLarge });
      },
      1,
      2,
    ],
  ];
  for (const [keyFor, ...values] of keys) {
    const found = values.map((value) => keyFor(value));
    assert.equal(new Set([...found, undefined]).size, values.length + 1, String(keyFor));
    assert.deepEqual(
      structuredClone(values).map((value) => keyFor(value)),
      found,
    );
  }
});

test("a callback that writes, or may read something else, has no key", () => {
  let calls = 0;
  const seen = new Set<unknown>();
  const counter = { n: 0 };
  const global = /a/g;
  const limits = new Limits(1);
  const [given] = [(row: any) => row.n > 0];
  const keys = [
    keyOf({ where: () => ++calls > 1 }),
    keyOf({ where: (row: any) => !seen.has(row) && seen.add(row) }),
    keyOf({ where: () => counter.n++ }),
    keyOf({ where: () => [counter].map((each) => each.n++) }),
    keyOf({ where: () => Object.assign(counter, { n: 1 }) }),
    keyOf({ where: () => Math.random() < 0.5 }),
    keyOf({ where: (row: any) => row.at < Date.now() }),
    keyOf({ where: (row: any) => row.at < new Date() }),
    keyOf({ where: (row: any) => global.test(row.name) }),
    keyOf({ where: (row: any) => limits.allows(row) }),
    keyOf({ where: (row: any) => searchWords(row.name).length > 0 }),
    keyOf({ where: (row: any) => given!(row) }),
    keyOf({ where: (row: any) => logs(row) }),
    keyOf({ where: given }),
    limits.keyWithMethod(),
    // The helper reads the module's variable, which the stamp cannot see here.
    ((threshold: number) => keyOf({ where: (row: any) => threshold > 0 && isLarge(row) }))(1),
  ];
  assert.deepEqual(
    keys.flatMap((key, at) => (key === undefined ? [] : at)),
    [],
  );
});

test("a callback without a key sees each row, in the order of the list, in each call", () => {
  const shelf = new Shelf({ limits: { segmentRows: 4 } }).fill(Array.from({ length: 10 }, () => ({})));
  for (let round = 0; round < 2; round++) {
    const seen: number[] = [];
    shelf.run(() => select(byTag("t"), { where: (row) => seen.push(row) > 0 }).count());
    assert.deepEqual(seen, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  }
});
