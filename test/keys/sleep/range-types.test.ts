/** Goal: a range has only rows of its bound's type. Method: one kernel whose keys sleep. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Bounds } from "#maceken/index.js";
import { Depot, itemName, type Order } from "./depot.ts";

function depotOf(ranks: readonly Order[]): Depot {
  const node = new Depot({}, { audit: "off" });
  for (const [id, rank] of ranks.entries()) node.call(`${itemName("a", `${id}`)}.set`, [{ tags: ["t"], rank }]);
  return node;
}

const mixed: [Order[], Bounds<Order>][] = [
  [[null, 1, 9], { below: 5 }],
  [[null, 1, 9], { below: 5, reverse: true }],
  [[1, "soon"], { from: 0 }],
];

for (const [ranks, bounds] of mixed)
  test(`${JSON.stringify(bounds)} of ${JSON.stringify(ranks)} returns only the row whose order is 1`, () => {
    const node = depotOf(ranks);
    const expected = node.read("a", "own", "t", { from: 1, below: 2 }).rows;
    assert.equal(expected.length, 1);
    node.files.isSlow = true;
    assert.deepEqual(node.read("a", "own", "t", bounds).rows, expected);
    assert.equal(node.read(undefined, "all", "t", bounds).rows.length, 1);
  });

test("bounds of two types are refused", () => {
  assert.throws(() => depotOf([1, 900]).read("a", "own", "t", { from: 0, below: "5" }), { code: "MK_USAGE" });
});

test("a cursor is no bound, and goes on through all types", () => {
  const node = depotOf([null, false, true, 1, 2, "a"]);
  for (const reverse of [false, true]) {
    const { next } = node.read("a", "own", "t", { limit: 1, reverse });
    assert.equal(node.read("a", "own", "t", { after: next, reverse }).rows.length, 5);
  }
  assert.equal(node.read("a", "own", "t", { from: 0, below: 5 }).rows.length, 2);
  assert.equal(node.read("a", "own", "t", { from: false, below: true }).rows.length, 1);
});
