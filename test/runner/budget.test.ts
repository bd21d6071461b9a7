/** Goal: `npm test -- --times` reports its processor time, and only CI fails for it, far above the budget. Method: a toy clone with given budgets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ToyClone } from "./toy-clone.ts";

test("the budget is reported, and fails only CI", async (t) => {
  const clone = new ToyClone(t);
  const within = await clone.test("--times", { CI: "true" });
  assert.deepEqual([within.code, within.ran], [0, ["a"]]);
  assert.match(within.stdout, /^Processor time: \d+ s of a budget of 1000 s\. Wall time: \d+ s\.\n$(?![^])/m);
  const over = await clone.test("--times", { BUDGET: "0.001" });
  assert.equal(over.code, 0);
  assert.match(over.stdout, /over the budget/);
  assert.doesNotMatch((await clone.test("", { BUDGET: "0.001" })).stdout, /budget/);
  assert.equal((await clone.test("", { BUDGET: "0.001", CI: "true" })).code, 1);
});
