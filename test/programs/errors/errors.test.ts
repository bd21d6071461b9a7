/** Goal: no error and no compensation vanishes. Method: the programs that have shown faults, and a fixed sample of generated ones. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../../lib/seed.ts";
import { found } from "./found.ts";
import { runProgram } from "./run.ts";
import { runSample } from "./sample.ts";

for (const [title, program] of Object.entries(found))
  test(title, async () => assert.deepEqual((await runProgram(program)).violations, []));

const seeds = 5 * Number(process.env["MACEKEN_EFFORT"] ?? 1);
const first = firstSeedOf(seeds);

test(`the programs of ${seeds} seeds from ${first} lose no error and no compensation`, async () => {
  const counts = await runSample(first, seeds);
  assert.ok(counts.get("errors")! > 0, "the sample throws errors");
});
