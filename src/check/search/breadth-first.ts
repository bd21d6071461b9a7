/**
 * Breadth-first search: visits every reachable state once, the nearest first, so the first violation has a shortest
 * trace. Only the layer that is being expanded and the next one have whole states; the others are fingerprints. Runs in
 * slices, so that the caller can show progress and stop it.
 *
 * An action's *source* is the channel, timer or client that it comes from (tables/model.ts). A *word* is a state's
 * sleep set: a bit for each source whose actions can be skipped there (sleep-sets.ts).
 */
import { walkActions } from "./trace-walk.ts";
import { Frontier } from "../tables/frontier.ts";
import { fingerprint, Successors, type Model, type SearchRules } from "../tables/model.ts";
import { SleepSets } from "./sleep-sets.ts";
import type { StateGraph } from "../tables/state-graph.ts";
import { VisitedStates } from "../tables/visited-states.ts";

export interface StateViolation {
  readonly what: string;
  /** The number of the state among those visited. */
  readonly state: number;
  /** The action of the offending step, if the violation is a step from that state. */
  readonly action?: number;
}

export interface SearchBounds {
  readonly maxStates: number;
  readonly maxDepth: number;
}

export type SearchEnd = "complete" | "violated" | "states" | "depth";

export interface SearchFigures {
  /** The number of different states found. 0 for random walks, which do not count them. */
  readonly states: number;
  readonly transitions: number;
  readonly depth: number;
  readonly waiting: number;
  readonly bytesPerState: number;
}

export class BreadthFirst {
  readonly visited: VisitedStates;
  transitions = 0;
  /** The number of actions from the initial states to the layer that is being expanded. */
  depth = 0;
  violation: StateViolation | undefined;
  readonly #model: Model;
  readonly #rules: SearchRules;
  readonly #bounds: SearchBounds;
  readonly #successors: Successors;
  readonly #graph: StateGraph | undefined;
  /**
   * Sleep sets are not used if every transition must be recorded, if the model does not say which actions commute, or
   * if there is a constraint or a symmetry. Exploring only one order of two actions could then miss states.
   */
  readonly #sleep: SleepSets | undefined;
  #layer: Frontier;
  #next: Frontier;
  /** The state that is being expanded, and the state that was found last. */
  readonly #state: Int32Array;
  readonly #found: Int32Array;

  /** `graph` records every transition, if liveness properties need that. */
  constructor(model: Model, rules: SearchRules, bounds: Partial<SearchBounds> = {}, graph?: StateGraph) {
    this.#graph = graph;
    this.#bounds = { maxStates: Infinity, maxDepth: Infinity, ...bounds };
    this.#sleep =
      graph === undefined &&
      rules.isBounded !== true &&
      rules.stepsFrom === undefined &&
      model.symmetry === undefined &&
      model.processOf !== undefined
        ? new SleepSets((source) => model.processOf!(source))
        : undefined;
    this.visited = new VisitedStates(graph !== undefined ? "numbers" : this.#sleep !== undefined ? "words" : undefined);
    this.#model = model;
    this.#rules = rules;
    this.#successors = new Successors(model.width);
    this.#layer = new Frontier(model.width);
    this.#next = new Frontier(model.width);
    this.#state = new Int32Array(model.width);
    this.#found = new Int32Array(model.width);
    model.initial().forEach((state, index) => {
      const { low, high } = fingerprint(state);
      this.#reach(state, 0, low, high, -1, index, 0, this.#layer);
    });
  }

  /** The number of the state that was found last. */
  get last(): number {
    return this.visited.paths.count - 1;
  }

  /** The number of states that were found and not yet expanded. */
  get waiting(): number {
    return this.#layer.length + this.#next.length;
  }

  /** Expands at most this many states. Returns undefined while there are more to do. */
  run(states: number): SearchEnd | undefined {
    const { maxStates, maxDepth } = this.#bounds;
    for (let i = 0; i < states; i++) {
      if (this.violation !== undefined) return "violated";
      if (this.visited.count >= maxStates) return "states";
      if (this.#layer.length === 0) {
        if (this.#next.length === 0) return "complete";
        if (this.depth >= maxDepth) return "depth";
        const emptied = this.#layer;
        this.#layer = this.#next;
        this.#next = emptied;
        this.depth++;
        if (this.depth >= maxDepth) return "depth";
      }
      this.#expand();
    }
    return undefined;
  }

  /**
   * Returns the states on the path from an initial state to this one, each with the number of the action that leads to
   * it. `then` is one more action to take at the end. Only the actions are stored, so they are taken again.
   */
  trace(number: number, then?: number): { readonly state: Int32Array; readonly action: number }[] {
    const actions: number[] = then === undefined ? [] : [then];
    for (let at = number; at >= 0; at = this.visited.paths.parentOf(at)) actions.push(this.visited.paths.actionOf(at));
    actions.reverse();
    return walkActions(this.#model, actions);
  }

  /** Expands the next state of the current layer. */
  #expand(): void {
    const number = this.#layer.shift(this.#state);
    const { low, high } = this.#layer;
    const successors = this.#successors;
    const sleep = this.#sleep;
    if (sleep !== undefined) this.visited.word = sleep.expanding(this.visited.wordOf(low, high), number);
    if (this.#graph === undefined) this.#model.symmetry?.expanding(this.#state);
    successors.begin(this.#state, low, high, sleep?.isAwake);
    this.#model.expand(this.#state, successors);
    const { count, width, rows } = successors;
    this.transitions += count;
    if (this.#rules.stepsFrom !== undefined) this.#judgeSteps(number, this.#rules.stepsFrom(this.#state));
    for (let i = 0; i < count; i++) {
      sleep?.take(successors.sources[i]!);
      const { low: lows, high: highs, actions } = successors;
      this.#reach(rows, i * width, lows[i]!, highs[i]!, number, actions[i]!, sleep?.asleepAfter ?? 0, this.#next);
    }
    const graph = this.#graph;
    if (graph === undefined) return;
    graph.begin(number);
    for (let i = 0; i < count; i++)
      graph.add(this.visited.wordOf(successors.low[i]!, successors.high[i]!), successors.sources[i]!);
    const { fairness } = successors;
    for (let at = 0; at < fairness.length; at += 2) {
      const i = fairness[at]!;
      graph.add(i < 0 ? number : this.visited.wordOf(successors.low[i]!, successors.high[i]!), fairness[at + 1]!);
    }
  }

  #judgeSteps(state: number, judge: (to: Int32Array) => string | undefined): void {
    const { count, actions } = this.#successors;
    for (let i = 0; i < count && this.violation === undefined; i++) {
      const what = judge(this.#successors.row(i));
      if (what !== undefined) this.violation = { what, state, action: actions[i]! };
    }
  }

  /** Handles the arrival at the state that begins at `rows[from]`. Its properties are checked only the first time. */
  #reach(
    rows: Int32Array,
    from: number,
    low: number,
    high: number,
    parent: number,
    action: number,
    word: number,
    into: Frontier,
  ): void {
    const symmetry = this.#graph === undefined ? this.#model.symmetry : undefined;
    const sleep = this.#sleep;
    symmetry?.fingerprint(rows, from);
    const number = this.visited.add(symmetry?.low ?? low, symmetry?.high ?? high, parent, action, word);
    if (number < 0) {
      if (sleep !== undefined && sleep.wakes(this.visited.word, word))
        this.#wake(rows, from, low, high, parent, action, word);
      return;
    }
    const state = this.#found;
    for (let i = 0; i < state.length; i++) state[i] = rows[from + i]!;
    const what = this.#rules.violation(state, number);
    if (what !== undefined) this.violation ??= { what, state: number };
    else if (symmetry !== undefined) this.#rules.judgeImages?.(state, number);
    if (this.#rules.isExpanded(state)) into.push(rows, from, number, low, high);
  }

  /**
   * A known state was reached with fewer sources asleep than before. If it was already expanded, it is expanded again
   * for the actions that were skipped.
   */
  #wake(rows: Int32Array, from: number, low: number, high: number, parent: number, action: number, word: number): void {
    const sleep = this.#sleep!;
    const { visited } = this;
    const woken = sleep.meet(visited.word, word);
    visited.word = sleep.word;
    if (woken === 0) return;
    const number = visited.paths.note(parent, action);
    sleep.again.set(number, woken);
    this.#next.push(rows, from, number, low, high);
  }
}
