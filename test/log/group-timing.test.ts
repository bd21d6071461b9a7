/**
 * Goal: callers who ask again at once keep the thread and the disk busy at the same time, however their turns were divided before. Method: a model of a
 * node in which each turn and each sync takes a fixed time, with the log's rule for when a group begins.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GroupTiming } from "#maceken/log/writing/sync-policy.js";

interface Flight {
  readonly turns: number;
  readonly beganMs: number;
}

const turnMs = 0.003;

/** The share of its time in which the thread runs turns, in the second half of the groups. `first`: how many turns the first group has. */
function busyShare(callers: number, syncMs: number, first: number, groups = 2_000): number {
  const halves = new GroupTiming();
  let [nowMs, busyMs, settledMs] = [0, 0, 0];
  let flight: Flight | undefined = { turns: first, beganMs: 0 };
  let pending = callers - first;
  for (let group = 0; group < groups; group++) {
    if (group === groups / 2) [busyMs, settledMs] = [0, nowMs];
    const { turns, beganMs } = flight!;
    const idleMs = Math.max(0, beganMs + syncMs - nowMs);
    nowMs += idleMs;
    const isNextDue = halves.observe(turns, pending, nowMs - beganMs, idleMs, nowMs);
    const begin = (): void => {
      flight = { turns: pending, beganMs: nowMs };
      pending = 0;
    };
    flight = undefined;
    if (isNextDue && pending > 0) begin();
    for (let turn = 0; turn < turns; turn++) {
      nowMs += turnMs;
      busyMs += turnMs;
      pending++;
      if (flight === undefined && halves.shouldBegin(pending, { nowMs: () => nowMs })) begin();
    }
    if (flight === undefined) begin();
  }
  return busyMs / (nowMs - settledMs);
}

test("turns that take longer than a sync are divided into halves, and the thread does not wait", () => {
  for (const first of [1, 10, 400, 500, 999, 1000]) {
    const share = busyShare(1000, 1, first);
    assert.ok(share > 0.97, `${first} turns first: busy for ${share}`);
  }
});

test("callers who all begin at once are in halves after a few groups", () => {
  for (const first of [1, 30, 970, 999]) {
    const share = busyShare(1000, 1, first, 12);
    assert.ok(share > 0.97, `${first} turns first: busy for ${share}`);
  }
});

test("turns that take less time than a sync stay in one group, or come together again", () => {
  const together = (100 * turnMs) / (100 * turnMs + 1);
  for (const first of [1, 50, 100]) {
    const share = busyShare(100, 1, first);
    assert.ok(share > 0.95 * together, `${first} turns first: busy for ${share} of ${together}`);
  }
});

test("turns that all come at once begin no group before the end of the round, where its sync may block", () => {
  const begins = (pending: number): boolean => {
    const timing = new GroupTiming();
    timing.observe(100, 0, 0.5, undefined, 0);
    return timing.shouldBegin(pending, { nowMs: () => 1 });
  };
  assert.deepEqual([49, 50, 99, 100, 101].map(begins), [false, true, true, false, false]);
});
