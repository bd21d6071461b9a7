/** Goal: no deployment leaves a list wrong, or upgrades a key twice. Method: a sample of drawn histories. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../../lib/seed.ts";
import { drawProgram } from "./program.ts";
import { runProgram } from "./run.ts";

const first = firstSeedOf(100);

test(`after the edits of 100 seeds from ${first}, each list is what the model computes from the keys`, () => {
  const seen = new Set<string>();
  for (let seed = first; seed < first + 100; seed++) {
    const { violations, counts } = runProgram(drawProgram(seed));
    assert.deepEqual(violations, [], `npm run campaign -- programs:edits --seed ${seed} --seeds 1`);
    for (const [what, count] of Object.entries(counts)) if (count > 0) seen.add(what);
  }
  assert.deepEqual([...seen].sort(), [
    "comparisons",
    "kills during a pass",
    "stale reads",
    "turned into rebuilds",
    "with corrections",
  ]);
});
