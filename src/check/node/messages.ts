/**
 * Interns messages and the queues between nodes as numbers (hash consing), so that equal ones have the same number. A
 * queue is stored as its first message and the number of the queue behind that; 0 is the empty queue. Ken's channels
 * are consumed in order (invariant K4), so a queue is a complete description of a channel.
 */
import { assert } from "../../base/assert.ts";
import { PairTable } from "../tables/pair-table.ts";
import { Interned } from "../tables/interned.ts";

/** Interns payloads, so that equal payloads have the same number. */
export class PayloadTable {
  readonly #payloads = new Interned<Uint8Array>();

  numberOf(payload: Uint8Array): number {
    return this.#payloads.numberOf(payload, bytesKey(payload));
  }

  payloadOf(number: number): Uint8Array {
    return this.#payloads.all[number]!;
  }
}

export class MessageTable extends PayloadTable {
  /** The first message of each queue. The next field has the rest of each queue. */
  readonly #heads: number[] = [-1];
  readonly #tails: number[] = [0];
  readonly #queues = new PairTable();
  readonly #appended = new PairTable();

  /** The oldest message of a queue that is not empty. */
  head(queue: number): number {
    return this.#heads[queue]!;
  }

  tail(queue: number): number {
    assert(queue !== 0, "the empty queue has no tail");
    return this.#tails[queue]!;
  }

  append(queue: number, message: number): number {
    let appended = this.#appended.get(queue, message);
    if (appended >= 0) return appended;
    appended =
      queue === 0 ? this.#queue(message, 0) : this.#queue(this.head(queue), this.append(this.tail(queue), message));
    this.#appended.set(queue, message, appended);
    return appended;
  }

  *inQueue(queue: number): Iterable<number> {
    for (; queue !== 0; queue = this.#tails[queue]!) yield this.#heads[queue]!;
  }

  #queue(head: number, tail: number): number {
    const known = this.#queues.get(head, tail);
    if (known >= 0) return known;
    const queue = this.#heads.length;
    this.#heads.push(head);
    this.#tails.push(tail);
    this.#queues.set(head, tail, queue);
    return queue;
  }
}

/** Converts bytes to a string with one character for each byte, so that they can be the key of a Map. */
export function bytesKey(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}
