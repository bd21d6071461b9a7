/**
 * What a search explores: states, which are short vectors of integers, all of the same length, and the actions that
 * lead from one state to others. Models of apps (app-model.ts) and models written by hand look the same to a search.
 * The order in which states are explored, and how they are kept, is not decided here.
 */

/**
 * Where an action comes from, as a small number: the messages of one channel, the timers of one node, or the calls of
 * one client. A source that can always act is not skipped for ever (weak fairness).
 */
export type Source = number;

/** These flags occupy the bits above the number of a source. */
export const sourceFlag = {
  /** The action may happen but need not, such as a restart. */
  optional: 1 << 20,
  /** The action overtakes what has waited longest at its source, so it does not count for fairness. */
  passing: 1 << 21,
  /**
   * This flag occurs only in a graph and marks no action: the source has work, but must let another source go first.
   */
  blocked: 1 << 22,
} as const;
export const sourceBits = (1 << 20) - 1;

/** The source of faults. Fairness never requires them to happen. */
export const unfair: Source = sourceBits | sourceFlag.optional;

/** Chooses an integer from 0 up to, but not including, `options`. */
export type Choose = (options: number) => number;

export interface Model {
  /** The number of integers in a state. */
  readonly width: number;
  initial(): readonly Int32Array[];
  /** Adds every state that one action leads to, in an order that is always the same. */
  expand(state: Int32Array, successors: Successors): void;
  /**
   * The process that a source acts on, such as a node. Actions of two sources with different processes commute, and
   * neither can prevent the other. -1: actions of this source commute with no others. Models without this function do
   * not say which actions commute.
   */
  processOf?(source: Source): number;
  readonly symmetry?: ModelSymmetry | undefined;
}

/** A symmetry reduction, for models in which some different states count as one. */
export interface ModelSymmetry {
  readonly low: number;
  readonly high: number;
  /**
   * Computes the fingerprint that the state at `rows[from]` shares with its equivalents, and leaves it in `low` and
   * `high`.
   */
  fingerprint(rows: Int32Array, from: number): void;
  /** Must be called with a state before the fingerprints of its successors are requested. */
  expanding(state: Int32Array): void;
}

/** A state on a path, and the action that led to it. */
export interface StepTaken {
  readonly state: Int32Array;
  /** The number of the action among those of the state before. In the first step, the number of the initial state. */
  readonly action: number;
}

/** What a search checks in the states and steps of a model. */
export interface SearchRules {
  /**
   * Describes what is wrong in a state, or returns undefined. It is called once for each state, in the order of their
   * numbers.
   */
  violation(state: Int32Array, number?: number): string | undefined;
  /**
   * With a symmetry, this checks the states that are equivalent to this one (its *images*). It is called after
   * `violation` has accepted the state whose fingerprint was computed last.
   */
  judgeImages?(state: Int32Array, number: number): void;
  /** Returns false if nothing is to be explored from this state. */
  isExpanded(state: Int32Array): boolean;
  /**
   * This function exists if some property compares each state with its successors. It is called with a state that is
   * being expanded, and returns a function that describes what is wrong with a step from there. Both states are
   * overwritten afterwards.
   */
  readonly stepsFrom?: ((from: Int32Array) => (to: Int32Array) => string | undefined) | undefined;
  /** Whether a constraint keeps the search from expanding some states. */
  readonly isBounded?: boolean;
}

/**
 * A fingerprint has 64 bits, in two halves. It is the exclusive or of a hash of each (position, value), as in Zobrist
 * hashing, so that the cost of an update depends only on the size of the change.
 */
export function hashLow(position: number, value: number): number {
  let x = Math.imul(value ^ Math.imul(position + 1, 0x9e3779b1), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 15), 0x2c1b3c6d);
  x = Math.imul(x ^ (x >>> 12), 0x297a2d39);
  return x ^ (x >>> 15);
}

export function hashHigh(position: number, value: number): number {
  let x = Math.imul(value ^ Math.imul(position + 1, 0x27d4eb2f), 0xc2b2ae35);
  x = Math.imul(x ^ (x >>> 16), 0x21f0aaad);
  x = Math.imul(x ^ (x >>> 15), 0x735a2d97);
  return x ^ (x >>> 15);
}

/** The successors of one state, collected without an allocation for each. */
export class Successors {
  readonly width: number;
  count = 0;
  /** Each successor is a row of `width` integers. */
  rows: Int32Array;
  low: Int32Array;
  high: Int32Array;
  sources: Int32Array;
  /** For each successor, the number of its action among all actions of the state, including those that were skipped. */
  actions: Int32Array;
  /**
   * Pairs (successor, source) for fairness. The successor's action serves that source beside its own. A successor of -1
   * means that the source is blocked.
   */
  readonly fairness: number[] = [];
  /** The number of actions so far, including those that were skipped. */
  #actions = 0;
  #isAwake: ((source: Source) => boolean) | undefined;
  #state: Int32Array = new Int32Array(0);
  #low = 0;
  #high = 0;
  #row = 0;

  constructor(width: number) {
    this.width = width;
    const rows = 64;
    this.rows = new Int32Array(width * rows);
    this.low = new Int32Array(rows);
    this.high = new Int32Array(rows);
    this.sources = new Int32Array(rows);
    this.actions = new Int32Array(rows);
  }

  /** `isAwake` returns false for a source whose actions need not be added. */
  begin(state: Int32Array, low: number, high: number, isAwake?: (source: Source) => boolean): void {
    this.#actions = 0;
    if (this.fairness.length > 0) this.fairness.length = 0;
    this.#isAwake = isAwake;
    this.#state = state;
    this.#low = low;
    this.#high = high;
    this.count = 0;
  }

  /**
   * Returns false if this source's actions here, `actions` of them, can be skipped, because other paths lead to the
   * same states.
   */
  wants(source: Source, actions: number): boolean {
    if (this.#isAwake === undefined || this.#isAwake(source)) return true;
    this.#actions += actions;
    return false;
  }

  /** Adds a successor that equals the state until `set` changes it. */
  add(source: Source): void {
    const { width } = this;
    if (this.count === this.low.length) this.#grow();
    const index = this.count;
    this.count++;
    this.#row = index * width;
    const { rows } = this;
    for (let i = 0; i < width; i++) rows[this.#row + i] = this.#state[i]!;
    this.low[index] = this.#low;
    this.high[index] = this.#high;
    this.sources[index] = source;
    this.actions[index] = this.#actions;
    this.#actions++;
  }

  /** A copy of the successor with this index. */
  row(index: number): Int32Array {
    return this.rows.slice(index * this.width, (index + 1) * this.width);
  }

  /** The newest successor's value at a position. */
  at(position: number): number {
    return this.rows[this.#row + position]!;
  }

  set(position: number, value: number): void {
    const at = this.#row + position;
    const before = this.rows[at]!;
    if (before === value) return;
    this.rows[at] = value;
    const index = this.count - 1;
    this.low[index]! ^= hashLow(position, before) ^ hashLow(position, value);
    this.high[index]! ^= hashHigh(position, before) ^ hashHigh(position, value);
  }

  #grow(): void {
    const grow = (before: Int32Array): Int32Array => {
      const after = new Int32Array(before.length * 2);
      after.set(before);
      return after;
    };
    this.rows = grow(this.rows);
    this.low = grow(this.low);
    this.high = grow(this.high);
    this.sources = grow(this.sources);
    this.actions = grow(this.actions);
  }
}

export function fingerprint(state: Int32Array): { readonly low: number; readonly high: number } {
  let low = 0;
  let high = 0;
  for (let i = 0; i < state.length; i++) {
    low ^= hashLow(i, state[i]!);
    high ^= hashHigh(i, state[i]!);
  }
  return { low, high };
}
