/**
 * Judges whether the next start would fit into this heap. A start needs memory for the program, for the last snapshot, and
 * for everything that turns have made since, even if they have dropped it again (heap/images/load-size.ts). A new snapshot
 * takes the last of these away. memory-guard.ts acts on the result.
 *
 * With a *budget* (`--awake-memory`), snapshots also keep a start near that size, however large the heap is.
 *
 * Limits are given as shares of the *margin*: the memory between the size at which requests are refused and the end of the heap.
 */
import type { KernelView } from "../kernel/kernel-view.ts";
import {
  criticalShare,
  distanceShare,
  growthShare,
  type HeapLimits,
  inMargin,
  type Pressure,
} from "./heap-pressure.ts";

/** The size is an estimate, so it must be a little above the limit for the running heap before requests are refused. */
const fullShare = 0.2;

type LoggedSizes = Pick<KernelView["memory"], "snapshot" | "addedBytes" | "tableBytes">;

export class StartSize {
  /** The memory that the process needs without the node's state. */
  programBytes: number;
  /** The memory that the process needed to load the log. It is undefined for a new node. */
  #loadedBytes: number | undefined;
  /** Whether this start has loaded more than the budget, and no snapshot has followed the first sweep yet. */
  isOverBudget = false;
  /** The kernel's `addedBytes` at the end of that sweep. */
  #sweptAtBytes: number | undefined;
  readonly #budgetBytes: number;
  readonly #use: () => LoggedSizes;
  readonly #limits: HeapLimits;
  readonly #maxBytes: number;

  constructor(use: () => LoggedSizes, limits: HeapLimits, programBytes: number, budgetBytes = Infinity) {
    this.#budgetBytes = budgetBytes;
    this.#use = use;
    this.#limits = limits;
    this.programBytes = programBytes;
    this.#maxBytes = inMargin(limits, criticalShare + distanceShare);
  }

  loaded(usedBytes: number, transientBytes: number): void {
    this.#loadedBytes = usedBytes + transientBytes;
    this.isOverBudget = usedBytes - this.programBytes > this.#budgetBytes;
  }

  /** Call it while `isOverBudget`, from the end of the first sweep on. Only a later snapshot leaves out the keys that it moved. */
  swept(): void {
    this.#sweptAtBytes ??= this.#use().addedBytes;
    this.isOverBudget = (this.#use().snapshot?.addedBytes ?? -1) < this.#sweptAtBytes;
  }

  /**
   * The memory that a start needs up to the last snapshot of this process. Before the first snapshot, it is what this
   * start needed.
   */
  get baseBytes(): number {
    const { snapshot } = this.#use();
    return snapshot === undefined ? (this.#loadedBytes ?? this.programBytes) : this.programBytes + snapshot.loadBytes;
  }

  /** The memory that a start needs for the records after the last snapshot. */
  get laterBytes(): number {
    return this.#laterObjectBytes + this.#use().tableBytes - (this.#use().snapshot?.tableBytes ?? 0);
  }

  get #laterObjectBytes(): number {
    return this.#use().addedBytes - (this.#use().snapshot?.addedBytes ?? 0);
  }

  /** How near the state itself is to what a start can load. A snapshot does not change that. */
  get level(): Pressure {
    if (this.#use().snapshot === undefined) return "none";
    const { baseBytes } = this;
    if (baseBytes >= inMargin(this.#limits, criticalShare)) return "critical";
    return baseBytes >= inMargin(this.#limits, fullShare) ? "full" : "none";
  }

  /**
   * A snapshot begins when half of the room is used, so that turns can go on while it is written. A state that exceeds the
   * budget waits for a log of its own size, which keeps the cost of snapshots in proportion.
   */
  get isSnapshotDue(): boolean {
    const { laterBytes, baseBytes } = this;
    if (this.isOverBudget && this.#sweptAtBytes !== undefined) return true;
    if (laterBytes >= Math.max(this.#budgetBytes, baseBytes - this.programBytes)) return true;
    return laterBytes > 0 && 2 * laterBytes >= this.#maxBytes - baseBytes;
  }

  /**
   * Whether a table of this size may be made without a snapshot before it. Soon after a snapshot it always may, because
   * a start then holds little more than the running process, which has found room for the table.
   */
  hasRoomFor(bytes: number): boolean {
    if (this.#use().snapshot !== undefined && this.#laterObjectBytes <= this.#limits.heapBytes / 64) return true;
    return this.baseBytes + this.laterBytes + bytes <= inMargin(this.#limits, growthShare);
  }

  /** Whether a turn that adds `turnBytes` has to wait for a snapshot. It never does if a snapshot would change nothing. */
  mustWait(turnBytes: number): boolean {
    const { baseBytes, laterBytes } = this;
    if (laterBytes === 0 && this.#use().snapshot !== undefined) return false;
    return baseBytes + laterBytes + turnBytes >= this.#maxBytes;
  }
}
