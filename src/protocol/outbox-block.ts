/**
 * Stores consecutive messages that wait outside memory as the bytes of one block. A block is written once, and read
 * from its front. Where blocks are kept is up to log/writing/outbox-blocks.ts, which also checks that they come back unchanged.
 */
import { assert } from "../base/assert.ts";
import { Reader } from "../codec/reader.ts";
import { Writer } from "../codec/writer.ts";

/** A block that is kept outside memory. Its messages are `first` to `last`. */
export interface StoredBlock {
  readonly block: number;
  readonly first: number;
  readonly last: number;
  /** Bytes of the payloads that were not acknowledged when the block was written. */
  readonly payloadBytes: number;
}

export function encodeBlock(first: number, payloads: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer(64 * 1024);
  writer.uint(first);
  writer.uint(payloads.length);
  for (const payload of payloads) writer.blob(payload);
  return writer.view();
}

/** A block that was read back from disk. Its messages are read fastest in order. */
export class LoadedBlock {
  readonly stored: StoredBlock;
  readonly #bytes: Uint8Array;
  #reader: Reader;
  /** The number of the message that `#reader` reads next. */
  #next: number;

  constructor(stored: StoredBlock, bytes: Uint8Array) {
    this.stored = stored;
    this.#bytes = bytes;
    this.#reader = this.#fromFront();
    this.#next = stored.first;
  }

  #fromFront(): Reader {
    const { first, last } = this.stored;
    const reader = new Reader(this.#bytes);
    const isOurs = reader.uint() === first && reader.uint() === last - first + 1;
    assert(isOurs, "a block holds the messages it was written for (K6)");
    return reader;
  }

  /** Returns the payload of a message, as a view of the block's bytes. */
  payloadOf(number: number): Uint8Array {
    assert(number >= this.stored.first && number <= this.stored.last, "the message is in this block");
    if (number < this.#next) {
      this.#reader = this.#fromFront();
      this.#next = this.stored.first;
    }
    while (this.#next < number) this.#step();
    return this.#step();
  }

  #step(): Uint8Array {
    this.#next++;
    return this.#reader.blob();
  }
}
