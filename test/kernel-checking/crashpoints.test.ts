/**
 * Goal: a quick check that recoveries keep the invariants, also while keys sleep. Method: one run of each scenario with
 * sleeping keys, and of one between two nodes, with a fixed series of crashes. crashpoints.long.test.ts tries each crash point by itself.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { DiskOutcome } from "../lib/kernel-world/simulated-node.ts";
import { noCounts, type Plan, run } from "./run.ts";
import { scenarioNamed } from "./suites.ts";

/** How many boundaries of the same kind pass between two crashes. */
const crashInterval = 5;
/** A request that needs more boundaries than that would otherwise crash until the run has used up its steps. */
const maxCrashes = 40;

/**
 * Crashes at boundaries of these kinds: at the first of each, and then at intervals. The disk mostly loses what was not
 * synced. The kinds choose the same crashes when a change of the kernel gives the boundaries other numbers.
 */
function planOf(logged: boolean, kinds: readonly string[]): Plan {
  const met = new Map(kinds.map((kind) => [kind, 0]));
  const outcomes: readonly DiskOutcome[] = ["none", "process", "none"];
  let crashes = 0;
  return {
    logged,
    comparesStates: true,
    maxSteps: 20_000,
    choose: () => 0,
    happens: () => false,
    strike({ what }) {
      const before = met.get(what);
      if (before === undefined || crashes === maxCrashes) return undefined;
      met.set(what, before + 1);
      return before % crashInterval === 0 ? outcomes[crashes++ % outcomes.length] : undefined;
    },
  };
}

const samples = [
  { name: "calls", logged: false, kinds: ["answer", "transmit"], meets: ["messages carried"] },
  {
    name: "direct calls",
    logged: false,
    kinds: ["answer", "writeSorted"],
    meets: ["visits", "direct calls of sleeping keys", "direct calls that fail and are caught"],
  },
  {
    name: "timers that await an effect",
    logged: false,
    kinds: ["outside"],
    meets: ["timers that fall asleep", "effects that fall asleep", "wakings"],
  },
  {
    name: "keys that change while their file is written",
    logged: false,
    kinds: ["answer"],
    meets: ["visits while a file is written", "buffer flushes"],
  },
  {
    name: "merges",
    logged: true,
    kinds: ["mergeSorted", "disk unlink of a sorted file"],
    meets: ["merges that keep tombstones", "merges that drop tombstones"],
  },
  {
    name: "snapshots while files change",
    logged: true,
    kinds: ["answer", "disk rename"],
    meets: ["snapshots", "files listed during a snapshot"],
  },
  { name: "little memory and slow reads", logged: false, kinds: ["prefetch"], meets: ["prefetches", "visits"] },
];

for (const name of ["merges", "snapshots while files change"])
  test(`${name}: a spare replaces the process`, () => {
    const counts = noCounts();
    const plan = { ...planOf(true, ["answer", "disk rename"]), spare: { readsEvery: 1, diesAfter: Infinity } };
    run(scenarioNamed(name), { ...plan, strike: (boundary) => plan.strike(boundary) && "process" }, counts);
    assert.ok(counts.seen.get("promotions of a spare")! > 1);
  });

for (const { name, logged, kinds, meets } of samples)
  test(`${name}: crashes before ${kinds.join(", ")}, on the ${logged ? "turn log" : "plain disk"}`, () => {
    const counts = noCounts();
    run(scenarioNamed(name), planOf(logged, kinds), counts);
    for (const kind of kinds) assert.ok(counts.byKind.has(kind), `no crash before ${kind}`);
    for (const event of meets) assert.ok(counts.seen.has(event), `${event} were not met`);
  });
