/**
 * What a kernel knows about memory: how much memory a restart would need to load the records of its turns, and whether
 * work has to wait. The kernel measures nothing itself. It polls its gauge after a certain amount of work
 * (driver/memory-guard.ts).
 */
import { enoughMemory, type MemoryGauge, type MemoryVerdict } from "../contract/kernel-options.ts";
import type { Heap } from "../../heap/heap.ts";

/** A start keeps each message of the log in memory until a later record says that the peer has it. */
const messageBytes = 260;
/**
 * A turn may keep memory that its patch does not show, such as the long string from which it has cut a short one. So
 * checks come at least as often as if each turn added this much.
 */
const turnBytes = 128 * 1024;
const maxTurns = 1_000;

/** How much memory a start needs for a snapshot, and the values of `addedBytes` and `tableBytes` when the snapshot began. */
export interface SnapshotSize {
  readonly loadBytes: number;
  readonly addedBytes: number;
  readonly tableBytes: number;
}

export class MemoryUse {
  verdict: MemoryVerdict = enoughMemory;
  /** The last snapshot that this process has made durable. */
  snapshot: SnapshotSize | undefined;
  readonly #heap: Heap;
  readonly #counters: { readonly sent: number };
  readonly #gauge: MemoryGauge | undefined;
  /** The gauge is asked next after this many turns, or when `addedBytes` has this value. */
  #turnsLeft = 0;
  #nextCheckBytes = 0;

  constructor(heap: Heap, counters: { readonly sent: number }, gauge: MemoryGauge | undefined) {
    this.#heap = heap;
    this.#counters = counters;
    this.#gauge = gauge;
    heap.growth.memory = this;
  }

  /** How much memory a start needs for all records that this process has written. */
  get addedBytes(): number {
    return this.#heap.patchLoadBytes + this.#counters.sent * messageBytes;
  }

  /** How much more a start needs for the tables of the large collections that have grown in these records. */
  get tableBytes(): number {
    return this.#heap.growth.tableBytes;
  }

  isFree(bytes: number): boolean {
    return this.#gauge?.isFree?.(bytes) !== false;
  }

  makeRoom(bytes: number): void {
    this.#gauge?.makeRoom?.(bytes);
  }

  startHasRoomFor(bytes: number): boolean {
    this.#turnsLeft = 0;
    return this.#gauge?.startHasRoomFor?.(bytes) !== false;
  }

  /** Whether turns are about to pause for a snapshot, after which a large collection may grow. */
  get pausesForGrowth(): boolean {
    return this.#gauge?.pausesForGrowth === true;
  }

  /** Returns whether it is time to poll the gauge. Call it after each turn. During a pause, it is due after each. */
  isCheckDue(): boolean {
    this.#turnsLeft--;
    return this.#turnsLeft <= 0 || this.verdict.isPaused || this.addedBytes >= this.#nextCheckBytes;
  }

  /** Polls the gauge. Without a gauge, the verdict stays as it is. */
  check(): MemoryVerdict {
    const everyBytes = this.#gauge?.checkEveryBytes ?? Infinity;
    this.#turnsLeft = Math.min(Math.ceil(everyBytes / turnBytes), maxTurns) | 0;
    this.#nextCheckBytes = this.addedBytes + everyBytes;
    return this.#gauge?.check() ?? this.verdict;
  }
}
