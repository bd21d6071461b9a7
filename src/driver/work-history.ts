/**
 * Tracks how much memory a kernel's turns add, so that the memory guard can leave room for more of the same. *Gaps* are
 * the bytes that new objects leave unused in V8's pages (fragmentation).
 */
import type { KernelView } from "../kernel/kernel-view.ts";

export class WorkHistory {
  /** The bytes that one of the node's own tables will need when it next grows. */
  growthBytes = 0;
  /** How many bytes of gaps in the engine's pages the work leaves for each byte that it uses. */
  gapRatio = 0;
  /** Gaps are averaged over about this many added bytes. */
  readonly #windowBytes: number;
  /** The kernel's counts at the last update. */
  #addedBytes = 0;
  #gapBytes = 0;
  /** The maximum that was added between two updates: since the last snapshot, and in the period before. */
  #largestBytes = 0;
  #earlierLargestBytes = 0;

  constructor(windowBytes: number) {
    this.#windowBytes = windowBytes;
  }

  /** The bytes that the largest recent turn has added. */
  get turnBytes(): number {
    return Math.max(this.#largestBytes, this.#earlierLargestBytes);
  }

  update({ memory, heap }: Pick<KernelView, "memory" | "heap">): void {
    const addedBytes = memory.addedBytes - this.#addedBytes;
    const gapBytes = heap.patchGapBytes - this.#gapBytes;
    this.#addedBytes = memory.addedBytes;
    this.#gapBytes = heap.patchGapBytes;
    this.growthBytes = heap.growthBytes;
    if (addedBytes === 0) return;
    this.#largestBytes = Math.max(this.#largestBytes, addedBytes);
    const weight = Math.min(1, addedBytes / this.#windowBytes);
    this.gapRatio += weight * (gapBytes / (addedBytes - gapBytes) - this.gapRatio);
  }

  /** Begins a new period. A large turn is forgotten after two periods. */
  nextPeriod(): void {
    this.#earlierLargestBytes = this.#largestBytes;
    this.#largestBytes = 0;
  }

  /** Forgets large turns at once. */
  forgetTurns(): void {
    this.#largestBytes = this.#earlierLargestBytes = 0;
  }
}
