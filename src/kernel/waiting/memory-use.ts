/**
 * What a kernel knows about memory: how much its turns have added to the log for a start to load, and whether work has to
 * wait. The kernel measures nothing itself. It asks its gauge after a certain amount of work (driver/memory-guard.ts).
 */
import { enoughMemory, type MemoryGauge, type MemoryVerdict } from "../contract/memory-gauge.ts";
import type { Heap } from "../../heap/heap.ts";

/** A start keeps each message of the log in memory until a later record says that the peer has it. */
const messageBytes = 260;
/**
 * A turn may keep memory that its patch does not show, such as the long string from which it has cut a short one. So
 * each turn brings the next check this much nearer.
 */
const turnBytes = 128 * 1024;

/** How much memory a start needs for a snapshot, and the value of `addedBytes` when the snapshot began. */
export interface SnapshotSize {
  readonly loadBytes: number;
  readonly addedBytes: number;
}

export class MemoryUse {
  verdict: MemoryVerdict = enoughMemory;
  /** The last snapshot that this process has made durable. */
  snapshot: SnapshotSize | undefined;
  readonly #heap: Heap;
  readonly #counters: { readonly turns: number; readonly sent: number };
  readonly #gauge: MemoryGauge | undefined;
  /** The amount of work at which the gauge is asked next. */
  #nextCheck = 0;

  constructor(heap: Heap, counters: { readonly turns: number; readonly sent: number }, gauge: MemoryGauge | undefined) {
    this.#heap = heap;
    this.#counters = counters;
    this.#gauge = gauge;
  }

  /** How much memory a start needs for all records that this process has written. */
  get addedBytes(): number {
    return this.#heap.patchLoadBytes + this.#counters.sent * messageBytes;
  }

  /** Returns the gauge's verdict if it is time to ask for one. While work is paused, it always is. */
  check(): MemoryVerdict | undefined {
    const gauge = this.#gauge;
    if (gauge === undefined) return undefined;
    const work = this.addedBytes + this.#counters.turns * turnBytes;
    if (work < this.#nextCheck && !this.verdict.isPaused) return undefined;
    this.#nextCheck = work + gauge.checkEveryBytes;
    return gauge.check();
  }
}
