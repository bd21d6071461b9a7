/** Goal: keys that sleep at random, under all faults, do what they do in a run that never sleeps. Method: the simulator and its reference run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "#maceken/sim/sim.js";
import { Sleepers } from "#maceken/turn/sorted/sleepers.js";
import { WriteBuffer } from "#maceken/turn/sorted/write-buffer.js";
import { sleepingWorld } from "./world.ts";

const seeds = 6 * Number(process.env["MACEKEN_EFFORT"] ?? 1);

for (const parts of [1, 2])
  test(`a world with sleeping keys in ${parts} part(s) is like one without`, async (t) => {
    const seen = { wakings: 0, merges: 0, visits: 0, flushes: 0 };
    const onTrace = ({ what }: { what: string }): void => {
      if (what.includes(" wakes")) seen.wakings++;
      if (what.includes("sorted files are merged")) seen.merges++;
    };
    const visits = t.mock.method(Sleepers.prototype, "replace");
    const { flush } = WriteBuffer.prototype;
    t.mock.method(WriteBuffer.prototype, "flush", function (this: WriteBuffer) {
      if ((this.tables.buffer?.entries.size ?? 0) > 0) seen.flushes++;
      return flush.call(this);
    });
    const { violation } = await simulate(sleepingWorld(parts), { seeds, onTrace, shrink: false });
    seen.visits = visits.mock.callCount();
    t.diagnostic(JSON.stringify(seen));
    assert.equal(violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`, undefined);
    assert.ok(
      seen.wakings > 10 * seeds && seen.merges > 0 && seen.visits > 0 && seen.flushes > 0,
      JSON.stringify(seen),
    );
  });
