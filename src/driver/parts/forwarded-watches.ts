/**
 * The live queries that two parts have forwarded to each other (forwarded-requests.ts), by the numbers of their
 * requests. The part that has run a query watches what it has read, and sends one frame when that changes.
 */
import type { LiveRead } from "../../turn/state/live-reads.ts";
import { forwardedKinds } from "./forwarded-frames.ts";

export class ForwardedWatches {
  /** The queries that this part has asked. */
  readonly #asked = new Map<number, LiveRead>();
  /** The queries that this part has run for the other, on the present connection. */
  readonly #served = new Map<number, LiveRead>();
  /** The served queries that have no answer yet. They may have changed already. */
  readonly #unanswered = new Map<number, LiveRead>();
  /** The served queries whose change the other part has not been told. */
  readonly #changed = new Set<number>();
  readonly #send: (kind: number, number: number) => void;

  /** `send` drops the frame if there is no connection. */
  constructor(send: (kind: number, number: number) => void) {
    this.#send = send;
  }

  // ---- this part asks

  ask(number: number, read: LiveRead): void {
    this.#asked.set(number, read);
    read.release = () => {
      if (this.#asked.delete(number)) this.#send(forwardedKinds.unwatch, number);
    };
  }

  /** Without a number, all queries are notified. */
  heardChange(number?: number): void {
    for (const each of number === undefined ? [...this.#asked.keys()] : [number]) {
      const read = this.#asked.get(each);
      this.#asked.delete(each);
      read?.notify();
    }
  }

  // ---- this part is asked

  serve(number: number, read: LiveRead): void {
    this.#served.set(number, read);
    this.#unanswered.set(number, read);
    read.onChange = () => {
      this.#served.delete(number);
      this.#changed.add(number);
    };
  }

  /** Call it when a request is answered. Returns the whole milliseconds of its turn, or 0 if it is no live query. */
  takeTurnMs(number: number): number {
    const read = this.#unanswered.get(number);
    this.#unanswered.delete(number);
    return Math.floor(read?.turnMs ?? 0);
  }

  heardUnwatch(number: number): void {
    this.#served.get(number)?.cancel();
    this.#served.delete(number);
  }

  sendChanges(): void {
    if (this.#changed.size === 0) return;
    for (const number of this.#changed) this.#send(forwardedKinds.changed, number);
    this.#changed.clear();
  }

  /** Call it when the connection ends or this part announces that it is ready. The other part then asks again. */
  stopServing(): void {
    for (const read of this.#served.values()) read.cancel();
    this.#served.clear();
    this.#unanswered.clear();
    this.#changed.clear();
  }
}
