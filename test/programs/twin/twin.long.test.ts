/** Goal: sleep, crashes and parts are invisible to a program. Method: a larger sample of generated programs than in the short test. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../../lib/seed.ts";
import { drawProgram } from "./draw.ts";
import { runTwins } from "./run.ts";

const first = 2 + firstSeedOf(100);
const last = first + 99;

test(`the twins of the seeds ${first} to ${last} agree with each other and with the model`, async () => {
  for (let seed = first; seed <= last; seed++) {
    const { violations } = await runTwins(drawProgram(seed));
    assert.deepEqual(violations, [], `npm run campaign -- programs:twin --seed ${seed} --seeds 1`);
  }
});
