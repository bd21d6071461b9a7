/**
 * Goal: in a node in parts, each message runs once and in the order of its sender, whatever happens to single parts. Method: the world
 * of parts-world.ts with faults of every kind, and the runs of parts-runs.ts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { maskedFaults, simulate, unmaskedFaults, world } from "maceken/sim";
import type { InternalOptions } from "#maceken/sim/simulate.js";
import { firstSeedOf } from "../lib/seed.ts";
import { replicated } from "./database/replicated-logs.ts";
import { deployedRun } from "./parts-runs.ts";
import { talkers } from "./parts-world.ts";

const seed = firstSeedOf(1_000);

for (const parts of [2, 4])
  test(`${parts} parts are like one node without faults`, async () => {
    const { violation, figures } = await simulate(talkers(parts), { seed, seeds: 40 });
    assert.equal(violation, undefined, `seed ${violation?.seed}: ${violation?.property}: ${violation?.what}`);
    assert.ok(figures.faults.move! > 0 && figures.crashes > 0);
  });

test("parts are upgraded one by one, while requests arrive at all of them", async () => {
  let answers = 0;
  for (let each = seed; each < seed + 60; each++) {
    const { wrong, answered } = await deployedRun(each);
    assert.equal(wrong, "", `seed ${each}`);
    answers += answered;
  }
  assert.ok(answers > 1_000);
});

test("parts whose logs are in a database move between machines", async () => {
  // A newer version would have to reach all parts.
  const options: InternalOptions = { ...replicated(), tampering: { deployed: (_, app) => app }, seed, seeds: 15 };
  const { violation } = await simulate(talkers(2), options);
  assert.equal(violation, undefined, `seed ${violation?.seed}: ${violation?.property}: ${violation?.what}`);
});

test("the same seed gives the same run, and only parts move", async () => {
  const run = (parts: number) => simulate(talkers(parts), { seeds: 3, faults: ["move"] });
  const [one, again, whole] = [await run(2), await run(2), await run(1)];
  assert.equal(one.traceHash, again.traceHash);
  assert.deepEqual(whole.figures.faults, {});
});

test("a part that departs or loses data breaks no promise", async () => {
  // The talkers do not catch MK_PEER_LOST, for which they would be held.
  const { nodes, clients } = talkers(4, { failure: "answer" });
  const careless = world({
    nodes: Object.fromEntries(nodes) as never,
    clients: Object.fromEntries(clients),
    mayWaitForever: true,
  });
  const { violation } = await simulate(careless, { seeds: 30, faults: [...maskedFaults, ...unmaskedFaults] });
  assert.equal(violation, undefined, `seed ${violation?.seed}: ${violation?.property}: ${violation?.what}`);
});
