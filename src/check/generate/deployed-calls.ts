/**
 * Stage 3 of a generated model whose nodes are deployed. The deployment is the second client: calls, alone and in pairs,
 * overlap with it. A run is *disturbed* if one of its starts came while work was under way, and it must end as one of the
 * other runs does (deployed-ends.ts). A race between two calls is on both sides, so it is not reported.
 *
 * Jobs that wait for events may keep the nodes from ever coming to rest. So a start that meets only such jobs disturbs
 * a run only once a later turn uses one of their services.
 *
 * The seed states are those of the old code. The calls are those of both releases.
 */
import { isDeepStrictEqual } from "node:util";
import { framesBelow } from "../../async/suspended-calls.ts";
import { splitHandler } from "../../base/service-key.ts";
import { listsAreRight } from "../../sim/judges/list-rules.ts";
import { type ClientCall, everythingEnds, noHandlerThrows } from "../../sim/world/world-definition.ts";
import { nameOfService } from "../../turn/state/service-table.ts";
import { waitingCalls } from "../../turn/state/waiting-calls.ts";
import { formatOrder, ordersOf } from "../deploy/advice.ts";
import type { Deployment } from "../deploy/deployment.ts";
import { startIsAccepted } from "../verdict/deployment-plan.ts";
import { lookAhead, refusedForEver } from "../world/look-ahead.ts";
import type { ModelDeployments } from "../world/model-deployments.ts";
import { classOfPair, PairSearch } from "./call-pairs.ts";
import { type BrokenRun, EndComparison } from "./deployed-ends.ts";
import { type LeftOut, type ModelOperation, Operations } from "./operations.ts";
import { afterMove, followRuns, type Reached, runsFrom } from "./runs.ts";
import { deployedIn, type Finding } from "./scenario.ts";
import { SeedStates } from "./seed-states.ts";
import { type SeedState, type Trial, Trials } from "./trials.ts";
import { callKey, type Move, type NodeApps, setupClient, Workbench } from "./workbench.ts";

/**
 * For each second of its time, the search spends this much `work` (AppModel) on further seed states, and as much on pairs
 * of calls. So it covers the same on every machine.
 */
const workPerSecond = 2_500;
const maxStatesPerScenario = 10_000;

interface DeployedRun extends Reached {
  /** In a run that is not disturbed yet, the services whose jobs a start has met, as `node/service`. */
  readonly met: readonly string[];
}

interface DeployedRuns {
  readonly undisturbed: Reached[];
  readonly disturbed: Reached[];
  /** The runs that violate a built-in property. */
  readonly broken: BrokenRun[];
  isCut: boolean;
}

export class DeploymentSearch extends PairSearch {
  /** In a disturbed run, beside one periodic timer. The others get twice as many, because the new code may need more. */
  override readonly maxTimers = 5;
  readonly #deployment: Deployment;
  readonly #model: ModelDeployments;
  readonly #present: Operations;
  /** The trials of the new code's calls, after a deployment in the seed state. */
  readonly #presentTrials: Trials;
  readonly #ends: EndComparison;
  /** By the names of the calls, what the old or the new code does wrong by itself. */
  readonly #byItself = new Map<string, string>();
  readonly #maxWork: number;
  /** Whether the search has left out seed states or pairs of calls. */
  #hasSkipped = false;

  constructor(apps: NodeApps, present: Operations, effectsFail: boolean, deployment: Deployment, seconds: number) {
    const old = new Operations(deployment.earlierApps);
    const bench = new Workbench(apps, present.effects(effectsFail), (world) =>
      deployedIn(world, deployment, old, effectsFail),
    );
    super(bench, old, effectsFail);
    this.#deployment = deployment;
    this.#model = bench.model.deployments!;
    this.#present = present;
    this.#presentTrials = new Trials(bench, present);
    this.#ends = new EndComparison(bench, deployment);
    // With effects, there is a second search in which they fail.
    this.#maxWork = (workPerSecond * seconds) / (present.results.size > 0 ? 2 : 1);
  }

  override *steps(): Generator<Finding | undefined, undefined> {
    const { bench, trials } = this;
    yield this.#explore({ state: bench.first, setup: [], path: [], seen: [] }, []);
    const planned: { readonly seed: SeedState; readonly calls: readonly Trial[]; readonly rank: number }[] = [];
    const plan = (seed: SeedState, ...calls: Trial[]): void => {
      for (const each of calls) this.record(each);
      // The calls whose work is under way in a seed state overlap with those that are planned there.
      const earlier = seed.setup.slice(callsIn(this.#pathToRest(seed)));
      const isPossible = earlier.length === 0 || (calls.length === 1 && earlier.length <= setupClient);
      this.#hasSkipped ||= !isPossible && calls.length === 1;
      if (isPossible && this.countPair(`${classOfPair(calls)} ${earlier.map(({ method }) => method)}`) === 1)
        planned.push({ seed, calls, rank: this.#rankOf(calls, earlier.length) });
    };
    const seeds = this.#deployment.changed.size === 0 ? [] : new SeedStates(bench, this.operations, trials).all(false);
    for (const seed of seeds) {
      const all = this.#trialsIn(seed);
      for (const [at, one] of all.entries()) {
        plan(seed, one);
        for (const other of all.slice(at))
          if ((one.isLong || other.isLong) && this.mayRace(one, other)) plan(seed, one, other);
      }
      yield undefined;
      if (this.#isSpent(0)) break;
    }
    // The search for seed states has also made calls in states for which there was no time.
    for (const { seed, trial } of trials.kept) plan(seed, trial);
    // What a call's timers do may depend on the rest of the state, so each long call is also made in the last state at rest.
    const long = trials.kept.filter(({ seed, trial }) => trial.isLong && this.#model.isAtRest(seed.state));
    for (const { seed, trial } of new Map(long.map((each) => [each.trial.behaviour, each])).values())
      planned.push({ seed, calls: [trial], rank: 0 });
    this.seedCount = new Set(trials.kept.map(({ seed }) => seed)).size;
    for (const { seed, calls } of planned.filter(({ rank }) => rank === 0)) yield this.#explore(seed, calls);
    const { work } = bench.model;
    for (const { seed, calls } of planned.filter(({ rank }) => rank > 0).sort((a, b) => a.rank - b.rank))
      if (!this.#isSpent(work)) yield this.#explore(seed, calls);
    this.#model.noteRest();
  }

  /**
   * Each behaviour of a single call has rank 0, and is never skipped. Of the rest, those for an edited class come first,
   * then those for one service, and then those with fewer orders.
   */
  #rankOf(calls: readonly Trial[], earlierCalls: number): number {
    if (calls.length + earlierCalls === 1) return 0;
    const isEdited = ({ operation: { name } }: Trial): boolean => {
      const [old, present] = [this.operations, this.#present].map(({ all }) => all.find((each) => each.name === name));
      return String(old?.target.type) !== String(present?.target.type);
    };
    const demerits = [
      !calls.some(isEdited),
      calls[0]!.call.service !== calls.at(-1)!.call.service,
      calls.filter(({ isLong }) => isLong).length + earlierCalls > 1,
    ];
    return demerits.reduce((rank, each) => 2 * rank + Number(each), 1);
  }

  /** Whether the work for one part of the search is spent, which began at `start`. The caller then skips the rest of it. */
  #isSpent(start: number): boolean {
    const isSpent = this.bench.model.work - start > this.#maxWork;
    this.#hasSkipped ||= isSpent;
    return isSpent;
  }

  /** A call that both releases have counts as long if it is so in one of them. */
  #trialsIn(seed: SeedState): Trial[] {
    const trials = new Map(this.trials.all(seed).map((trial) => [callKey(trial.call), trial]));
    let { state } = seed;
    for (const _ of this.#deployment.changed)
      state = this.bench.starts(state).find(({ isRollback }) => !isRollback)?.to ?? state;
    // Without a rollback, only the old code's work is ever under way at a start, so its trials will do for the same message.
    const isKnown = (operation: ModelOperation): boolean =>
      !this.#deployment.rollback &&
      this.operations.all.some((old) => isDeepStrictEqual(typeOf(old), typeOf(operation)));
    for (const operation of this.#model.stage(state) === "new" ? this.#present.all : []) {
      if (isKnown(operation)) continue;
      const found = this.#presentTrials.of(operation, { ...seed, state });
      // A call that always throws may do so only because of what the old code has stored.
      const throwing =
        found.length > 0 ? [] : this.#presentTrials.candidates(operation, { ...seed, state }).slice(0, 1);
      const refused = {
        operation,
        behaviour: operation.name,
        isLong: false,
        isRefused: true,
        after: undefined,
        stuck: undefined,
      };
      for (const trial of [...found, ...throwing.map((call) => ({ ...refused, call }))]) {
        const old = trials.get(callKey(trial.call)) ?? trial;
        trials.set(callKey(trial.call), { ...old, isLong: old.isLong || trial.isLong });
      }
    }
    return [...trials.values()];
  }

  /** The path to the last state between two calls of the setup in which the nodes were at rest. */
  #pathToRest({ path }: SeedState): readonly Move[] {
    const isRest = ({ to }: Move, at: number): boolean =>
      (path[at + 1]?.kind ?? "call") === "call" && this.#model.isAtRest(to);
    return path.slice(0, path.findLastIndex(isRest) + 1);
  }

  #explore(seed: SeedState, trials: readonly Trial[]): Finding | undefined {
    const { bench } = this;
    const name =
      trials.map(({ operation }) => operation.name).join(" with ") || "the work that the nodes begin by themselves";
    // The deployment may also have come before the calls whose work is still under way, so these are made again.
    const path = this.#pathToRest(seed);
    const done = seed.setup.slice(0, callsIn(path));
    const [first, ...further] = seed.setup.slice(done.length);
    const calls = [...further, ...trials.map(({ call }) => call)];
    const withCalls = (state: Int32Array): Int32Array =>
      calls.reduce(
        (each, call, client) => bench.withCall(each, client, call),
        bench.withCall(state, setupClient, first),
      );
    const from = withCalls(path.at(-1)?.to ?? bench.first);

    const judge = (order: readonly string[]): BrokenRun | undefined => {
      const runs = this.#runsFrom(from, order);
      const alone =
        runs.broken.length === 0 ? [] : [from, withCalls(this.#inNewCode(done))].map((each) => this.#runsFrom(each));
      for (const run of runs.broken) {
        const [line] = run.what.split("\n", 1);
        const isAlike = ({ property, what }: BrokenRun): boolean =>
          property === run.property && (property !== noHandlerThrows || what.startsWith(line!));
        const code = ["old", "new"].find((_, at) => alone[at]!.broken.some(isAlike));
        if (code === undefined) return run;
        this.#byItself.set(name, `the ${code} code violates "${run.property}" by itself: ${line}`);
      }
      // A pair that is searched in part counts no worse than one that is skipped.
      if (runs.isCut && calls.length + Number(first !== undefined) > 1) this.#hasSkipped = true;
      else if (runs.isCut) this.cutPairs.add(name);
      // Without all undisturbed ends, a correct end could be taken for a violation.
      return runs.isCut ? undefined : this.#ends.unexplained(runs.disturbed, runs.undisturbed, calls);
    };
    this.scenarioCount++;
    const run = judge([]);
    if (run === undefined) return undefined;
    const { changed, order: given } = this.#deployment;
    const order = given.length > 0 ? undefined : ordersOf(changed).find((each) => judge(each) === undefined);
    const advice = order === undefined ? [] : [formatOrder(order, "avoids this for these calls")];
    const setup = first === undefined ? done : [...done, first];
    return { ...this.finding({ ...seed, setup, path }, calls, run, run.property, run.what), advice };
  }

  /** The state after these calls in nodes that are born with the new code. */
  #inNewCode(calls: readonly ClientCall[]): Int32Array {
    const { bench } = this;
    const births = bench.model.nodes.map(({ presentBirth, number }) => presentBirth ?? bench.model.births[number]![0]!);
    return calls.reduce((state, call) => {
      const { settled } = runsFrom(bench, bench.withCall(state, setupClient, call), "until answered");
      return settled.find((end) => bench.answer(end.state, setupClient) !== undefined)?.state ?? state;
    }, bench.model.stateAfter(births));
  }

  /** `order` has all deployed nodes, or none if any order will do. Without it, each node keeps the code that it has. */
  #runsFrom(from: Int32Array, order?: readonly string[]): DeployedRuns {
    const { bench } = this;
    const { model } = bench;
    const runs: DeployedRuns = { undisturbed: [], disturbed: [], broken: [], isCut: false };
    const keyOf = ({ path, met, effects }: DeployedRun): string =>
      `${periodicIn(path)} ${met} ${effects.map(({ key }) => key).sort()}`;
    const bounds = { visited: new Set<string>(), max: maxStatesPerScenario, keyOf };
    const disturbances: DeployedRun[] = [];
    let hasStoppedTimer = false;
    const next = (at: DeployedRun, isDisturbed: boolean): DeployedRun[] => {
      const { state, path } = at;
      const broke = (property: string, what: string | undefined): void => {
        if (what !== undefined) runs.broken.push({ ...at, property, what });
      };
      broke(noHandlerThrows, model.failureIn(state));
      if (model.failureIn(state) !== undefined) return [];
      const moves = bench.moves(state);
      const held = this.#model.heldIn(state);
      const isOver = this.#isIdle(state) && moves.every(({ isPeriodic }) => isPeriodic);
      if (isOver && (order === undefined || !this.#model.isDue(state))) {
        (isDisturbed ? runs.disturbed : runs.undisturbed).push(at);
        const waiting = [...bench.waitingClients(state).map(() => "a client"), ...held];
        if (waiting.length > 0)
          broke(everythingEnds, `these still wait: ${model.waiting(state) ?? waiting.join(", ")}`);
        broke(listsAreRight, model.lists.violation(state));
      }
      // A job that waits for a further call may end later, but one that only timers keep going does not.
      const isStuck = (): boolean =>
        isOver ? this.#model.isAtRest(state) || held.length > 0 : this.#isKeptGoingByTimers(state, moves);
      if (order !== undefined && runs.broken.length === 0 && isStuck())
        broke(startIsAccepted, refusedForEver(model, state));

      const starts = order === undefined ? [] : bench.starts(state).filter((start) => isInOrder(start, path, order));
      const factor = isDisturbed ? 1 : 2;
      const oneShot = path.filter(({ kind }) => kind === "timer").length - periodicIn(path);
      const isAllowed = ({ kind, isPeriodic }: Move): boolean =>
        kind !== "timer" || (isPeriodic ? periodicIn(path) < factor : oneShot < factor * this.maxTimers);
      hasStoppedTimer ||= isDisturbed && moves.some((move) => !move.isPeriodic && !isAllowed(move));
      const runsOn: DeployedRun[] = [];
      for (const move of [...moves.filter(isAllowed), ...starts]) {
        const met = isDisturbed ? [] : this.#metAfter(at, move, isOver);
        (met === "disturbed" ? disturbances : runsOn).push({
          ...afterMove(at, move),
          met: met === "disturbed" ? [] : met,
        });
      }
      return runsOn;
    };
    const isWhole =
      followRuns<DeployedRun>([{ state: from, path: [], effects: [], met: [] }], bounds, (at) => next(at, false)) &&
      followRuns(disturbances, bounds, (at) => next(at, true));
    // A run that needs more timers has no end.
    const hasEnds = runs.undisturbed.length > 0 && (runs.disturbed.length > 0 || !hasStoppedTimer);
    runs.isCut = !isWhole || !(hasEnds || runs.broken.length > 0);
    return runs;
  }

  /** Whether only calls of clients and periodic timers can happen. */
  #isIdle(state: Int32Array): boolean {
    const { bench } = this;
    const waitsForPeriodic = bench.model.nodes.some((node) => node.agenda(state[node.number]!).waitsForPeriodic);
    return !waitsForPeriodic && bench.moves(state).every(({ kind, isPeriodic }) => kind === "call" || isPeriodic);
  }

  /** What a move makes of a run that is not disturbed yet. */
  #metAfter({ state, path, met }: DeployedRun, move: Move, isOver: boolean): readonly string[] | "disturbed" {
    if (move.kind !== "start") {
      const usesMet =
        move.hasReachedOut ||
        move.kind === "deferred" ||
        met.includes(`${move.node}/${splitHandler(move.handler).service}`);
      return met.length > 0 && usesMet && !move.isPeriodic ? "disturbed" : met;
    }
    // Work that nothing ends, and that of the birth, is under way at every moment.
    if (isOver || this.#model.isAtRest(state) || path.every(({ kind }) => kind === "start")) return met;
    if (!this.#isIdle(state) || this.bench.waitingClients(state).length > 0) return "disturbed";
    const services = this.bench.nodeStates(state).flatMap((node) =>
      Array.from(waitingCalls(node.state), ({ promise }) => {
        const [outermost] = framesBelow(promise);
        const name = nameOfService(node.state, Object(outermost?.$this));
        return name && `${node.name}/${name}`;
      }),
    );
    return services.length > 0 && services.every((each) => each !== undefined) ? services.sort() : "disturbed";
  }

  /** Whether a start is refused in this state, and the work that is under way seems never to end. */
  #isKeptGoingByTimers(state: Int32Array, moves: readonly Move[]): boolean {
    const { model } = this.bench;
    return (
      moves.some(({ kind, isPeriodic }) => kind === "timer" && !isPeriodic) &&
      !moves.some(({ kind }) => kind === "call") &&
      this.#model.stalled(state) !== undefined &&
      lookAhead(model, state, (later) => model.isQuiet(later)) === "never"
    );
  }

  override failureOfSingleCall(): undefined {}

  override get hasCalled(): boolean {
    return this.#deployment.changed.size === 0 || this.calls().size > 0;
  }

  override leftOut(isComplete: boolean): LeftOut[] {
    const why = "there are too many; a larger --max-seconds may try more of them";
    const all = [
      ...super.leftOut(isComplete && this.#deployment.changed.size > 0 && !this.#hasSkipped),
      ...(this.#hasSkipped ? [{ what: "further states and pairs of calls", why }] : []),
      ...this.#present.leftOut,
      ...Array.from(this.#byItself, ([what, why]) => ({ what, why })),
    ];
    return [...new Map(all.map((each) => [each.what, each])).values()];
  }
}

const typeOf = ({ name, parameters }: ModelOperation): unknown[] => [name, ...parameters.map(({ shape }) => shape)];
const callsIn = (path: readonly Move[]): number => path.filter(({ kind }) => kind === "call").length;
const periodicIn = (path: readonly Move[]): number => path.filter(({ isPeriodic }) => isPeriodic).length;

function isInOrder({ node, isRollback }: Move, path: readonly Move[], order: readonly string[]): boolean {
  const starts = path.filter(({ kind }) => kind === "start");
  const rollbacks = starts.filter((start) => start.isRollback).length;
  if (order.length === 0) return true;
  return isRollback
    ? node === order[starts.length - 2 * rollbacks - 1]
    : rollbacks === 0 && node === order[starts.length];
}
