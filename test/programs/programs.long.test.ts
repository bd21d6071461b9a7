/** Goal: no program breaks a guarantee, whatever it combines. Method: a larger sample of generated programs than in the short test. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../lib/seed.ts";
import { drawProgram } from "./draw.ts";
import { runProgram } from "./run.ts";

const first = 1_000 + firstSeedOf(400);
const last = first + 399;

test(`the programs of the seeds ${first} to ${last} keep the guarantees`, async () => {
  for (let seed = first; seed <= last; seed++) {
    const { violations } = await runProgram(drawProgram(seed));
    assert.deepEqual(violations, [], `npm run campaign -- programs --seed ${seed} --seeds 1`);
  }
});
