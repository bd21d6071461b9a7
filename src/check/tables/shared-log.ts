/**
 * A log in memory that threads share. Its entries are bytes, one entry behind the other. The thread that has the lock
 * can append, and every thread can read. Knows nothing about what the entries mean.
 */
import { MaceKenError } from "../../base/error.ts";

/** The log reserves this many addresses, but takes memory only as it is written to. */
const mostBytes = 2 ** 30;
const lengthBytes = 4;
/** Indexes into `state`. */
const place = { lock: 0, end: 1, count: 2 } as const;
/** How long a thread waits for the lock. If it is not released by then, the thread that has it has ended. */
const patienceMs = 30_000;

/** The memory that the threads share. */
export interface SharedLogMemory {
  readonly state: SharedArrayBuffer;
  readonly entries: SharedArrayBuffer;
}

export class SharedLog {
  readonly #state: Int32Array;
  readonly #entries: Uint8Array;
  readonly #lengths: DataView;

  constructor({ state, entries }: SharedLogMemory) {
    this.#state = new Int32Array(state);
    this.#entries = new Uint8Array(entries);
    this.#lengths = new DataView(entries);
  }

  static memory(): SharedLogMemory {
    return {
      state: new SharedArrayBuffer(place.count * Int32Array.BYTES_PER_ELEMENT),
      entries: new SharedArrayBuffer(mostBytes),
    };
  }

  get endBytes(): number {
    return Atomics.load(this.#state, place.end);
  }

  /**
   * Calls `work` while this thread has the lock. Must not be called inside `work`. Errors: MK_CORE_FAILED when
   * another core does not release the lock.
   */
  locked<T>(work: () => T): T {
    while (Atomics.compareExchange(this.#state, place.lock, 0, 1) !== 0) {
      if (Atomics.wait(this.#state, place.lock, 1, patienceMs) === "timed-out")
        throw new MaceKenError("MK_CORE_FAILED", "a core of the search does not answer");
    }
    try {
      return work();
    } finally {
      Atomics.store(this.#state, place.lock, 0);
      Atomics.notify(this.#state, place.lock, 1);
    }
  }

  /** Only inside `locked`. Errors: MK_CORE_FAILED when the log is full. */
  append(entry: Uint8Array): void {
    const end = this.endBytes;
    const next = end + lengthBytes + entry.length;
    if (next > mostBytes)
      throw new MaceKenError("MK_CORE_FAILED", "the nodes have more states than cores can share", {
        remedy: "Search on one core: --cores 1.",
      });
    this.#lengths.setUint32(end, entry.length, true);
    this.#entries.set(entry, end + lengthBytes);
    Atomics.store(this.#state, place.end, next);
  }

  /** A copy of the entry at `at`, and where the next one is. */
  read(at: number): { readonly entry: Uint8Array; readonly nextAt: number } {
    const from = at + lengthBytes;
    const nextAt = from + this.#lengths.getUint32(at, true);
    const entry = new Uint8Array(nextAt - from);
    entry.set(this.#entries.subarray(from, nextAt));
    return { entry, nextAt };
  }
}
