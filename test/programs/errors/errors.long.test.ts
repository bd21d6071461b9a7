/** Goal: no error and no compensation vanishes. Method: a larger sample of generated programs than in the short test. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../../lib/seed.ts";
import { runSample } from "./sample.ts";

const seeds = 600;
const first = 1_000 + firstSeedOf(seeds);

test(`the programs of ${seeds} seeds from ${first} lose no error and no compensation`, async () => {
  for (const [what, count] of await runSample(first, seeds)) assert.ok(count > 0, `the sample has ${what}`);
});
