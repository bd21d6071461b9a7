/**
 * Goal: across any restores of either node, no call gets the answer of another, no request runs twice, and no call waits without a
 * handler. Method: the simulator with drawn restores and all masked faults, and kernels with planted mistakes that its judges must find.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { simulate } from "maceken/sim";
import type { InternalOptions } from "#maceken/sim/simulate.js";
import { TurnSends } from "#maceken/turn/current/turn-sends.js";
import { activeTurn } from "#maceken/turn/running/active-turn.js";
import { allChannelCalls, type ChannelCalls } from "#maceken/turn/state/peer-tables.js";
import { firstSeedOf } from "../../lib/seed.ts";
import { restores, type Trading, trading } from "./simulated.ts";

const seeds = 25;

async function firstViolation(given: Trading, fromMs: number, options: InternalOptions = {}) {
  const world = trading(given);
  for (let seed = firstSeedOf(seeds); seed < firstSeedOf(seeds) + seeds; seed++) {
    const run = { seed, seeds: 1, faultyMs: 3_000, shrink: false, schedule: restores(seed, fromMs), ...options };
    const { violation } = await simulate(world, run);
    if (violation !== undefined) return `${violation.property}: ${violation.what} (seed ${seed})`;
  }
  return undefined;
}

for (const parts of [undefined, 2]) {
  const where = parts === undefined ? "in one piece" : "in parts";
  test(`nodes ${where} keep the rules under restores and all masked faults`, async () => {
    assert.equal(await firstViolation({ ...(parts && { parts }) }, 0), undefined);
  });

  test(`in nodes ${where}, calls that are open in all backups go on`, async () => {
    const given = { ...(parts && { parts }), keepsLongOrders: true };
    assert.equal(await firstViolation(given, 7_000, { faults: [] }), undefined);
  });
}

/** Changes the tables of open calls in each turn that sends an answer to a peer. */
function planted(t: TestContext, change: (channel: ChannelCalls) => void): InternalOptions {
  const { addAnswer } = TurnSends.prototype;
  TurnSends.prototype.addAnswer = function (this: TurnSends, ...args) {
    for (const channel of allChannelCalls(activeTurn("a planted mistake").state)) change(channel);
    addAnswer.apply(this, args);
  };
  t.after(() => void (TurnSends.prototype.addAnswer = addAnswer));
  return { faults: [] };
}

test("the simulator finds a callee that confirms calls which it has answered", async (t) => {
  const options = planted(t, ({ open }) => {
    for (let call = 1; call < 200; call++) open.add(call);
  });
  const world = trading({ mayWait: true });
  const schedule = [{ kind: "restored backup", node: "a", atMs: 2_000, ageMs: 3_000 }] as const;
  const { violation } = await simulate(world, { ...options, seeds: 3, faultyMs: 3_000, shrink: false, schedule });
  assert.equal(violation?.property, "a call that outlasts a restore has a handler");
  assert.match(violation.what, /^a waits for b\/parcels.*, which nothing in b will answer$/);
});

test("the world finds a callee that answers old calls whatever their numbers are", async (t) => {
  const options = planted(t, (channel) => void (channel.watermark = Infinity));
  assert.match((await firstViolation({}, 0, options))!, /^no call gets the answer of another/);
});
