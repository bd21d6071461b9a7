/** Goal: a failed call leaves no half of a turn, and loses no refund. Method: generated handlers, and a judge that sees only balances and effects. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../../lib/seed.ts";
import { judge, type Observation } from "./judge.ts";
import { drawProgram, type Program, sourceOf } from "./program.ts";
import { runProgram } from "./run.ts";

const seeds = 50 * Number(process.env["MACEKEN_EFFORT"] ?? 1);
const first = firstSeedOf(seeds);

test(`the programs of ${seeds} seeds from ${first} keep guarantee 1`, async () => {
  const endings = new Set<string>();
  for (let seed = first; seed < first + seeds; seed++) {
    const program = drawProgram(seed);
    const { violations, ending } = await runProgram(program);
    assert.deepEqual(violations, [], `${JSON.stringify({ ...program, violations })}\n${sourceOf(program)}`);
    endings.add(ending);
  }
  assert.deepEqual([...endings].sort(), ["failed", "held", "returned"]);
});

test("the judge finds half of a turn, a lost refund and a needless hold", () => {
  const refused = { error: "rejection", block: "catch", receipt: "variable", caller: "none" } as const;
  const program: Program = { ...drawProgram(1), ...refused };
  const balances = { field: 100, privateField: 100, map: 100, alias: 100, account: 100 };
  const right: Observation = { ending: "failed", balances, refunds: ["r1"], charges: 1, reports: 0 };
  const rulesOf = (change: Partial<Observation>) =>
    judge(program, { ...right, ...change }, false)
      .map(({ rule }) => rule)
      .join();
  assert.equal(rulesOf({}), "");
  assert.match(rulesOf({ balances: { ...balances, map: 90 } }), /no half of a turn/);
  for (const refunds of [[], [""], ["r1", "r1"]]) assert.match(rulesOf({ refunds }), /a refund goes out once/);
  assert.match(rulesOf({ ending: "held", refunds: [] }), /held only if it must be/);
});
