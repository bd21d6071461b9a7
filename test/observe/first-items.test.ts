/** Goal: a page of a long table is the same as after sorting all of it. Method: shuffled numbers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstItems } from "#maceken/base/first-items.js";

test("the first items and their count are right for any size of a page", () => {
  const numbers = Array.from({ length: 10_007 }, (_, i) => (i * 7_919) % 10_007);
  const sorted = numbers.toSorted((a, b) => a - b);
  for (const max of [0, 1, 1_000, 20_000, Infinity])
    assert.deepEqual(
      firstItems(numbers, max, (a, b) => a - b),
      { first: sorted.slice(0, max), count: sorted.length },
    );
});
