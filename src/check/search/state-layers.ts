/**
 * The states of a breadth-first search: the layer that is being expanded, the next layer, and all states seen so far.
 * Only the two layers have whole states; the others are fingerprints. The caller decides when a layer is over and when
 * the search ends.
 *
 * If several cores search, each has the layers of its own part, and gives the states of other parts away.
 */
import type { Paths } from "../tables/found-paths.ts";
import { Frontier } from "../tables/frontier.ts";
import { fingerprint, Successors, type Model, type SearchRules } from "../tables/model.ts";
import type { Naming } from "../tables/naming.ts";
import { SleepSets } from "./sleep-sets.ts";
import type { StateGraph } from "../tables/state-graph.ts";
import { VisitedStates } from "../tables/visited-states.ts";

export interface StateViolation {
  readonly what: string;
  /** The number of the state among those visited. */
  readonly state: number;
  /** Given if a step from that state is wrong: its action. */
  readonly action?: number;
}

/** The parts of the other cores, which get the states that belong to them. */
export interface OtherParts {
  /** The number of this core's part. */
  readonly own: number;
  /** The number of the part to which the state that begins at `rows[from]` belongs. */
  partOf(rows: Int32Array, from: number): number;
  /**
   * Gives that state to its part. It was reached from this part's state `parent`. `word`: the sources that sleep in it
   * (sleep-sets.ts).
   */
  send(
    part: number,
    rows: Int32Array,
    from: number,
    low: number,
    high: number,
    parent: number,
    action: number,
    word: number,
  ): void;
}

export interface LayersOptions<W extends Paths> {
  readonly paths: W;
  /** Where every transition is recorded, for liveness properties. */
  readonly graph?: StateGraph | undefined;
  readonly others?: OtherParts;
  readonly naming?: Naming;
}

export class StateLayers<W extends Paths> {
  readonly visited: VisitedStates<W>;
  transitions = 0;
  /** Actions from the initial states to the layer being expanded. */
  depth = 0;
  violation: StateViolation | undefined;
  readonly #model: Model;
  readonly #rules: SearchRules;
  readonly #others: OtherParts | undefined;
  readonly #successors: Successors;
  readonly #graph: StateGraph | undefined;
  /**
   * Undefined if every transition must be recorded, if the model does not say which actions commute, or if there is a
   * constraint or a symmetry: then exploring only one order of two actions could miss states.
   */
  readonly #sleep: SleepSets | undefined;
  #layer: Frontier;
  #next: Frontier;
  /** The state that is being expanded, and the state that was found last. */
  readonly #state: Int32Array;
  readonly #found: Int32Array;

  constructor(model: Model, rules: SearchRules, { paths, graph, others, naming }: LayersOptions<W>) {
    this.#graph = graph;
    this.#others = others;
    this.#sleep =
      graph === undefined &&
      rules.isBounded !== true &&
      rules.stepsFrom === undefined &&
      model.symmetry === undefined &&
      model.processOf !== undefined
        ? new SleepSets((source) => model.processOf!(source), naming)
        : undefined;
    this.visited = new VisitedStates(
      paths,
      graph !== undefined ? "numbers" : this.#sleep !== undefined ? "words" : undefined,
    );
    this.#model = model;
    this.#rules = rules;
    this.#successors = new Successors(model.width);
    this.#layer = new Frontier(model.width);
    this.#next = new Frontier(model.width);
    this.#state = new Int32Array(model.width);
    this.#found = new Int32Array(model.width);
  }

  /** Adds the initial states that belong to this part. */
  begin(): void {
    this.#model.initial().forEach((state, index) => {
      const { low, high } = fingerprint(state);
      if (this.#others === undefined || this.#others.partOf(state, 0) === this.#others.own)
        this.#reach(state, 0, low, high, -1, index, 0, this.#layer);
    });
  }

  /**
   * The number of states in the current layer that are not expanded yet; `nextLength` is the same for the next layer.
   */
  get layerLength(): number {
    return this.#layer.length;
  }

  get nextLength(): number {
    return this.#next.length;
  }

  /** Goes on to the next layer. To be called when the current one is over. */
  nextLayer(): void {
    [this.#layer, this.#next] = [this.#next, this.#layer];
    this.depth++;
  }

  /** Expands the next state of the current layer. */
  expand(): void {
    const number = this.#layer.shift(this.#state);
    const { low, high } = this.#layer;
    const successors = this.#successors;
    const sleep = this.#sleep;
    const others = this.#others;
    if (sleep !== undefined) this.visited.word = sleep.expanding(this.visited.wordOf(low, high), number);
    successors.begin(this.#state, low, high, sleep?.isAwake);
    this.#model.expand(this.#state, successors);
    const { count, width, rows } = successors;
    this.transitions += count;
    if (this.#rules.stepsFrom !== undefined) this.#judgeSteps(number, this.#rules.stepsFrom(this.#state));
    for (let i = 0; i < count; i++) {
      sleep?.take(successors.sources[i]!);
      const [toLow, toHigh, action, word] = [
        successors.low[i]!,
        successors.high[i]!,
        successors.actions[i]!,
        sleep?.asleepAfter ?? 0,
      ];
      const part = others?.partOf(rows, i * width);
      if (others !== undefined && part !== others.own)
        others.send(part!, rows, i * width, toLow, toHigh, number, action, word);
      else this.#reach(rows, i * width, toLow, toHigh, number, action, word, this.#next);
    }
    const graph = this.#graph;
    if (graph === undefined) return;
    graph.begin(number);
    for (let i = 0; i < count; i++)
      graph.add(this.visited.numberOf(successors.low[i]!, successors.high[i]!), successors.sources[i]!);
  }

  #judgeSteps(state: number, judge: (to: Int32Array) => string | undefined): void {
    const { count, actions } = this.#successors;
    for (let i = 0; i < count && this.violation === undefined; i++) {
      const what = judge(this.#successors.row(i));
      if (what !== undefined) this.violation = { what, state, action: actions[i]! };
    }
  }

  /** Takes in a state of this part that another core has reached. */
  receive(state: Int32Array, low: number, high: number, parent: number, action: number, word: number): void {
    this.#reach(state, 0, low, high, parent, action, word, this.#next);
  }

  /** The state that begins at `rows[from]` was reached. Its properties are checked only the first time. */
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
    const { symmetry } = this.#model;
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
    const what = this.#rules.violation(state);
    if (what !== undefined) this.violation ??= { what, state: number };
    if (this.#rules.isExpanded(state)) into.push(rows, from, number, low, high);
  }

  /**
   * A known state was reached with fewer sources asleep than before. If it was already expanded, it is expanded again
   * for the actions that were passed over.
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
