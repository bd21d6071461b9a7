/**
 * Stage 2 of a generated model: the seed states in which calls will overlap. The inputs are the operations and the trials
 * of single calls. There are three sources of seed states:
 *
 * 1. A breadth-first search from the initial state. As in coverage-guided fuzzing, a state that a new behaviour has led to
 *    is preferred.
 * 2. A populated state, in which every operation has been called: accounts are open and have money in them.
 * 3. Boundary states, in which a call can succeed only once more: one seat is left.
 *
 * A *trial* is one call with what it does by itself in a state. Its *behaviour* is its equivalence class: the
 * operation, the kind of answer, the number of turns, and the fields that change (trials.ts).
 */
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { leavesOf } from "./facts.ts";
import type { ModelOperation, Operations } from "./operations.ts";
import { runsFrom } from "./runs.ts";
import { keyOfCall } from "./targets.ts";
import type { SeedState, Trial, Trials } from "./trials.ts";
import { answerRoot } from "./values.ts";
import { setupClient, type Workbench } from "./workbench.ts";

/** The limit for the breadth-first search. Boundary states come on top of it. */
const maxSeeds = 30;
/** Beyond this number of seed states, only those that a new behaviour has led to are taken. */
const maxOrdinarySeeds = 10;
/** How often a call is repeated in search of a boundary. */
const maxRepeats = 100;
/** How often a call is repeated if no number in the state or in the handler suggests a boundary further on. */
const maxBlindRepeats = 5;
/** How many arguments and answers of earlier calls remain as hints. */
const maxRemembered = 20;
/** A number from this size on is a timestamp, not an amount. */
const minTimestamp = 1e9;

export class SeedStates {
  readonly #bench: Workbench;
  readonly #operations: Operations;
  readonly #trials: Trials;

  constructor(bench: Workbench, operations: Operations, trials: Trials) {
    this.#bench = bench;
    this.#operations = operations;
    this.#trials = trials;
  }

  /** Yields the seed states, those with short setups first. Yields none if the nodes never come to rest after their birth. */
  *all(): Iterable<SeedState> {
    const [born] = runsFrom(this.#bench, this.#bench.first, "one at a time").settled;
    if (born === undefined) return;
    const initial: SeedState = { state: born.state, setup: [], path: born.path, seen: [] };
    const preferred = [initial];
    const ordinary: SeedState[] = [];
    const visited = new Set<string>();
    const behaviours = new Set<string>();
    const toRepeat = new Map<ModelOperation, { readonly seed: SeedState; readonly trial: Trial }>();

    while (visited.size < maxSeeds) {
      const mayBeOrdinary = preferred.length === 0 && visited.size < maxOrdinarySeeds;
      const seed = (mayBeOrdinary ? ordinary : preferred).shift();
      if (seed === undefined) break;
      if (visited.has(seed.state.join())) continue;
      visited.add(seed.state.join());
      yield seed;

      const changing = this.#trials.all(seed).filter(({ after }) => after !== undefined);
      for (const trial of this.#ranked(changing)) {
        const queue = behaviours.has(trial.behaviour) ? ordinary : preferred;
        queue.push(this.#seedAfter(seed, trial));
        behaviours.add(trial.behaviour);
      }
      // Only a call of several turns can check a limit in one turn and exceed it in another.
      for (const trial of changing)
        if (trial.isLong && !toRepeat.has(trial.operation)) toRepeat.set(trial.operation, { seed, trial });
      if (seed === initial) preferred.push(...this.#populate(initial));
    }

    for (const { seed, trial } of toRepeat.values()) {
      const boundary = this.#boundaryState(seed, trial);
      if (boundary === undefined || visited.has(boundary.state.join())) continue;
      visited.add(boundary.state.join());
      yield boundary;
    }
  }

  /** Operations that are meant for clients come first, because they lead to realistic states. Then fuller states come first. */
  #ranked(changing: readonly Trial[]): Trial[] {
    const rankOf = ({ operation }: Trial): number => (this.#operations.isInternal(operation) ? 1 : 0);
    return changing.toSorted((a, b) => rankOf(a) - rankOf(b) || this.#populationAfter(b) - this.#populationAfter(a));
  }

  /**
   * Greedily fills the state, and returns each step. Every operation gets two chances, because one may need what a later
   * one creates: an account is loaded only after it has been opened.
   */
  #populate(initial: SeedState): SeedState[] {
    const operations = this.#operations.all.filter((operation) => !this.#operations.isInternal(operation));
    const steps: SeedState[] = [];
    let seed = initial;
    for (const operation of [...operations, ...operations]) {
      const population = this.#population(seed.state);
      const [best] = this.#trials
        .of(operation, seed)
        .filter((trial) => trial.after !== undefined && this.#populationAfter(trial) > population)
        .sort((a, b) => this.#populationAfter(b) - this.#populationAfter(a));
      if (best === undefined) continue;
      seed = this.#seedAfter(seed, best);
      steps.push(seed);
    }
    return steps;
  }

  /**
   * Measures how full a state is. Most handlers refuse a call unless something exists and is sufficient, so a fuller state
   * lets more calls get as far as their first `await`. Each value counts 1. An amount adds its logarithm, so that a deposit
   * of 100 beats a deposit of 1, but one large number does not outweigh many records. The measure only orders the search.
   */
  #population(state: Int32Array): number {
    let population = 0;
    for (const value of [...this.#bench.facts(state).values()].flat()) {
      const isAmount = typeof value === "number" && value > 0 && value < minTimestamp;
      population = population + 1 + (isAmount ? Math.log10(1 + value) : 0);
    }
    return population;
  }

  #populationAfter({ after }: Trial): number {
    return this.#population(after!.state);
  }

  /** Repeats a call until it fails, and returns the state before its last success. Returns undefined if it never fails. */
  #boundaryState(start: SeedState, first: Trial): SeedState | undefined {
    const { operation, call } = first;
    const limits = [...this.#trials.amountsIn(start.state), ...operation.literals].map(Number);
    let previous = start;
    let current = this.#seedAfter(start, first);
    let needsFreshString = false;
    for (let repeat = 1; repeat <= maxRepeats; repeat++) {
      const count = repeat + 1;
      let trial = this.#trials.run(operation, needsFreshString ? withFreshString(call, count) : call, current);
      // A call that cannot be repeated even once may need a new name each time, as when members join a course.
      if (repeat === 1 && trial?.after === undefined) {
        needsFreshString = true;
        trial = this.#trials.run(operation, withFreshString(call, count), current);
      }
      if (trial?.after === undefined) return previous;
      const isLimitAhead = limits.some((limit) => limit >= count && limit <= maxRepeats);
      if (repeat >= maxBlindRepeats && !isLimitAhead) break;
      previous = current;
      current = this.#seedAfter(current, trial);
    }
    return undefined;
  }

  /** The seed state after a trial that has changed the state. */
  #seedAfter(from: SeedState, { operation, call, after }: Trial): SeedState {
    const { state, path } = after!;
    const answer = this.#bench.answer(state, setupClient)!;
    // A string with white space in it is prose, which no later call needs as an argument.
    const answered = leavesOf(answerRoot, answer.value).filter(({ value }) => !/\s/.test(String(value)));
    const key = keyOfCall(operation.target, call);
    const passed = call.args
      .flatMap((each, at) => leavesOf(operation.parameters[at]!.name, each))
      .filter(({ value }) => typeof value === "string");
    return {
      state: this.#bench.withCall(state, setupClient, undefined),
      setup: [...from.setup, call],
      path: [...from.path, ...path],
      seen: [...answered, ...(key === undefined ? [] : [key]), ...passed, ...from.seen.slice(0, maxRemembered)],
    };
  }
}

/** The call with a number appended to its last string argument. */
function withFreshString(call: ClientCall, number: number): ClientCall {
  const at = call.args.findLastIndex((each) => typeof each === "string");
  return at < 0 ? call : { ...call, args: call.args.with(at, `${call.args[at]}${number}`) };
}
