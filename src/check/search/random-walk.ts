/**
 * Takes random walks through a model. A walk starts in an initial state and takes one of the possible actions at
 * random, until there is none or the walk is long enough. Only the current walk is kept. Walks can find violations, but
 * cannot show that there are none.
 */
import { Successors, type Choose, type Model, type SearchRules } from "../tables/model.ts";

/**
 * The option `walk` of `check`.
 * @group Supporting types
 */
export interface WalkOptions {
  /** The number of steps of all walks together. */
  readonly steps: number;
  /** The same seed gives the same walks. */
  readonly seed: number;
  /** The maximum number of steps in one walk. Default 1,000. */
  readonly maxSteps?: number | undefined;
  /** Whether the trace of a violation is made shorter. Default true. */
  readonly shrink?: boolean | undefined;
}

/** A follower is notified when each walk begins and ends. */
export interface WalkFollower {
  begun(): void;
  /**
   * `isEnd` means that the walk is over because nothing more can happen, and not because it is long enough. Returns
   * true if the walk violates a property, in which case the walk is kept.
   */
  ended(isEnd: boolean): boolean;
}

export class RandomWalk {
  steps = 0;
  walks = 0;
  /** The number of steps in the longest walk. */
  maxSteps = 0;
  /** What is wrong in the last state of the current walk, which ends there. */
  violation: string | undefined;
  readonly #model: Model;
  readonly #rules: SearchRules;
  readonly #maxSteps: number;
  readonly #choose: Choose;
  readonly #follower: WalkFollower | undefined;
  /** Whether the follower has found that the current walk violates a property. */
  #isKept = false;
  readonly #successors: Successors;
  /** The choices made in the current walk, with which it can be repeated. */
  #choices: number[] = [];
  readonly #state: Int32Array;
  #taken = 0;
  #isOver = true;

  constructor(
    model: Model,
    rules: SearchRules,
    options: { readonly maxSteps: number; readonly choose: Choose; readonly follower?: WalkFollower },
  ) {
    this.#model = model;
    this.#rules = rules;
    this.#maxSteps = options.maxSteps;
    this.#follower = options.follower;
    this.#choose = (count) => {
      const chosen = options.choose(count);
      this.#choices.push(chosen);
      return chosen;
    };
    this.#successors = new Successors(model.width);
    this.#state = new Int32Array(model.width);
  }

  /**
   * Takes at most this many steps. Returns true as soon as a step leads to a violation or the follower keeps a walk.
   */
  run(steps: number): boolean {
    for (let i = 0; i < steps && this.violation === undefined && !this.#isKept; i++) {
      if (this.#isOver) this.#begin();
      else this.#step();
    }
    return this.violation !== undefined || this.#isKept;
  }

  #begin(): void {
    this.#isOver = false;
    this.walks++;
    this.#choices = [];
    this.#taken = 0;
    this.#follower?.begun();
    const initial = this.#model.initial();
    this.#state.set(initial[this.#choose(initial.length)]!);
    this.#checkProperties();
  }

  #step(): void {
    const isLong = this.#taken >= this.#maxSteps;
    this.#taken++;
    const judge = this.#rules.stepsFrom?.(this.#state);
    if (isLong || !takeByChance(this.#model, this.#state, this.#successors, this.#choose)) {
      this.#isOver = true;
      this.#isKept = this.#follower?.ended(!isLong) === true;
      return;
    }
    this.steps++;
    this.maxSteps = Math.max(this.maxSteps, this.#taken);
    this.violation = judge?.(this.#state);
    this.#checkProperties();
  }

  #checkProperties(): void {
    this.violation ??= this.#rules.violation(this.#state);
    if (!this.#rules.isExpanded(this.#state)) this.#isOver = true;
  }

  /** The last state of the current walk. */
  get last(): Int32Array {
    return this.#state;
  }

  /** The states of the current walk. */
  states(): Int32Array[] {
    let at = 0;
    const again: Choose = () => this.#choices[at++]!;
    const initial = this.#model.initial();
    const states = [initial[again(initial.length)]!.slice()];
    while (at < this.#choices.length) {
      const state = states.at(-1)!.slice();
      takeByChance(this.#model, state, this.#successors, again);
      states.push(state);
    }
    return states;
  }
}

/** Changes `state` to one of its successors. Returns false if it has none. */
export function takeByChance(model: Model, state: Int32Array, successors: Successors, choose: Choose): boolean {
  successors.begin(state, 0, 0);
  let row = 0;
  if (model.expandOne === undefined) {
    model.expand(state, successors);
    if (successors.count > 0) row = choose(successors.count);
  } else model.expandOne(state, successors, choose);
  if (successors.count === 0) return false;
  const { rows, width } = successors;
  for (let i = 0, at = row * width; i < width; i++, at++) state[i] = rows[at]!;
  return true;
}
