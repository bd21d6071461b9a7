/**
 * A queue of the states that wait to be expanded, with their numbers and fingerprints. The queue grows by whole pieces,
 * so that growing copies nothing. The states are packed: most of their integers are 0 (empty queues), so a bit for each integer
 * says whether it is not 0, and only those integers follow.
 */
import { assert } from "../../base/assert.ts";

const pieceLength = 1 << 16;
/** Each state is preceded by three integers: its number and the two halves of its fingerprint. */
const headLength = 3;
const bitWordsOf = (width: number): number => (width + 31) >>> 5;

export class Frontier {
  length = 0;
  /** Fingerprint of the state that was taken out last. */
  low = 0;
  high = 0;
  readonly #width: number;
  /** The maximum number of integers that one entry takes. */
  readonly #maxPackedLength: number;
  /** The last integers of a piece may be unused. */
  readonly #pieces: Int32Array[] = [];
  readonly #freeBuffers: Int32Array[] = [];
  /** For each piece but the last, the index at which its entries end. */
  readonly #filled: number[] = [];
  /** The index in the first piece at which the oldest entry begins. */
  #first = 0;
  /** The index in the last piece at which the newest entry ends. */
  #end = 0;

  /** `width` is the number of integers in a state. */
  constructor(width: number) {
    this.#width = width;
    this.#maxPackedLength = headLength + bitWordsOf(width) + width;
  }

  get #pieceLength(): number {
    return Math.max(pieceLength, this.#maxPackedLength);
  }

  /** Adds a copy of the state that begins at `rows[from]`. */
  push(rows: Int32Array, from: number, number: number, low: number, high: number): void {
    if (this.#pieces.length === 0 || this.#end + this.#maxPackedLength > this.#pieceLength) {
      if (this.#pieces.length > 0) this.#filled.push(this.#end);
      this.#pieces.push(this.#freeBuffers.pop() ?? new Int32Array(this.#pieceLength));
      this.#end = 0;
    }
    const piece = this.#pieces.at(-1)!;
    const at = this.#end;
    piece[at] = number;
    piece[at + 1] = low;
    piece[at + 2] = high;
    this.#end = pack(rows, from, this.#width, piece, at + headLength);
    this.length++;
  }

  /**
   * Removes the oldest state: copies it into `state` and its fingerprint into `low` and `high`, and returns its number.
   */
  shift(state: Int32Array): number {
    assert(this.length > 0, "there is an oldest");
    if (this.#first === this.#filled[0]) {
      this.#freeBuffers.push(this.#pieces.shift()!);
      this.#filled.shift();
      this.#first = 0;
    }
    const piece = this.#pieces[0]!;
    const at = this.#first;
    this.low = piece[at + 1]!;
    this.high = piece[at + 2]!;
    this.#first = unpack(piece, at + headLength, state);
    this.length--;
    if (this.length === 0 && this.#pieces.length === 1) {
      this.#first = 0;
      this.#end = 0;
    }
    return piece[at]!;
  }
}

/** Packs the state that begins at `rows[from]` into `packed`, from index `at` on. Returns the index behind it. */
function pack(rows: Int32Array, from: number, width: number, packed: Int32Array, at: number): number {
  const bitWords = bitWordsOf(width);
  let end = at + bitWords;
  for (let word = 0, position = 0; word < bitWords; word++) {
    let bits = 0;
    for (const last = Math.min(position + 32, width); position < last; position++) {
      const value = rows[from + position]!;
      if (value === 0) continue;
      bits |= 1 << (position & 31);
      packed[end++] = value;
    }
    packed[at + word] = bits;
  }
  return end;
}

/** Unpacks the state that begins at `packed[at]` into `state`. Returns the index behind it. */
function unpack(packed: Int32Array, at: number, state: Int32Array): number {
  const bitWords = bitWordsOf(state.length);
  let end = at + bitWords;
  state.fill(0);
  for (let word = 0; word < bitWords; word++) {
    for (let bits = packed[at + word]!; bits !== 0; bits &= bits - 1)
      state[word * 32 + 31 - Math.clz32(bits & -bits)] = packed[end++]!;
  }
  return end;
}
