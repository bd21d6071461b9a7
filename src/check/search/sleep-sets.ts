/**
 * Sleep sets (Godefroid 1996, with state matching) save transitions. If the actions a and b commute, "a, then b" and
 * "b, then a" lead to the same state, and one order is enough. So once a was explored from a state, its source sleeps
 * in the state to which b leads: its actions are skipped, until something happens that does not commute with them.
 *
 * The search still finds every state, by a shortest path. A sleep set is one integer with a bit for each source, called
 * a word.
 *
 * The *source* of an action is the channel, timer or client that it comes from. Its *process* is the node that it acts
 * on, and actions of different processes commute (tables/model.ts).
 */
import { type Source, sourceBits } from "../tables/model.ts";

/**
 * Only this many sources can sleep, and further ones are always awake. The next bit of a word says that the state was
 * expanded.
 */
const maxSources = 30;
const expandedBit = 1 << 30;

export class SleepSets {
  /** For each state that is to be expanded again, the sources that were skipped the first time. */
  readonly again = new Map<number, number>();
  /** The sources that sleep in the successor for which `take` was called last. */
  asleepAfter = 0;
  /** The result of the last call of `meet`. */
  word = 0;
  readonly #bits = new Map<Source, number>();
  /** The bits of the sources of each process. */
  readonly #ofProcess = new Map<number, number>();
  readonly #processOf: (source: Source) => number;
  /** The sources that sleep in the state being expanded. */
  #asleep = 0;
  /** The only sources to explore, if the state is expanded again. */
  #only: number | undefined;
  #explored = 0;
  #last: Source = -1;

  constructor(processOf: (source: Source) => number) {
    this.#processOf = processOf;
  }

  /** Must be called with a state's word when its expansion begins. Returns the new word. */
  expanding(word: number, number: number): number {
    this.#asleep = word & ~expandedBit;
    this.#only = this.again.get(number);
    this.again.delete(number);
    this.#explored = 0;
    this.#last = -1;
    return word | expandedBit;
  }

  readonly isAwake = (source: Source): boolean => {
    const bit = this.#bitOf(source & sourceBits);
    return this.#only === undefined ? (this.#asleep & bit) === 0 : (this.#only & bit) !== 0;
  };

  /**
   * Must be called for each successor with the source of its action. The successors of one source must be consecutive.
   */
  take(flagged: Source): void {
    const source = flagged & sourceBits;
    if (source !== this.#last && this.#last >= 0) this.#explored |= this.#bitOf(this.#last);
    this.#last = source;
    const process = this.#processOf(source);
    this.asleepAfter = process < 0 ? 0 : (this.#asleep | this.#explored) & ~(this.#ofProcess.get(process) ?? 0);
  }

  /**
   * Whether a state with this word has sources asleep that are not in `asleep`, the set with which it was reached
   * again.
   */
  wakes(word: number, asleep: number): boolean {
    return (word & ~expandedBit & ~asleep) !== 0;
  }

  /**
   * Must be called when `wakes` is true. Leaves the state's new word in `word`. Returns the sources that were skipped
   * when the state was expanded, but have to be explored.
   */
  meet(word: number, asleep: number): number {
    const woken = word & ~expandedBit & ~asleep;
    this.word = word & ~woken;
    return (word & expandedBit) === 0 ? 0 : woken;
  }

  #bitOf(source: Source): number {
    return this.#bits.get(source) ?? this.#enter(source);
  }

  #enter(source: Source): number {
    const process = this.#processOf(source);
    // A source whose actions commute with nothing never sleeps.
    const bit = process < 0 || this.#bits.size >= maxSources ? 0 : 1 << this.#bits.size;
    this.#bits.set(source, bit);
    this.#ofProcess.set(process, (this.#ofProcess.get(process) ?? 0) | bit);
    return bit;
  }
}
