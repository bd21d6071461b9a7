/** Goal: the judge of `npm run campaign -- parts` can fail. Method: statements with a planted fault each. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Judge } from "./judge.ts";

const arrivals: readonly (readonly [string, readonly number[], RegExp])[] = [
  ["nothing if all is right", [1, 2, 3], /^$/],
  ["a lost message", [1, 3], /number of messages from carts\/ann is 2, not 3/],
  ["a doubled message", [1, 2, 2, 3], /number of messages from carts\/ann is 4, not 3/],
  ["two messages that were swapped", [2, 1, 3], /not in the order/],
  ["a changed amount", [1, 2, 4], /the balance is 7, not 6[^]*sum from carts\/ann is 7, not 6/],
];

for (const [what, amounts, finding] of arrivals)
  test(`the judge finds ${what}`, () => {
    const judge = new Judge();
    assert.deepEqual(judge.paid("carts/ann", "carts/bob", [1, 2, 3], true), [1, 3]);
    const sum = amounts.reduce((all, each) => all + each);
    const stream = { count: amounts.length, sum, hash: amounts.reduce((all, each) => all * 31 + each), misplaced: 0 };
    const found = judge.findings("carts/bob", { requests: 0, balance: sum, streams: { "carts/ann": stream } });
    assert.match(found.join("\n"), finding);
  });
