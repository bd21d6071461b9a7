/**
 * Goal: a spare that has followed the log continues like a recovery, wherever the node dies. Method: each scenario on the turn
 * log, with the death of the process at each boundary. The spares read at different paces, and some are killed themselves.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { noCounts, type Plan, run } from "./run.ts";
import { suites } from "./suites.ts";

const spares = [
  { readsEvery: 1, diesAfter: Infinity },
  { readsEvery: 4, diesAfter: Infinity },
  { readsEvery: 2, diesAfter: 5 },
];

/** The process dies at this boundary, and again soon after, when the next spare has hardly begun. */
function planOf(at: number): Plan {
  return {
    logged: true,
    spare: spares[at % spares.length]!,
    comparesStates: true,
    maxSteps: 20_000,
    choose: () => 0,
    happens: () => false,
    strike: ({ number }) => (number === at || (at % 2 === 1 && number === at + 25) ? "process" : undefined),
  };
}

for (const scenario of suites.flatMap(({ scenarios }) => scenarios))
  test(`${scenario.name}: a spare replaces the process at each boundary`, (context) => {
    const whole = noCounts();
    run(scenario, { ...planOf(0), strike: () => undefined }, whole);
    const counts = noCounts();
    for (let at = 0; at < whole.boundaries; at++)
      try {
        run(scenario, planOf(at), counts);
      } catch (cause) {
        throw new Error(`the process dies at boundary ${at}`, { cause });
      }
    const promotions = counts.seen.get("promotions of a spare") ?? 0;
    context.diagnostic(`${counts.crashes} crashes, ${promotions} promotions`);
    assert.ok(promotions > counts.crashes / 4, `only ${promotions} of ${counts.crashes} crashes have met a spare`);
  });
