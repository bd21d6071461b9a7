/**
 * Goal: no program breaks a guarantee, whatever it combines. Method: a fixed sample of generated programs, and the shrunk programs that
 * have found faults. `npm run campaign -- programs` tries new seeds.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../lib/seed.ts";
import { drawProgram } from "./draw.ts";
import { found } from "./found.ts";
import { formatProgram } from "./program.ts";
import { runProgram } from "./run.ts";
import { shrink, simplerPrograms } from "./shrink.ts";

const seeds = 8 * Number(process.env["MACEKEN_EFFORT"] ?? 1);
const first = firstSeedOf(seeds);
const last = first + seeds - 1;

test(`the programs of the seeds ${first} to ${last} keep the guarantees`, async () => {
  for (let seed = first; seed <= last; seed++) {
    const { violations } = await runProgram(drawProgram(seed));
    assert.deepEqual(violations, [], `npm run campaign -- programs --seed ${seed} --seeds 1`);
  }
});

for (const [title, program] of Object.entries(found))
  test(title, async () => {
    const { violations } = await runProgram(program);
    assert.deepEqual(violations, [], `npm run campaign -- programs --program '${formatProgram(program)}'`);
  });

test("a program takes the same course each time", async () => {
  const [first, second] = [await runProgram(drawProgram(1)), await runProgram(drawProgram(1))];
  assert.ok(first.ledger.entries.length > 50);
  assert.deepEqual(second.ledger.entries, first.ledger.entries);
});

test("shrinking leaves only what a failure needs", async () => {
  const fails = async (program: object) => /op:"sleep"/.test(formatProgram(program));
  let seed = 1;
  while (!(await fails(drawProgram(seed)))) seed++;
  const short = await shrink(drawProgram(seed), simplerPrograms, fails);
  assert.deepEqual([short.parts, short.sleep, short.limits, short.history.length], [1, "never", {}, 1]);
  assert.equal(formatProgram(short).match(/op:"sleep"/g)!.length, 1);
});
