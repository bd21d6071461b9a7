/**
 * The column of `simulate` in the README of examples/mistakes is true, and the correct apps raise no alarm. Method: the 100 seeds
 * that the command runs by default.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check } from "#maceken/check/check.js";
import { simulate } from "#maceken/sim/sim.js";
import { correctApps, rows, worldOf } from "./mistakes.ts";

const nothing = "–";
const expected = [
  ...rows.map(({ file, checked, simulated }) => ({ file, says: simulated === "the same" ? checked : simulated })),
  ...correctApps.map((file) => ({ file, says: nothing })),
];

for (const { file, says } of expected) {
  test(`${file}: ${says}`, async () => {
    const { violation } = await simulate(await worldOf(file), { seeds: 100, shrink: false });
    assert.equal(violation?.property ?? nothing, says);
  });
}

test("the check of the till ends, although it reports every night", async () => {
  assert.equal((await check(await worldOf("till.ts"))).verdict, "holds with gaps");
});
