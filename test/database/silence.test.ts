/** Goal: the database is blamed for a silence only if it is the cause. Method: the clock and the words of silence.ts, with made-up times and facts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  CauseHistory,
  causeOfSilence,
  maxSilenceMs,
  sampleMs,
  SilenceClock,
  type SilenceFacts,
} from "#maceken/database/silence.js";

/** Nothing is confirmed from time 0 on. Returns the silence that counts after samples with these pauses. */
function silenceAfter(pausesMs: readonly number[]): number {
  const clock = new SilenceClock(0);
  let nowMs = 0;
  for (const pauseMs of pausesMs) {
    nowMs += pauseMs;
    clock.sample(nowMs, nowMs);
  }
  return clock.silenceMs(nowMs);
}

test("time counts while the process listens, and hardly while it is busy or suspended", () => {
  assert.equal(silenceAfter(Array(8).fill(sampleMs)), maxSilenceMs);
  assert.ok(silenceAfter([sampleMs, 60_000, sampleMs]) < maxSilenceMs);
  assert.ok(silenceAfter(Array(4).fill(3_000)) >= maxSilenceMs, "long turns do not hide an outage for ever");
});

test("a confirmation ends the silence at once, and the next one starts from there", () => {
  const clock = new SilenceClock(0);
  for (let nowMs = sampleMs; nowMs <= 5_000; nowMs += sampleMs) clock.sample(nowMs, nowMs);
  assert.equal(clock.silenceMs(10), 10);
  clock.sample(5_250, 100);
  clock.sample(15_000, 9_850);
  assert.ok(clock.silenceMs(9_850) < maxSilenceMs);
});

test("each cause has its own words", () => {
  const usual: SilenceFacts = { isCommitLate: false, hasHeartbeat: true, trouble: "", diagnosis: undefined };
  const cases: readonly (readonly [Partial<SilenceFacts>, RegExp])[] = [
    [{ hasHeartbeat: false }, /^the heartbeat of this process is late, because its thread is slow to start/],
    [{ hasHeartbeat: false, diagnosis: "", trouble: "timeout expired" }, /^the heartbeat of this process is late/],
    [{ diagnosis: "" }, /^the heartbeat of this process is late, although the database answers/],
    [{ diagnosis: "", trouble: "Query read timeout" }, /^the heartbeat of this process is late, although/],
    [{ diagnosis: "", isCommitLate: true }, /^a commit of the log is late, although the database answers/],
    [{}, /^the database of the log does not answer \(PostgreSQL: no reason is known yet\)$/],
    [{ hasHeartbeat: false, isCommitLate: true }, /^the database of the log does not answer/],
    [{ hasHeartbeat: false, trouble: "connect ECONNREFUSED" }, /does not answer \(PostgreSQL: connect ECONNREFUSED\)$/],
    [{ trouble: "Query read timeout" }, /does not answer \(PostgreSQL: Query read timeout\)$/],
    [{ diagnosis: "", trouble: "No space left on device" }, /does not answer \(PostgreSQL: No space left on device\)$/],
    [
      { hasHeartbeat: false, diagnosis: "process 7 has locked it" },
      /does not answer \(PostgreSQL: process 7 has locked it\)$/,
    ],
  ];
  for (const [facts, words] of cases) assert.match(causeOfSilence({ ...usual, ...facts }).text, words);
});

test("the moment after an outage is not blamed on the heartbeat, unless that stays late", () => {
  const history = new CauseHistory();
  const facts: SilenceFacts = {
    isCommitLate: false,
    hasHeartbeat: true,
    trouble: "",
    diagnosis: "a replica is missing",
  };
  const outage = history.causeAt(0, facts);
  assert.equal(history.causeAt(250, { ...facts, diagnosis: undefined }).kind, outage.kind);
  assert.equal(history.causeAt(500, { ...facts, diagnosis: "" }).recovery, "the database of the log answers again");
  assert.match(history.causeAt(250 + maxSilenceMs, { ...facts, diagnosis: "" }).text, /^the heartbeat/);
});
