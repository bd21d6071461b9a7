/** Goal: no program breaks a guarantee, whatever it combines. Method: a larger sample of generated programs than in the short test. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { drawProgram } from "./draw.ts";
import { runProgram } from "./run.ts";

test("the programs of the seeds 1,001 to 1,400 keep the guarantees", async () => {
  for (let seed = 1_001; seed <= 1_400; seed++) {
    const { violations } = await runProgram(drawProgram(seed));
    assert.deepEqual(violations, [], `npm run programs -- --seed ${seed} --seeds 1`);
  }
});
