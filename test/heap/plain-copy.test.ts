/** Goal: a copy without the codec is the copy, or the refusal, that the codec gives. Method: drawn and odd values go both ways. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { notPlain, PlainCopy } from "#maceken/heap/plain-copy.js";
import { ref } from "#maceken/index.js";
import { copyAnswer, copyArguments, copyValue } from "#maceken/turn/state/payload.js";
import fc from "../lib/fast-check.ts";

const copyPlain = (value: unknown) => new PlainCopy().copy(value);

function outcomeOf(copy: () => unknown): string {
  try {
    return inspect(copy(), { depth: 50, showHidden: true });
  } catch (error) {
    return String(error);
  }
}

function assertAsCodec(value: unknown) {
  assert.equal(
    outcomeOf(() => copyAnswer(value, "m")),
    outcomeOf(() => copyValue(value, "m: answer")),
  );
  assert.equal(
    outcomeOf(() => copyArguments([value], "m")),
    outcomeOf(() => copyValue([value], "m: arguments")),
  );
}

test("drawn values are copied as the codec copies them", async () => {
  const values = fc.anything({ withDate: true, withBigInt: true, withSparseArray: true, withNullPrototype: true });
  await fc.assert(fc.property(values, assertAsCodec), { numRuns: 300 });
});

test("odd values are copied or refused as by the codec", () => {
  const cycle: Record<string, unknown> = {};
  cycle["self"] = [cycle];
  let doubled: unknown = { text: "x".repeat(100) };
  for (let level = 0; level < 40; level++) doubled = [doubled, doubled];
  const values = [
    cycle,
    doubled,
    JSON.parse('{"__proto__":{"a":1}}'),
    JSON.parse(`${"[".repeat(20_000)}${"]".repeat(20_000)}`),
    Object.assign(new Array(2), { 1: "hole", name: "makes up for it" }),
    Object.assign(new Array(1), { slice: "no method" }),
    Object.assign(new Array(1), { constructor: "no class" }),
    Object.defineProperty([1], "hidden", { value: 2 }),
    new Array(2 ** 31),
    ((strings: TemplateStringsArray) => strings)`a`,
    /(b)/.exec("abc"),
    Object.freeze({ a: Object.freeze([-0]) }),
    { [Symbol("key")]: 1 },
    { a: [Symbol("value")] },
    { a: { run: () => 1 } },
    [new (class Point {})()],
    "\ud83d\ude00 begins with a pair",
  ];
  for (const value of values) assertAsCodec(value);
});

test("shared objects stay shared, however many objects lie between them, and nothing is shared with the original", () => {
  for (const between of [0, 29, 30, 31, 32, 100]) {
    const shared = { at: new Date(5) };
    const others = Array.from({ length: between }, () => ({}));
    const [first, , last] = copyArguments([shared, others, shared], "m") as (typeof shared)[];
    assert.equal(first, last);
    assert.notEqual(first, shared);
    assert.notEqual((copyPlain(shared) as typeof shared).at, shared.at);
  }
});

test("a getter runs once, and a ref needs no codec", () => {
  let reads = 0;
  const counted = {
    get count() {
      return ++reads;
    },
  };
  assert.deepEqual(copyAnswer([counted, new Map()], "m"), [{ count: 1 }, new Map()]);
  const bank = ref("node/bank" as never);
  assert.equal((copyPlain({ bank }) as { bank: unknown }).bank, bank);
  assert.equal(copyPlain(new Proxy({}, {})), notPlain);
});
