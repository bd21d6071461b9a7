/**
 * Goal: K1 to K10 hold wherever a process dies, whatever its disk then keeps, also when it dies again on the way back. Method: a part of `npm run
 * campaign -- crashpoints`: all single crashes of the small scenarios on the plain disk, samples of everything else, and storms. What must
 * have been met on the way is counted, so that a campaign which no longer gets there fails.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { again } from "./campaign-run.ts";
import { sampleHalf, sampleSleeping } from "./campaign-sample.ts";
import { noCounts } from "./run.ts";
import { sleepingScenarios } from "./sleeping/scenarios.ts";
import { runTrial, trialName, trialNamed } from "./trial.ts";

for (const half of [0, 1] as const)
  test(`crash points: every boundary, every outcome, crashes in recoveries, storms; half ${half + 1}`, () =>
    sampleHalf(half));

test("crash points of sleeping keys: sweeps, visits, the write buffer, merges and direct calls", sampleSleeping);

test("each scenario with sleeping keys meets what it was written for, on both disks", () => {
  for (const scenario of sleepingScenarios)
    for (const logged of [false, true]) {
      const trial = { scenario, logged, strikes: [], departure: undefined };
      const counts = noCounts();
      runTrial(trial, counts, { comparesStates: true });
      for (const event of scenario.meets) assert.ok(counts.seen.has(event), `${trialName(trial)}: no ${event}`);
    }
});

test("a run has a name, by which it is run again in the same way", () => {
  const name = "snapshots, turn log, choice 3.1, crash 40.1, crash 52.0";
  assert.equal(trialName(trialNamed(name)), name);
  assert.throws(() => trialNamed("no such scenario"), /no scenario/);
  for (const each of [name, "storm 7", "merges, turn log, crash 90.1", "sleeping: storm 2"]) {
    const tell = (): string => {
      const lines: string[] = [];
      again(each, noCounts(), (line) => void lines.push(line));
      return lines.join("\n");
    };
    // Some notes are made once in a process.
    assert.match(tell(), /DIES/);
    assert.equal(tell(), tell());
  }
});
