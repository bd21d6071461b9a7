/**
 * Stage 3 of a generated model whose nodes are deployed. The deployment is the second client: calls, alone and in pairs,
 * overlap with it, and must end as they can end if each node is deployed while no work is under way (deployed-runs.ts). A
 * race between two calls is on both sides, so it is not reported.
 *
 * The seed states are those of the old code. The calls are those of both releases.
 */
import { isDeepStrictEqual } from "node:util";
import { type ClientCall, noHandlerThrows } from "../../sim/world/world-definition.ts";
import { formatOrder, ordersOf } from "../deploy/advice.ts";
import { classOfPair, PairSearch } from "./call-pairs.ts";
import { CommonFacts } from "./common-facts.ts";
import { type BrokenRun, type CallScript, deployedRuns, type DeployedRuns } from "./deployed-runs.ts";
import { differingColumns, type Facts } from "./facts.ts";
import type { LeftOut, ModelOperation, Operations } from "./operations.ts";
import type { Reached } from "./runs.ts";
import type { Finding } from "./scenario.ts";
import { SeedStates } from "./seed-states.ts";
import { formatClientCall } from "./serializability.ts";
import { type SeedState, type Trial, Trials } from "./trials.ts";
import { callKey, clientNames, setupClient, type Workbench } from "./workbench.ts";

export const asIfDeployedAtRest = "calls end as if no work was under way at the deployment";

/** A seed state is used only if at most this many calls of its setup came after the nodes were last at rest. */
const maxCallsSinceRest = 2;
/** No further seed state is prepared after this share of the planned work. */
const shareOfSeeds = 0.4;
const maxShownColumns = 6;

export class DeploymentSearch extends PairSearch {
  readonly #present: Operations;
  /** The trials of the new code's calls, after a deployment in the seed state. */
  readonly #presentTrials: Trials;
  readonly #facts: CommonFacts;
  /** What the old or the new code does wrong by itself, by the names of the calls. */
  readonly #byItself = new Map<string, string>();

  readonly #maxWork: number;
  /** Whether the search has left out seed states or pairs of calls. */
  #hasSkipped = false;

  /** The search plans for this much `work` (AppModel), so that it covers the same on every machine. */
  constructor(bench: Workbench, old: Operations, present: Operations, effectsFail: boolean, maxWork: number) {
    super(bench, old, effectsFail);
    this.#present = present;
    this.#presentTrials = new Trials(bench, present);
    this.#facts = new CommonFacts(bench);
    this.#maxWork = maxWork;
  }

  override *steps(): Generator<Finding | undefined, undefined> {
    const { bench } = this;
    const deployments = bench.model.deployments!;
    yield this.#explore({ state: bench.first, setup: [], path: [], seen: [] }, []);
    const seeds =
      deployments.deployment.changed.size === 0 ? [] : new SeedStates(bench, this.operations, this.trials).all(false);
    const planned: { readonly seed: SeedState; readonly trials: readonly Trial[]; readonly rank: number }[] = [];
    const plan = (seed: SeedState, trials: readonly Trial[]): void => {
      // Work that is under way in a seed state makes it differ from all others, and counts as the first of a pair.
      const work = deployments.isAtRest(seed.state) ? "" : seed.setup.map(({ method }) => method).join();
      if (work !== "" && trials.length > 1) return;
      if (this.countPair(`${classOfPair(trials)} ${work}`) === 1)
        planned.push({ seed, trials, rank: this.#rankOf(trials, work !== "") });
    };
    for (const seed of seeds) {
      this.seedCount++;
      const all = this.#trialsIn(seed);
      for (const [at, one] of all.entries()) {
        this.record(one);
        plan(seed, [one]);
        for (const other of all.slice(at))
          if ((one.isLong || other.isLong) && this.mayRace(one, other)) plan(seed, [one, other]);
      }
      yield undefined;
      if (this.#hasDone(shareOfSeeds)) break;
    }
    // The search for seed states has also made calls in states for which there was no time.
    for (const { seed, trial } of this.trials.kept) {
      this.record(trial);
      plan(seed, [trial]);
    }
    for (const { seed, trials, rank } of planned.sort((a, b) => a.rank - b.rank))
      if (rank === 0 || !this.#hasDone(1)) yield this.#explore(seed, trials);
    deployments.noteRest();
  }

  /**
   * Each behaviour of a single call has rank 0, and is never skipped. Of the rest, those for an edited class come first,
   * then those for one service, and then those with fewer orders.
   */
  #rankOf([one, other]: readonly Trial[], isVariant: boolean): number {
    const isEdited = ({ operation: { name } }: Trial): boolean => {
      const [old, present] = [this.operations, this.#present].map(({ all }) => all.find((each) => each.name === name));
      return String(old?.target.type) !== String(present?.target.type);
    };
    if (other === undefined && !isVariant) return 0;
    const demerits = [
      ![one!, other ?? one!].some(isEdited),
      other && other.call.service !== one!.call.service,
      other?.isLong && one!.isLong,
    ];
    return demerits.reduce((rank, each) => 2 * rank + (each ? 1 : 0), 1);
  }

  /** Whether this share of the planned work is done. The caller then skips the rest of its part. */
  #hasDone(share: number): boolean {
    const hasDone = this.bench.model.work > share * this.#maxWork;
    this.#hasSkipped ||= hasDone;
    return hasDone;
  }

  /** A call that both releases have counts as long if it is so in one of them. */
  #trialsIn(seed: SeedState): Trial[] {
    const trials = new Map(this.trials.all(seed).map((trial) => [callKey(trial.call), trial]));
    const { rollback } = this.bench.model.deployments!.deployment;
    // Without a rollback, only the old code's work is ever under way at a start, so its trials will do for the same message.
    const isKnown = ({ name, parameters }: ModelOperation): boolean =>
      !rollback &&
      this.operations.all.some(
        (old) => old.name === name && isDeepStrictEqual(shapesOf(old.parameters), shapesOf(parameters)),
      );
    let { state } = seed;
    for (const _ of this.bench.model.deployments!.deployment.changed)
      state = this.bench.starts(state).find(({ isRollback }) => !isRollback)?.to ?? state;
    if (this.bench.model.deployments!.stage(state) !== "new") return [...trials.values()];
    for (const operation of this.#present.all.filter((each) => !isKnown(each))) {
      const found = [...this.#presentTrials.of(operation, { ...seed, state })];
      // A call that always throws may do so only because of what the old code has stored.
      const [call] = found.length === 0 ? this.#presentTrials.candidates(operation, { ...seed, state }) : [];
      if (call !== undefined)
        found.push({
          operation,
          call,
          behaviour: operation.name,
          isLong: false,
          isRefused: true,
          after: undefined,
          stuck: undefined,
        });
      for (const trial of found) {
        const old = trials.get(callKey(trial.call));
        trials.set(callKey(trial.call), old === undefined ? trial : { ...old, isLong: old.isLong || trial.isLong });
      }
    }
    return [...trials.values()];
  }

  #explore(seed: SeedState, trials: readonly Trial[]): Finding | undefined {
    const { bench } = this;
    const { model } = bench;
    const calls = trials.map(({ call }) => call);
    const name =
      trials.map(({ operation }) => operation.name).join(" with ") || "the work that the nodes begin by themselves";
    // The deployment may also have come before the calls whose work is still under way.
    const rest =
      seed.path.findLastIndex(({ to }, at) => isBetweenCalls(seed, at) && model.deployments!.isAtRest(to)) + 1;
    const lead = seed.path.slice(0, rest);
    const setup = seed.setup.slice(lead.filter(({ kind }) => kind === "call").length);
    this.#hasSkipped ||= setup.length > maxCallsSinceRest;
    if (setup.length > maxCallsSinceRest) return undefined;
    const script: CallScript = {
      from: bench.withCall(lead.at(-1)?.to ?? bench.first, setupClient, undefined),
      setup,
      calls,
    };
    this.scenarioCount++;
    const run = this.#judge(seed, script, name, []);
    if (run === undefined) return undefined;
    const { changed, order: given } = model.deployments!.deployment;
    const order =
      given.length > 0 ? undefined : ordersOf(changed).find((each) => !this.#judge(seed, script, name, each));
    const advice = order === undefined ? [] : [formatOrder(order, "avoids this for these calls")];
    return { ...this.finding({ ...seed, path: lead }, calls, run, run.property, run.what), advice };
  }

  /** Finds a run that a deployment in this order breaks. Any order is tried if it is empty. */
  #judge(seed: SeedState, script: CallScript, name: string, order: readonly string[]): BrokenRun | undefined {
    const { bench } = this;
    const { model } = bench;
    const runs = deployedRuns(bench, script, order);
    if (runs.broken.length > 0) {
      const born = model.stateAfter(
        model.nodes.map(({ presentBirth, number }) => presentBirth ?? model.births[number]![0]!),
      );
      const alone = {
        old: deployedRuns(bench, script, undefined),
        new: deployedRuns(bench, { ...script, from: born, setup: seed.setup }, undefined),
      };
      for (const run of runs.broken) {
        const [line] = run.what.split("\n", 1);
        const isAlike = ({ property, what }: BrokenRun): boolean =>
          property === run.property && (property !== noHandlerThrows || what.startsWith(line!));
        const code = (["old", "new"] as const).find((each) => alone[each].broken.some(isAlike));
        if (code === undefined) return run;
        this.#byItself.set(name, `the ${code} code violates "${run.property}" by itself: ${line}`);
      }
    }
    if (runs.isCut || runs.undisturbed.length + runs.broken.length === 0) this.cutPairs.add(name);
    // Without all undisturbed ends, a correct end could be taken for a violation. Two calls of a setup lack their other order.
    return runs.isCut || script.setup.length > 1 ? undefined : this.#unexplainedEnd(runs, script.calls);
  }

  /** Finds a disturbed end that equals no undisturbed one, and describes how it differs from the closest ones. */
  #unexplainedEnd({ disturbed, undisturbed }: DeployedRuns, calls: readonly ClientCall[]): BrokenRun | undefined {
    if (disturbed.length === 0) return undefined;
    const stageOf = ({ state }: Reached): string => this.bench.model.deployments!.stage(state);
    const allowed = undisturbed.map((end) => ({ end, facts: this.#facts.of(end) }));
    for (const end of disturbed) {
      const facts = this.#facts.of(end);
      const others = allowed
        .filter((other) => stageOf(other.end) === stageOf(end))
        .map((other) => ({
          ...other,
          columns: differingColumns(facts, other.facts),
          differsInLuck: failuresIn(other.end) !== failuresIn(end),
        }))
        .sort((a, b) => Number(a.differsInLuck) - Number(b.differsInLuck) || a.columns.length - b.columns.length);
      if (others.length === 0 || others.some(({ columns }) => columns.length === 0)) continue;
      const closest = new Map(others.toReversed().map((other) => [formatMoment(other.end), other]));
      const columns = [...new Set([...closest.values()].flatMap((other) => other.columns))].slice(0, maxShownColumns);
      const section = (title: string, values: Facts): string[] => [
        `${title}:`,
        ...columns.map((column) => `  ${column}: ${values.get(column)?.join(", ") ?? "none"}`),
      ];
      const made = calls.map((call, client) => `${clientNames[client]} calls ${formatClientCall(call)}`);
      const lines = [...closest].sort().flatMap(([title, other]) => section(title, other.facts));
      const what = [made.join(" while ") || "nobody calls", ...section("deployed meanwhile", facts), ...lines].join(
        "\n",
      );
      return { ...end, property: asIfDeployedAtRest, what };
    }
    return undefined;
  }

  override failureOfSingleCall(): undefined {}

  override leftOut(isComplete: boolean): LeftOut[] {
    const isDeployed = this.bench.model.deployments!.deployment.changed.size > 0;
    const byItself = Array.from(this.#byItself, ([what, why]) => ({ what, why }));
    const skipped = {
      what: "further states and pairs of calls",
      why: "there are too many; a larger --max-seconds tries more of them",
    };
    const all = [
      ...super.leftOut(isComplete && isDeployed && !this.#hasSkipped),
      ...(this.#hasSkipped ? [skipped] : []),
      ...this.#present.leftOut,
      ...byItself,
    ];
    return [...new Map(all.map((each) => [each.what, each])).values()];
  }
}

/** Whether the move with this index is the last one before a call of the setup, or the last of all. */
function isBetweenCalls({ path }: SeedState, at: number): boolean {
  return (path[at + 1]?.kind ?? "call") === "call";
}

const shapesOf = (parameters: ModelOperation["parameters"]): unknown[] => parameters.map(({ shape }) => shape);

function failuresIn({ path }: Reached): number {
  return path.filter(({ hasFailed }) => hasFailed).length;
}

function formatMoment({ path }: Reached): string {
  const isEarly =
    path.findLastIndex(({ kind, isRollback }) => kind === "start" && !isRollback) <
    path.findIndex(({ kind }) => kind === "call");
  return isEarly ? "deployed earlier" : "deployed later";
}
