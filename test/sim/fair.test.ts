/**
 * Goal: the simulator tries the orders that round robin allows, its judge accepts those and no others, and all work ends under a tiny budget.
 * Method: worlds whose mistakes are known, and kernels that break an order on purpose.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { coreOf } from "#maceken/kernel/kernel-core.js";
import { simulate } from "#maceken/sim/sim.js";
import type { InternalOptions } from "#maceken/sim/simulate.js";
import { inOrder, mistakes, promises, teamWorld } from "../check/fair-worlds.ts";
import { busyTeams } from "./fair-world.ts";

const quick = { seed: 1, shrink: false, faultyMs: 300, audit: "off" } as const;

for (const [what, worldOf] of Object.entries(mistakes))
  test(`relying on one order of all ${what} is a mistake , and its seed repeats it`, async () => {
    const { violation } = await simulate(worldOf(), { ...quick, seeds: 200 });
    assert.equal(violation?.property, "x is first");
    const again = await simulate(worldOf(), { ...quick, seed: violation.seed, seeds: 1 });
    assert.equal(again.violation?.atMs, violation.atMs);
  });

test("an owner can fall further behind than the rotation of a kernel lets it", async () => {
  const flood = Array.from({ length: 12 }, () => ({ tells: "w", text: "0" }));
  const steps = [
    { asks: "b", to: [...flood, { tells: "y", text: "2" }] },
    { tells: "v", text: "0" },
    { tells: "x", text: "1" },
  ];
  const { violation } = await simulate(teamWorld(steps, inOrder), { ...quick, seeds: 30, faults: [] });
  assert.equal(violation?.property, "x is first");
});

for (const [what, worldOf] of Object.entries(promises))
  test(`${what} keep their order`, async () => {
    assert.equal((await simulate(worldOf(), { ...quick, seeds: 6 })).violation, undefined);
  });

test(`all work ends in its order under a tiny budget`, async () => {
  let heldBack = 0;
  const options: InternalOptions = {
    ...quick,
    seeds: 3,
    limits: { pinnedBytes: 4_000, awakeBytes: 5_000 },
    onTrace: ({ what }) => void (what.includes("so new work waits for") && heldBack++),
  };
  assert.equal((await simulate(busyTeams(), options)).violation, undefined);
  assert.ok(heldBack > 0);
});

test(`the judge notices a kernel that reverses the messages of a turn`, async () => {
  const kernel: NonNullable<InternalOptions["tampering"]>["kernel"] = (made) => {
    const { local } = coreOf(made).queue;
    const add = local.add.bind(local);
    local.add = (ids) => add(ids.toReversed());
  };
  const options: InternalOptions = { ...quick, seeds: 1, tampering: { kernel } };
  const { violation } = await simulate(busyTeams(), options);
  assert.equal(violation?.property, "messages and timers keep their order");
});
