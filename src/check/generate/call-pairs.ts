/**
 * Stage 3 of a generated model: pairs of calls. The inputs are the seed states and the trials of single calls in each. Two
 * clients make one call each, and every interleaving of the turns is explored. A pair is a violation if it makes a handler
 * throw, leaves a caller waiting for ever, or ends in a way that is not serializable (serializability.ts).
 *
 * A *seed state* is a state at rest from which calls begin (seed-states.ts). A *trial* is one call with what it does by
 * itself there, and its *behaviour* is its equivalence class (trials.ts). A call is *long* if it takes several turns or
 * sets a timer. All runs take place in one shared model, the workbench (workbench.ts).
 */
import { type ClientCall, everythingEnds, noHandlerThrows } from "../../sim/world/world-definition.ts";
import { leavesOf, promiseFact } from "./facts.ts";
import { type LeftOut, type ModelOperation, type Operations, refusedArguments } from "./operations.ts";
import { type Reached, type Runs, runsFrom } from "./runs.ts";
import type { Finding, Scenario } from "./scenario.ts";
import { SeedStates } from "./seed-states.ts";
import { asIfOneAtATime, formatClientCall, isRefusal, SerialOracle } from "./serializability.ts";
import { type SeedState, type Trial, Trials } from "./trials.ts";
import { answerRoot } from "./values.ts";
import { callKey, clientNames, firstClient, setupClient, type Workbench } from "./workbench.ts";
import { listsAreRight } from "../../sim/judges/list-rules.ts";
import { needsCreatedOwner, valuesOfKey } from "./targets.ts";

/** In how many seed states a pair with the same behaviours and the same serial outcomes is explored. */
const maxSeedsPerPair = 2;

/** One search through all seed states. Effects either always succeed in it, or may also fail. */
export class PairSearch {
  readonly bench: Workbench;
  /** The scenario that is the best example of the apps at work, for `--print-world`. */
  typical: Scenario | undefined;
  seedCount = 0;
  scenarioCount = 0;
  readonly #operations: Operations;
  readonly #effectsFail: boolean;
  readonly #trials: Trials;
  /** The calls that were made, by the name of the operation and by `callKey`. */
  readonly #calls = new Map<string, Map<string, ClientCall>>();
  /** How often each class of pairs has come up. */
  readonly #pairCounts = new Map<string, number>();
  /** The names of the pairs of which only some runs were explored. */
  readonly #cutPairs = new Set<string>();
  /** The operations that have succeeded at least once. */
  readonly #succeeded = new Set<ModelOperation>();
  #typicalScore = -1;

  constructor(bench: Workbench, operations: Operations, effectsFail: boolean) {
    this.bench = bench;
    this.#operations = operations;
    this.#effectsFail = effectsFail;
    this.#trials = new Trials(bench, operations);
  }

  /** Yields after each small piece of work, so that the caller can stop the search. */
  *steps(): Generator<Finding | undefined, undefined> {
    yield this.#failureAtBirth();
    for (const seed of new SeedStates(this.bench, this.#operations, this.#trials).all()) {
      this.seedCount++;
      const usable: Trial[] = [];
      for (const trial of this.#trials.all(seed)) {
        if (trial.stuck !== undefined && this.#waitsForEver(trial.stuck.state, seed))
          yield this.#judgeLoneWait(seed, trial);
        else usable.push(trial);
      }
      for (const { operation, call, isRefused } of usable) {
        this.#calls.getOrInsert(operation.name, new Map()).set(callKey(call), call);
        if (!isRefused) this.#succeeded.add(operation);
      }
      const hasTimers = this.bench.moves(seed.state).length > 0;
      for (const [at, one] of usable.entries()) {
        // A timer of the seed state can race with a single call.
        if (one.isLong && hasTimers) yield this.#explore(seed, [one]);
        for (const other of usable.slice(at)) if (this.#mayRace(one, other)) yield this.#explore(seed, [one, other]);
      }
      yield undefined;
    }
  }

  /** A call that makes a handler throw without any other call. */
  failureOfSingleCall(): Finding | undefined {
    if (this.#trials.throwing === undefined) return undefined;
    const { seed, call } = this.#trials.throwing;
    return this.#failureIn(this.#runsAlone(seed, call), seed, [call]);
  }

  /** A handler that throws in the work that the nodes begin by themselves. */
  #failureAtBirth(): Finding | undefined {
    if (this.#effectsFail) return undefined;
    const initial: SeedState = { state: this.bench.first, setup: [], path: [], seen: [] };
    return this.#failureIn(runsFrom(this.bench, initial.state, "overlapping"), initial, []);
  }

  #runsAlone(seed: SeedState, call: ClientCall): Runs {
    return runsFrom(this.bench, this.bench.withCall(seed.state, firstClient, call), "one at a time");
  }

  #mayRace(one: Trial, other: Trial): boolean {
    const isLong = one.isLong || other.isLong;
    // Two single turns start no effect, and cannot disturb each other unless one changes the state. The very first pair
    // is explored anyway, so that an app with nothing but such calls gets a verdict.
    const isHarmless = !isLong && (this.#effectsFail || (one.after === undefined && other.after === undefined));
    if (isHarmless && this.scenarioCount > 0) return false;
    // An internal message, such as `release`, is a step of a protocol between services. A client that sent it in the middle
    // of that protocol would break any program. So it is paired only within its own service, and only if a call is long.
    const hasInternal = this.#operations.isInternal(one.operation) || this.#operations.isInternal(other.operation);
    return !hasInternal || (isLong && one.operation.target === other.operation.target);
  }

  /** Explores all interleavings of the calls, unless enough pairs of the same class have been explored. */
  #explore(seed: SeedState, trials: readonly Trial[]): Finding | undefined {
    const { bench } = this;
    const pairClass = classOfPair(trials);
    // Most races need a call of several turns, and two calls that change something. Other pairs get only one seed state.
    const isPromising =
      trials.some(({ isLong }) => isLong) && trials.every(({ isLong, after }) => isLong || after !== undefined);
    if (!isPromising && this.#countPair(pairClass) > 1) return undefined;
    const calls = trials.map(({ call }) => call);
    const start = calls.reduce((state, call, client) => bench.withCall(state, client, call), seed.state);
    const serial = runsFrom(bench, start, "one at a time");
    const count = this.#countPair(`${pairClass}|${this.#classOfOutcomes(serial, calls)}`);
    if (count > maxSeedsPerPair) return undefined;

    this.scenarioCount++;
    const runs = runsFrom(bench, start, "overlapping");
    const finding =
      this.#failureIn(runs, seed, calls) ??
      this.#driftIn(runs, seed, calls) ??
      this.#deadlockIn(runs, serial, seed, calls);
    if (finding !== undefined) return finding;

    const areAllAnswered = ({ state }: Reached): boolean =>
      calls.every((_, client) => bench.answer(state, client) !== undefined);
    const hasEnded = runs.stuck.length > 0 || runs.settled.some(areAllAnswered);
    if (runs.isCut || serial.isCut || !hasEnded)
      this.#cutPairs.add(trials.map(({ operation }) => operation.name).join(" with "));
    // Without all serial outcomes, a correct outcome could be taken for a violation.
    if (serial.isCut) return undefined;
    for (const [client, { operation }] of trials.entries())
      if (runs.settled.some(({ state }) => bench.answer(state, client)?.ok)) this.#succeeded.add(operation);

    const oracle = new SerialOracle(bench, calls, serial.settled);
    for (const end of runs.settled) {
      const what = oracle.violationAt(end);
      if (what !== undefined) return this.#finding(seed, calls, end, asIfOneAtATime, what);
    }
    if (runs.stuck.length === 0) this.#considerAsTypical(seed, trials);
    return undefined;
  }

  /** Counts a pair of this class, and returns how many there have been. */
  #countPair(pairClass: string): number {
    const count = (this.#pairCounts.get(pairClass) ?? 0) + 1;
    this.#pairCounts.set(pairClass, count);
    return count;
  }

  /** Tells apart the seed states in which a pair has different serial outcomes, such as one with a single seat left. */
  #classOfOutcomes({ settled, failed, stuck }: Runs, calls: readonly ClientCall[]): string {
    const refusalsAt = ({ state }: Reached): string =>
      calls
        .map((_, client) => this.bench.answer(state, client))
        .map((answer) => (answer === undefined ? "" : isRefusal(answer)))
        .join();
    const refusals = [...new Set(settled.map(refusalsAt))].sort();
    const ends = new Set(settled.map(({ state }) => this.bench.facts(state)));
    return [refusals, ends.size, failed.length, stuck.length].join("|");
  }

  /**
   * Keeps the scenario as `typical` if it is the best example so far. The best has the most calls that change the
   * state, and among those the most calls of several turns.
   */
  #considerAsTypical(seed: SeedState, trials: readonly Trial[]): void {
    const changing = trials.filter(({ after }) => after !== undefined).length;
    const long = trials.filter(({ isLong }) => isLong).length;
    const score = changing * clientNames.length + long;
    if (score <= this.#typicalScore) return;
    this.#typicalScore = score;
    this.typical = { setup: seed.setup, calls: trials.map(({ call }) => call), effectsFail: this.#effectsFail };
  }

  #failureIn({ failed: [failed] }: Runs, seed: SeedState, calls: readonly ClientCall[]): Finding | undefined {
    if (failed === undefined) return undefined;
    return this.#finding(seed, calls, failed, noHandlerThrows, this.bench.model.failureIn(failed.state)!);
  }

  /** Finds a run that ends with stored rows of a list that differ from what the list's function returns. */
  #driftIn({ settled }: Runs, seed: SeedState, calls: readonly ClientCall[]): Finding | undefined {
    for (const end of settled) {
      const what = this.bench.model.lists.violation(end.state);
      if (what !== undefined) return this.#finding(seed, calls, end, listsAreRight, what);
    }
    return undefined;
  }

  #deadlockIn(runs: Runs, serial: Runs, seed: SeedState, calls: readonly ClientCall[]): Finding | undefined {
    const waitsSerially = serial.stuck.length > 0;
    for (const stuck of runs.stuck) {
      // Callers that also wait one at a time may rightly wait for a third call, as for the release of a lock. That call may
      // be one that cannot be generated.
      if (waitsSerially && (this.#operations.hasUnreachableMessage() || !this.#waitsForEver(stuck.state, seed)))
        continue;
      if (this.bench.model.absentPeers(stuck.state).length > 0) continue;
      const reason = waitsSerially
        ? "no further call that was tried ends the wait"
        : "nobody waits if the calls come one at a time";
      return this.#finding(seed, calls, stuck, everythingEnds, `${this.bench.formatWaiting(stuck.state)}\n${reason}`);
    }
    return undefined;
  }

  /** Whether a client still waits after further calls have released as many clients as they can. */
  #waitsForEver(state: Int32Array, seed: SeedState): boolean {
    const { bench } = this;
    const waiting = bench.waitingClients(state);
    if (waiting.length === 0) return false;
    const releaser = waiting.includes(setupClient) ? firstClient : setupClient;
    const answers = clientNames.flatMap((_, client) => leavesOf(answerRoot, bench.answer(state, client)?.value));
    for (const operation of this.#operations.all)
      for (const call of this.#trials.candidates(operation, { state, seen: [...answers, ...seed.seen] })) {
        const { settled, stuck } = runsFrom(bench, bench.withCall(state, releaser, call), "one at a time");
        const released = [...settled, ...stuck].find((end) => bench.waitingClients(end.state).length < waiting.length);
        if (released !== undefined) return this.#waitsForEver(released.state, seed);
      }
    return true;
  }

  /** Judges a call that waits by itself and that no other call releases. It is a violation only if no service could ever answer. */
  #judgeLoneWait(seed: SeedState, { operation, call, stuck }: Trial): Finding | undefined {
    const columns = [...this.bench.facts(stuck!.state).values()];
    const canAnswerLater = columns.some((values) => values.includes(promiseFact));
    if (canAnswerLater || this.#operations.all.some(({ defers }) => defers)) {
      this.#trials.markUnusable(operation, call, "waits, and no single further call ends that");
      return undefined;
    }
    const end = this.#runsAlone(seed, call).stuck[0]!;
    return this.#finding(seed, [call], end, everythingEnds, this.bench.formatWaiting(end.state));
  }

  #finding(
    seed: SeedState,
    calls: readonly ClientCall[],
    end: Pick<Reached, "path">,
    property: string,
    what: string,
  ): Finding {
    const scenario = { setup: seed.setup, calls, effectsFail: this.#effectsFail };
    return { property, what, scenario, path: [...seed.path, ...end.path] };
  }

  // ---- for the report

  get hasCutRuns(): boolean {
    return this.#cutPairs.size > 0;
  }

  /** The calls that were made, by the name of the operation. Calls that would be printed alike are listed once. */
  calls(): Map<string, ClientCall[]> {
    const listed = (calls: Iterable<ClientCall>): ClientCall[] => [
      ...new Map(Array.from(calls, (call) => [formatClientCall(call), call])).values(),
    ];
    return new Map(Array.from(this.#calls, ([name, calls]) => [name, listed(calls.values())]));
  }

  /** The messages, effects and pairs that were not checked. Only a complete search knows which operations never succeed. */
  leftOut(isComplete: boolean): LeftOut[] {
    const { unusable } = this.#trials;
    const neverSucceeded = this.#operations.all.filter(
      (operation) => isComplete && !this.#succeeded.has(operation) && !unusable.has(operation.name),
    );
    return [
      ...this.#operations.leftOut,
      ...Array.from(unusable, ([what, why]) => ({ what, why })),
      ...neverSucceeded.map((operation) => ({ what: operation.name, why: this.#whyNeverSucceeded(operation) })),
      ...Array.from(this.#cutPairs, (what) => ({
        what,
        why: "there are too many orders or timers; only some runs were followed",
      })),
    ];
  }

  #whyNeverSucceeded({ name, target }: ModelOperation): string {
    if (this.#calls.has(name)) return "every call that was tried was refused";
    if (this.seedCount === 0) return "the nodes never come to rest, so no call was made";
    const owner = target.kind?.owner;
    const hasCreatedOwner = [...this.#succeeded].some((operation) => operation.target.kind === owner);
    if (owner !== undefined && needsCreatedOwner(target.kind!) && !hasCreatedOwner)
      return `no call has created its owner, a key of ${owner.path}`;
    return "no values were found that its schemas accept";
  }

  /** The arguments and results of which some or all values could not be generated. */
  missingValues(): LeftOut[] {
    const neverCalled = this.#operations.all.filter(
      ({ name }) => !this.#calls.has(name) && !this.#trials.unusable.has(name),
    );
    return [...this.#operations.missingValues, ...neverCalled.flatMap(refusedArguments)];
  }
}

/** Pairs are equivalent if their calls behave alike and have equal values in the same positions. */
function classOfPair(trials: readonly Trial[]): string {
  const [one = [], other] = trials.map(({ operation, call }) =>
    leavesOf("", [...valuesOfKey(operation.target, call), call.args, call.user]).map(({ value }) => value),
  );
  const collisions = one.map((value) => other?.indexOf(value));
  return [...trials.map(({ behaviour }) => behaviour), collisions].join("|");
}
