/** Goal: a range that reaches into orders of another type than its bound is reported once. Method: one kernel whose keys sleep. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Bounds } from "#maceken/index.js";
import { Depot, itemName, type Order } from "./depot.ts";

function depotOf(ranks: readonly Order[]): Depot {
  const node = new Depot({}, { audit: "off" });
  for (const [id, rank] of ranks.entries()) node.call(`${itemName("a", `${id}`)}.set`, [{ tags: ["t"], rank }]);
  return node;
}

function warningsOf({ notes }: Depot): string[] {
  return notes.filter(({ level }) => level === "warn").map(({ message }) => message);
}

const mismatches: [Order[], Bounds<Order>, RegExp][] = [
  [[null, 1, 9], { below: 5 }, /order is null or undefined, although its bound `below` is a number/],
  [[null, 1, 9], { below: 5, reverse: true }, /order is null or undefined, although its bound `below`/],
  [[1, 900], { from: 0, below: "5" }, /order is a number, although its bound `below` is a string/],
  [[1, "soon"], { from: 0 }, /order is a string, although its bound `from` is a number/],
];

for (const [ranks, bounds, expected] of mismatches)
  test(`${JSON.stringify(bounds)} of ${JSON.stringify(ranks)} returns the rows, and warns once for each list`, () => {
    const node = depotOf(ranks);
    // The handler counts after its page, so it is undone and runs again after it has warned.
    node.files.isSlow = true;
    for (let times = 0; times < 2; times++) assert.equal(node.read("a", "own", "t", bounds).rows.length, 2);
    node.read(undefined, "all", "t", bounds);
    const warnings = warningsOf(node);
    assert.deepEqual(
      warnings.map((message) => /the list (\S+)/.exec(message)![1]),
      ["items.own", "items.all"],
    );
    assert.match(warnings[0]!, expected);
  });

test("neither cursors nor rows outside the range cause a warning", () => {
  const node = depotOf([null, false, true, 1, 2, "a"]);
  for (const reverse of [false, true]) {
    const { next } = node.read("a", "own", "t", { limit: 1, reverse });
    assert.equal(node.read("a", "own", "t", { after: next, reverse }).rows.length, 5);
  }
  assert.equal(node.read("a", "own", "t", { from: 0, below: 5 }).rows.length, 2);
  assert.equal(node.read("a", "own", "t", { from: false, below: true }).rows.length, 1);
  assert.deepEqual(warningsOf(node), []);
});
