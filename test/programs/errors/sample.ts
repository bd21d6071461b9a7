/** Runs the programs of consecutive seeds for a test. */
import assert from "node:assert/strict";
import { drawProgram } from "./draw.ts";
import { countsOf } from "./judge.ts";
import { runProgram } from "./run.ts";

/** Fails at the first violation. Returns how much the programs have exercised. */
export async function runSample(first: number, seeds: number): Promise<Map<string, number>> {
  const totals = new Map<string, number>();
  for (let seed = first; seed < first + seeds; seed++) {
    const program = drawProgram(seed);
    const { violations, entries } = await runProgram(program);
    assert.deepEqual(violations, [], `npm run campaign -- programs:errors --seed ${seed} --seeds 1`);
    for (const [what, count] of Object.entries(countsOf(entries, program)))
      totals.set(what, (totals.get(what) ?? 0) + count);
  }
  return totals;
}
