/**
 * Goal: no program breaks a guarantee, whatever it combines. Method: the programs that have found faults, with today's setting, and a larger
 * sample of generated programs than in the short test.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newestDefaults } from "../lib/defaults.ts";
import { firstSeedOf } from "../lib/seed.ts";
import { drawProgram } from "./draw.ts";
import { found } from "./found.ts";
import { runProgram } from "./run.ts";

for (const [title, program] of Object.entries(found))
  test(`with the newest defaults too, ${title}`, async () => {
    const { violations } = await runProgram({ ...program, peerDefaults: newestDefaults });
    assert.deepEqual(violations, []);
  });

const first = 1_000 + firstSeedOf(400);
const last = first + 399;

test(`the programs of the seeds ${first} to ${last} keep the guarantees`, async () => {
  for (let seed = first; seed <= last; seed++) {
    const { violations } = await runProgram(drawProgram(seed));
    assert.deepEqual(violations, [], `npm run campaign -- programs --seed ${seed} --seeds 1`);
  }
});
