/**
 * Goal: the checker finds out about well-known protocols what has been published about them: that they are right, or which mistake breaks them.
 * Method: each is written as services (protocols/), with and without mistakes that people make. Two-phase commit, Raft and Chord are in examples/.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check, type WorldDefinition } from "#maceken/check/check.js";
import { boundedBuffer } from "./protocols/bounded-buffer.ts";
import { mutex } from "./protocols/mutex.ts";
import { paxos } from "./protocols/paxos.ts";
import { philosophers } from "./protocols/philosophers.ts";
import { readersWriters } from "./protocols/readers-writers.ts";
import { ringElection } from "./protocols/ring-election.ts";
import { termination } from "./protocols/termination.ts";

const isThorough = Number(process.env["MACEKEN_EFFORT"] ?? 1) > 1;

async function holds(world: WorldDefinition, states: number): Promise<void> {
  const result = await check(world);
  assert.equal(result.violation?.what, undefined);
  assert.deepEqual([result.end, result.states], ["complete", states]);
}

async function isViolated(world: WorldDefinition, property: string, turns: number): Promise<void> {
  const { violation } = await check(world);
  assert.equal(violation?.property, property);
  assert.equal(violation.trace.length - 1, turns);
}

test("ring election (Chang and Roberts)", async () => {
  // As many as a search without MaceKen finds, in which channels keep their order.
  await holds(ringElection(), 265);
  await isViolated(ringElection({ passesAll: true }), "the least initiator wins", 4);
});

test("mutual exclusion (Lamport)", async () => {
  await holds(mutex(2, 4), 449);
  await isViolated(mutex(2, 6, { hasNoTieBreak: true }), "at most one is inside", 8);
  await isViolated(mutex(3, 6, { doesNotLearn: true }), "at most one is inside", 12);
});

test("mutual exclusion has the published number of states", { skip: !isThorough && "only with MACEKEN_EFFORT" }, () =>
  // 724,274 within the constraint, and 198,682 just outside of it.
  holds(mutex(3, 6), 724_274 + 198_682),
);

test("a bounded buffer comes to a standstill exactly where it is published to", async () => {
  for (const [producers, consumers, places] of [
    [1, 1, 1],
    [1, 2, 1],
    [2, 1, 1],
    [2, 2, 2],
    [3, 2, 2],
    [3, 1, 2],
  ] as const) {
    const { violation } = await check(boundedBuffer(producers, consumers, places));
    assert.equal(violation !== undefined, 2 * places < producers + consumers, `${producers} ${consumers} ${places}`);
  }
});

test("termination on a ring: EWD 840 is wrong if messages take time, EWD 998 is right", async () => {
  await isViolated(termination(3, 3, "EWD 840"), "who says that all have finished is right", 10);
  await holds(termination(3, 3, "EWD 998"), 250);
});

test("Paxos", async () => {
  await holds(paxos(), 10_342);
  await isViolated(paxos({ quorum: 1 }), "at most one value is chosen", 10);
  await isViolated(paxos({ forgetsPromise: true }), "at most one value is chosen", 12);
  await isViolated(paxos({ ignoresVotes: true }), "at most one value is chosen", 12);
});

test("dining philosophers", async () => {
  await isViolated(philosophers(3, { isOneLeftHanded: false }), "everything pending finishes", 12);
  await holds(philosophers(3, { isOneLeftHanded: true }), 595);
});

test("readers and writers have the published number of states", async () => {
  await holds(readersWriters(3), 21_527);
  await isViolated(readersWriters(3, { isHasty: true }), "a writer is alone", 4);
});
