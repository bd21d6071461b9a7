/** The changes and the bounded values that a history stores. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../lib/fast-check.ts";
import { FieldSnapshot } from "#maceken/turn/history/field-snapshot.js";
import { BoundedCopy } from "#maceken/turn/history/history-values.js";
import { firstSeedOf } from "../../lib/seed.ts";

const hides = (name: string): boolean => name === "codes";

function changesOf<T extends object>(key: T, change: (key: T) => unknown, areHidden = false): string[] {
  const snapshot = new FieldSnapshot(key, hides);
  change(key);
  const shown = (value: unknown) => JSON.stringify(new BoundedCopy(value, hides).value);
  return snapshot
    .findChanges(areHidden)
    .map(({ path, value, isSecret }) => `${path} ${isSecret || areHidden ? "*" : shown(value)}`);
}

test("changes have the paths of their fields", () => {
  assert.deepEqual(
    changesOf({ list: [{ n: 1 }], nan: Number.NaN }, ({ list }) => list.push({ n: ++list[0]!.n })),
    ["list.0.n 2", 'list.1 {"n":2}'],
  );
  assert.deepEqual(
    changesOf({ list: [1, 2] }, ({ list }) => list.shift()),
    ["list [2]"],
  );
  assert.deepEqual(
    changesOf(
      {
        map: new Map([
          ["a", 1],
          ["b", 2],
        ]),
      },
      ({ map }) => map.set("c", 3).delete("a"),
    ),
    ["map.c 3", "map.a null"],
  );
  assert.deepEqual(
    changesOf({ set: new Set([1]) }, ({ set }) => set.add(2)),
    ["set [1,2]"],
  );
  assert.deepEqual(
    changesOf({ due: new Date(5) }, ({ due }) => due.setTime(0)),
    ['due "1970-01-01T00:00:00.000Z"'],
  );
  const large = { many: Array(5_000).fill(0), deep: { small: { n: 1 } } };
  assert.deepEqual(
    changesOf(large, ({ many, deep }) => (many[3] = many[4_000] = ++deep.small.n)),
    ["many.3 2", "deep.small.n 2"],
  );
  const cycle: any = { n: 1 };
  cycle.self = cycle;
  assert.deepEqual(
    changesOf({ cycle }, () => cycle.n++),
    ["cycle.n 2"],
  );
});

test("a path does not give a secret away", () => {
  assert.deepEqual(
    changesOf({ codes: new Map() }, ({ codes }) => codes.set("1234", true)),
    ["codes *"],
  );
  assert.deepEqual(
    changesOf({ used: new Map() }, ({ used }) => used.set("1234", true), true),
    ["used *"],
  );
});

test("a copy has at most 1 KiB, and is exact unless it says that it is cut", async () => {
  const values = fc.array(fc.jsonValue({ stringUnit: "binary" }), { size: "medium" });
  const property = fc.property(values, (value) => {
    const copy = new BoundedCopy(value, () => false);
    const [text, whole] = [JSON.stringify(copy.value), JSON.stringify(value)];
    assert.ok(Buffer.byteLength(text) <= 1024);
    assert.ok(copy.isCut ? Buffer.byteLength(whole) > 900 : text === whole);
  });
  await fc.assert(property, { seed: firstSeedOf(1), numRuns: 60 });
});

test("an object that is used as a queue has its names listed only when the remembered ones are used up", () => {
  const entries = Object.fromEntries(Array.from({ length: 1_100 }, (_, at) => [`job-${at}`, 0]));
  let listings = 0;
  const ownKeys = (target: object) => {
    listings++;
    return Reflect.ownKeys(target);
  };
  const key = { jobs: new Proxy(entries, { ownKeys }) };
  for (let at = 0; at < 150; at++) {
    const step = (): void => {
      delete entries[`job-${at}`];
      entries[`job-${at + 1}`] = 1;
      entries[`job-${at + 1_100}`] = 0;
    };
    assert.deepEqual(changesOf(key, step), [`jobs.job-${at + 1} 1`]);
  }
  assert.equal(listings, 2);
});
