/**
 * Checks apps for which nobody has written a world, by generating a model of their clients. The model is bounded to small
 * values and two concurrent calls, because most races show in such a small scope. It is generated in three stages:
 *
 * 1. Values for a type (values.ts), from the schemas and the declared types of the operations (operations.ts).
 * 2. Seed states (seed-states.ts), from calls that are made one at a time (trials.ts).
 * 3. Pairs of calls (call-pairs.ts), which overlap in every way in each seed state.
 *
 * This file runs the search within its limits, and collects what the report needs.
 */
import type { DeploymentSummary } from "../verdict/deployment-plan.ts";
import { installTraps } from "../../sim/time/turn-traps.ts";
import type { FailedMessage } from "../../sim/judges/failed-calls.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { SearchWatch, type WatchOptions } from "../search/search-watch.ts";
import { type CheckGap, isFatal } from "../verdict/gaps.ts";
import { SearchNotes } from "../verdict/search-notes.ts";
import type { GivenApp } from "../deploy/deployment.ts";
import { PairSearch } from "./call-pairs.ts";
import { type LeftOut, Operations } from "./operations.ts";
import { maxTimersPerRun } from "./runs.ts";
import type { Finding, Scenario } from "./scenario.ts";
import { Workbench } from "./workbench.ts";

export interface RaceSearch {
  /** "complete" means that everything that was planned was searched. */
  readonly end: "complete" | "violated" | "stopped";
  /** Whether the search is complete, no runs were cut, no gap is fatal, and some calls have overlapped. */
  readonly isWhole: boolean;
  /** The handler that was running when the search was stopped. */
  readonly stoppedIn: string | undefined;
  readonly gaps: readonly CheckGap[];
  readonly alwaysFailed: readonly FailedMessage[];
  /** A sentence for the report about what no generated model covers. */
  readonly bounds: string;
  readonly finding: Finding | undefined;
  /** The scenario of the finding, or else a typical one. */
  readonly scenario: Scenario | undefined;
  readonly operations: Operations;
  /** The calls that were made, by the name of the operation. */
  readonly calls: ReadonlyMap<string, readonly ClientCall[]>;
  /** The messages, effects and pairs that were not checked. */
  readonly leftOut: readonly LeftOut[];
  /** The arguments and results of which some or all values could not be generated. */
  readonly missingValues: readonly LeftOut[];
  readonly deployment?: DeploymentSummary;
  /** For a deployment: what its verdict needs and no run has reached, and what was not compared (commit/judge-commit.ts). */
  readonly commit?: { readonly unreached: readonly LeftOut[]; readonly mayDiffer: readonly string[] };
  readonly seedStates: number;
  readonly scenarios: number;
  readonly states: number;
}

/** Errors: MK_START_FAILED, MK_NONDETERMINISTIC. */
export async function findRaces(
  apps: readonly GivenApp[],
  { maxStates = Infinity, ...options }: WatchOptions & { readonly maxStates?: number | undefined },
): Promise<RaceSearch> {
  using _ = installTraps();
  const watch = new SearchWatch(options);
  const operations = new Operations(apps);
  const passes: PairSearch[] = [];
  const countStates = (): number => passes.reduce((sum, { bench }) => sum + bench.states, 0);
  let stoppedIn: string | undefined;
  let singleFailure: Finding | undefined;
  /** Runs a search to its end, its first finding or a limit, and releases its model. */
  const search = async (effectsFail: boolean): Promise<Finding | "complete" | "stopped"> => {
    const pass = new PairSearch(new Workbench(apps, operations.effects(effectsFail)), operations, effectsFail);
    using model = pass.bench.model;
    passes.push(pass);
    const end = await watch.firstFinding(pass.steps(), () => countStates() >= maxStates);
    stoppedIn = model.endTurns();
    if (!effectsFail && stoppedIn === undefined) singleFailure = pass.failureOfSingleCall();
    return end;
  };
  // Effects fail only in a second pass, so that a race which needs no failure is reported without one.
  let end = await search(false);
  if (end === "complete" && operations.results.size > 0) end = await search(true);
  // A race says more than a call that throws by itself.
  const finding = typeof end === "object" ? end : singleFailure;
  const verdict = typeof end === "object" || finding !== undefined ? "violated" : end;

  const first = passes[0]!;
  const notes = new SearchNotes();
  for (const { bench } of passes) notes.add(bench.model.notes, true);
  const isPartial = passes.some(({ hasCutRuns }) => hasCutRuns) || notes.gaps.some(isFatal);
  return {
    end: verdict,
    isWhole: verdict === "complete" && first.scenarioCount > 0 && !isPartial,
    alwaysFailed: notes.failedCalls.alwaysFailed,
    stoppedIn,
    bounds: `not tried: other values and states, three calls at once, and more than ${maxTimersPerRun} timers in a run`,
    // Effects that never fail are no gap, because the second pass lets them fail.
    gaps: notes.gaps.filter(({ kind }) => kind !== "effect"),
    finding,
    scenario: finding?.scenario ?? first.typical,
    operations,
    calls: first.calls(),
    leftOut: first.leftOut(verdict === "complete"),
    missingValues: first.missingValues(),
    seedStates: first.seedCount,
    scenarios: passes.reduce((sum, { scenarioCount }) => sum + scenarioCount, 0),
    states: countStates(),
  };
}
