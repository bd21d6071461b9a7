/** Goal: keys that sleep at random, under all faults, do what they do in a run that never sleeps. Method: the simulator and its reference run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "#maceken/sim/sim.js";
import { sleepingWorld } from "./world.ts";

const seeds = 6 * Number(process.env["MACEKEN_EFFORT"] ?? 1);

for (const parts of [1, 2])
  test(`a world with sleeping keys in ${parts} part(s) is like one without`, async () => {
    const seen = { wakings: 0, merges: 0 };
    const onTrace = ({ what }: { what: string }): void => {
      if (what.includes(" wakes")) seen.wakings++;
      if (what.includes("sorted files are merged")) seen.merges++;
    };
    const { violation } = await simulate(sleepingWorld(parts), { seeds, onTrace, shrink: false });
    assert.equal(violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`, undefined);
    assert.ok(seen.wakings > 10 * seeds && seen.merges > 0, JSON.stringify(seen));
  });
