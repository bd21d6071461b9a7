/** The samples of `npm run campaign -- crashpoints` that are among the tests, and what each must have met. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { seed } from "../lib/seed.ts";
import { campaign, type Going, type PartCount, sleepingCampaign } from "./campaign-run.ts";
import { noCounts } from "./run.ts";
import { sleepingScenarios } from "./sleeping/scenarios.ts";
import { sleepingSuite } from "./suites.ts";
import { runTrial, trialName } from "./trial.ts";

/** What a sample must have done, so that a campaign fails if it no longer gets there. */
interface Coverage {
  /** The parts of which nothing may be left out. */
  readonly wholeParts: readonly string[];
  /** The parts that must have had a crash. How many they have is chance: a drawn first crash brings all that is drawn after it. */
  readonly sampledParts: readonly string[];
  /** The kinds of boundaries at which a node must have crashed. */
  readonly boundaries: readonly string[];
  readonly events: readonly string[];
}

const ofWorkers: Coverage = {
  wholeParts: ["a fault, no crash", "one crash", "new incarnations"],
  sampledParts: [
    "one crash, turn log",
    "two crashes",
    "new incarnations, two crashes",
    "two crashes, turn log",
    "three crashes",
    "three crashes, turn log",
    "one crash in another order",
    "storms",
  ],
  boundaries: [
    "append",
    "transmit",
    "answer",
    "outside",
    "writeBlock",
    "readBlock",
    "disk write",
    "disk sync",
    "disk sync-directory",
    "disk rename",
  ],
  events: [
    "duplicates",
    "messages sent again",
    "failed tries",
    "parked",
    "deaths within a turn",
    "snapshots",
    "writeBlock",
    "readBlock",
    "pause",
    "failed syncs",
    "flipped bits",
    "replays without failures",
  ],
};

const sleepingParts = (...parts: string[]): string[] => parts.map((part) => sleepingSuite.prefix + part);

const ofSleeping: Coverage = {
  wholeParts: sleepingParts("a fault, no crash", "one crash"),
  sampledParts: sleepingParts(
    "one crash, turn log",
    "two crashes",
    "two crashes, turn log",
    "three crashes",
    "three crashes, turn log",
    "one crash in another order",
    "storms",
  ),
  boundaries: [
    "append",
    "answer",
    "outside",
    "writeSorted",
    "mergeSorted",
    "keepSorted",
    "prefetch",
    "disk create of a sorted file",
    "disk write of a sorted file",
    "disk sync of a sorted file",
    "disk unlink of a sorted file",
    "disk sync-directory",
    "disk rename",
  ],
  events: [
    "keys that fall asleep",
    "timers that fall asleep",
    "effects that fall asleep",
    "wakings",
    "visits",
    "evictions",
    "births into the cache",
    "visits while a file is written",
    "buffer flushes",
    "merges that keep tombstones",
    "merges that drop tombstones",
    "files listed during a snapshot",
    "prefetches",
    "direct calls of sleeping keys",
    "direct calls of awake keys",
    "direct calls of absent keys",
    "direct calls that fail and are caught",
    "transactions that are undone",
    "repeated orders",
    "audits after a recovery",
    "failed syncs",
    "replays without failures",
  ],
};

/** Of a half. */
const points = 5_000;

export function describeCrashPoints(): void {
  for (const half of [0, 1] as const)
    test(`crash points: every boundary, every outcome, crashes in recoveries, storms; half ${half + 1}`, () =>
      sampleHalf(half));

  test("crash points of sleeping keys: sweeps, visits, the write buffer, merges and direct calls", () =>
    sampleSleeping());

  test("each scenario with sleeping keys meets what it was written for, on both disks", () => {
    for (const scenario of sleepingScenarios)
      for (const logged of [false, true]) {
        const trial = { scenario, logged, strikes: [], departure: undefined };
        const counts = noCounts();
        runTrial(trial, counts, { comparesStates: true });
        for (const event of scenario.meets) assert.ok(counts.seen.has(event), `${trialName(trial)}: no ${event}`);
      }
  });
}

function sampleHalf(index: 0 | 1): void {
  const sample = { logged: 24, pairs: 30, pairsLogged: 200, triples: 50, orders: 20 };
  runSample(ofWorkers, { index, of: 2 }, (going) => campaign(points, sample, going));
}

function sampleSleeping(): void {
  const sample = {
    logged: 40,
    pairs: 20,
    pairsLogged: 400,
    triples: 25,
    triplesLogged: 600,
    orders: 8,
    crashesInOtherOrders: 16,
    stormPoints: 400,
  };
  runSample(ofSleeping, { index: 0, of: 1 }, (going) => sleepingCampaign(Infinity, sample, going));
}

function runSample(coverage: Coverage, share: Going["share"], run: (going: Omit<Going, "suite">) => void): void {
  console.log(`# crash points: MACEKEN_SEED=${seed}`);
  const counts = noCounts();
  const parts = new Map<string, PartCount>();
  run({ counts, parts, seed, share, goOn: () => true });
  const list = (map: ReadonlyMap<string, number>): string =>
    [...map].map(([what, count]) => `${what} ${count}`).join(", ");
  console.log(
    `# ${counts.crashes} crashes: ${[...parts].map(([part, { crashes, runs }]) => `${part} ${crashes} in ${runs} runs`).join(", ")}`,
  );
  console.log(`# before ${list(counts.byKind)}`);
  console.log(`# on the way ${list(counts.seen)}`);
  for (const part of coverage.wholeParts) assert.ok(parts.get(part)?.isWhole, `${part} was cut off`);
  for (const part of coverage.sampledParts) assert.ok((parts.get(part)?.crashes ?? 0) > 0, `no crash of: ${part}`);
  for (const what of coverage.boundaries) assert.ok((counts.byKind.get(what) ?? 0) > 0, `no crash before ${what}`);
  for (const what of coverage.events) assert.ok((counts.seen.get(what) ?? 0) > 0, `${what} were not met`);
}
