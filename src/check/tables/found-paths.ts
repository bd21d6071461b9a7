/**
 * Records how a breadth-first search found each state: from which state (its parent), and by which of the parent's
 * actions. That is enough to walk to the state again, as TLC does.
 *
 * It takes 1.3 bytes a state. One byte is the action. Parents come in the order of their numbers, so only the gaps
 * between them are kept, in unary, as in level-order trees (Jacobson 1989).
 */
import { assert } from "../../base/assert.ts";

/** The arrays grow by chunks of this many elements, so that growing copies nothing. */
const pieceLength = 1 << 12;
/** The position of every so many states is indexed, so finding an entry scans at most this many others. */
const markInterval = 1 << 10;
/** Action numbers from this one on do not fit into a byte, and are kept in a separate map. */
const manyActions = 0xff;

export class FoundPaths {
  count = 0;
  /**
   * The gaps between parents in unary: each state has a zero for each step from the previous parent to its own, and
   * then a one.
   */
  readonly #bits: Uint32Array[] = [];
  #bitCount = 0;
  readonly #actions: Uint8Array[] = [];
  readonly #largeActions = new Map<number, number>();
  /** The position of the one bit of every `markInterval`th state. */
  readonly #marks: number[] = [];
  #lastParent = -1;

  get byteLength(): number {
    return this.#bits.length * pieceLength * Uint32Array.BYTES_PER_ELEMENT + this.#actions.length * pieceLength;
  }

  /**
   * Records that a new state was found from `parent` (-1 for an initial state) by `action`, and returns its number.
   * `parent` must not be smaller than in the call before.
   */
  note(parent: number, action: number): number {
    assert(parent >= this.#lastParent, "states are expanded in the order of their numbers");
    const number = this.count;
    this.count++;
    this.#bitCount += parent - this.#lastParent;
    this.#lastParent = parent;
    const bit = this.#bitCount;
    this.#bitCount++;
    const word = bit >>> 5;
    // A gap may be longer than a piece.
    while (this.#bits.length * pieceLength <= word) this.#bits.push(new Uint32Array(pieceLength));
    this.#bits[Math.floor(word / pieceLength)]![word % pieceLength]! |= 1 << (bit & 31);
    if (number % markInterval === 0) this.#marks.push(bit);
    const at = number % pieceLength;
    if (at === 0) this.#actions.push(new Uint8Array(pieceLength));
    this.#actions[Math.floor(number / pieceLength)]![at] = Math.min(action, manyActions);
    if (action >= manyActions) this.#largeActions.set(number, action);
    return number;
  }

  parentOf(number: number): number {
    let bit = this.#marks[Math.floor(number / markInterval)]!;
    for (let left = number % markInterval; left > 0; left--)
      do bit++;
      while (!this.#isOne(bit));
    // Before this bit there are `number` ones, and as many zeros as the parent's number plus 1.
    return bit - number - 1;
  }

  #isOne(bit: number): boolean {
    const word = bit >>> 5;
    return (this.#bits[Math.floor(word / pieceLength)]![word % pieceLength]! & (1 << (bit & 31))) !== 0;
  }

  actionOf(number: number): number {
    const action = this.#actions[Math.floor(number / pieceLength)]![number % pieceLength]!;
    return action < manyActions ? action : this.#largeActions.get(number)!;
  }
}
