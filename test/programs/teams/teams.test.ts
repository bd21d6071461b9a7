/** Goal: a mismatch between two apps is only a delay. Method: a fixed sample of generated programs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../../lib/seed.ts";
import { drawProgram } from "./draw.ts";
import { countsOf } from "./judge.ts";
import type { Step, Team } from "./program.ts";
import { runProgram } from "./run.ts";

const seeds = 5 * Number(process.env["MACEKEN_EFFORT"] ?? 1);
const first = firstSeedOf(seeds);
const last = first + seeds - 1;

test(`the teams of the seeds ${first} to ${last} deploy in any order, and lose nothing`, async () => {
  let resent = 0;
  for (let seed = first; seed <= last; seed++) {
    const program = drawProgram(seed);
    const { violations, entries } = await runProgram(program);
    assert.deepEqual(violations, [], `npm run campaign -- programs:teams --seed ${seed} --seeds 1`);
    resent += countsOf(entries, program)["sent again"]!;
  }
  assert.ok(resent > 0, "the sample has held calls");
});

test("an operator's retry sends nothing for the stored join of a cancelled job", async () => {
  const team: Team = { holds: "app", first: { refuses: ["schema"], sends: "schema" } };
  const step: Step = { wait: { op: "all", of: [{ op: "send", account: "a" }] }, storedMs: 300 };
  const history = [
    { app: "shop", op: "job", order: "a", via: "message", body: [step] },
    { app: "shop", op: "cancel", order: "a" },
  ] as const;
  const { violations } = await runProgram({ seed: 1, shop: team, billing: team, history });
  assert.deepEqual(violations, []);
});
