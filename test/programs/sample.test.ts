/**
 * Goal: no program breaks a guarantee, whatever it combines. Method: a fixed sample of generated programs. `npm run campaign -- programs`
 * tries new seeds.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../lib/seed.ts";
import { drawProgram } from "./draw.ts";
import { runProgram } from "./run.ts";

const seeds = 8 * Number(process.env["MACEKEN_EFFORT"] ?? 1);
const first = firstSeedOf(seeds);
const last = first + seeds - 1;

test(`the programs of the seeds ${first} to ${last} keep the guarantees`, async () => {
  for (let seed = first; seed <= last; seed++) {
    const { violations } = await runProgram(drawProgram(seed));
    assert.deepEqual(violations, [], `npm run campaign -- programs --seed ${seed} --seeds 1`);
  }
});
