/**
 * How the cores of a search give each other the states that belong to another core's part: in shared memory, with one
 * buffer for each direction between two cores. The sender fills a buffer in one half of a round and the receiver reads
 * it in the other (core-rounds.ts). States that do not fit wait for the next round. The order of the states is kept.
 */
import { hashLow } from "../tables/model.ts";
import { mostPacked, pack, unpack } from "../tables/packed-state.ts";
import type { OtherParts } from "../search/state-layers.ts";

/** Integers in a buffer. */
const bufferLength = 1 << 20;
/** Integers in front of each state: two of its fingerprint, parent, action, word. */
const headLength = 5;

/**
 * How many of the states that were sent last are remembered, so that they are not sent again: a search reaches most
 * states several times. A power of two.
 */
const remembered = 1 << 19;
/** Integers for each of them: two of its fingerprint, word. */
const rememberedLength = 3;

/** The memory that the threads share: a buffer by sender and receiver. */
export type ExchangeMemory = readonly (readonly SharedArrayBuffer[])[];

export interface Received {
  readonly low: number;
  readonly high: number;
  readonly parent: number;
  readonly action: number;
  readonly word: number;
}

export class PartExchange implements OtherParts {
  readonly own: number;
  readonly #parts: number;
  readonly #width: number;
  /** How many of a state's first integers decide which part it belongs to. */
  readonly #deciding: number;
  /** The most integers that a state takes in a buffer. */
  readonly #most: number;
  /** The buffer to each other part: the number of integers that follow, and then the states. */
  readonly #outgoing: readonly Int32Array[];
  readonly #incoming: readonly Int32Array[];
  /**
   * For each other part, the states that wait for its buffer, in pieces that fit into it. New ones go into the last
   * piece.
   */
  readonly #waiting: readonly { pieces: Int32Array[]; filled: number[] }[];
  readonly #spare: Int32Array[] = [];
  readonly #sent = new Int32Array(remembered * rememberedLength);

  constructor(
    memory: ExchangeMemory,
    part: number,
    { width, deciding }: { readonly width: number; readonly deciding: number },
  ) {
    this.own = part;
    this.#parts = memory.length;
    this.#width = width;
    this.#deciding = deciding;
    this.#most = headLength + mostPacked(width);
    this.#outgoing = memory[part]!.map((buffer) => new Int32Array(buffer));
    this.#incoming = memory.map((buffers) => new Int32Array(buffers[part]!));
    this.#waiting = memory.map(() => ({ pieces: [], filled: [] }));
  }

  static memory(parts: number): ExchangeMemory {
    return Array.from({ length: parts }, (_, from) =>
      Array.from(
        { length: parts },
        (_, to) => new SharedArrayBuffer(from === to ? 4 : bufferLength * Int32Array.BYTES_PER_ELEMENT),
      ),
    );
  }

  partOf(rows: Int32Array, from: number): number {
    let hash = 0;
    for (let i = 0; i < this.#deciding; i++) hash ^= hashLow(i, rows[from + i]!);
    return (hash >>> 0) % this.#parts;
  }

  send(
    part: number,
    rows: Int32Array,
    from: number,
    low: number,
    high: number,
    parent: number,
    action: number,
    word: number,
  ): void {
    if (!this.#isNews(low, high, word)) return;
    const { pieces, filled } = this.#waiting[part]!;
    if (pieces.length === 0 || filled.at(-1)! + this.#most > bufferLength - 1) {
      pieces.push(this.#spare.pop() ?? new Int32Array(bufferLength - 1));
      filled.push(0);
    }
    const piece = pieces.at(-1)!;
    const at = filled.at(-1)!;
    piece[at] = low;
    piece[at + 1] = high;
    piece[at + 2] = parent;
    piece[at + 3] = action;
    piece[at + 4] = word;
    filled[filled.length - 1] = pack(rows, from, this.#width, piece, at + headLength);
  }

  /**
   * Returns false if the state was sent before, and all sources that slept in it then (sleep-sets.ts) sleep in it now:
   * then the receiver would learn nothing.
   */
  #isNews(low: number, high: number, word: number): boolean {
    const sent = this.#sent;
    const at = (high & (remembered - 1)) * rememberedLength;
    if (sent[at] === low && sent[at + 1] === high && (sent[at + 2]! & ~word) === 0) return false;
    sent[at] = low;
    sent[at + 1] = high;
    sent[at + 2] = word;
    return true;
  }

  /** Fills the buffers. Returns whether there are states that still wait. */
  flush(): boolean {
    let waits = false;
    for (let to = 0; to < this.#parts; to++) {
      if (to === this.own) continue;
      const { pieces, filled } = this.#waiting[to]!;
      const piece = pieces.shift();
      const length = filled.shift() ?? 0;
      const buffer = this.#outgoing[to]!;
      buffer[0] = length;
      if (piece !== undefined) {
        buffer.set(piece.subarray(0, length), 1);
        this.#spare.push(piece);
      }
      waits ||= pieces.length > 0;
    }
    return waits;
  }

  /** Calls `take` for every state that came in, one sender after the other. `state` is the same array each time. */
  receive(take: (state: Int32Array, received: Received, from: number) => void): void {
    const state = new Int32Array(this.#width);
    for (let from = 0; from < this.#parts; from++) {
      if (from === this.own) continue;
      const buffer = this.#incoming[from]!;
      const end = buffer[0]! + 1;
      for (let at = 1; at < end; ) {
        const received = {
          low: buffer[at]!,
          high: buffer[at + 1]!,
          parent: buffer[at + 2]!,
          action: buffer[at + 3]!,
          word: buffer[at + 4]!,
        };
        at = unpack(buffer, at + headLength, state);
        take(state, received, from);
      }
    }
  }
}
