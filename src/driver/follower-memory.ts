/**
 * Judges the heap of a standby, which holds every object of the log until it prunes, that is, drops the unreachable
 * ones (kernel-follower.ts). The process that writes the log ensures that the newest snapshot and the log after it fit
 * into memory, but a standby may also hold many older objects.
 */
import { criticalShare, distanceShare, type EngineHeap, type HeapLimits, inMargin } from "./heap-pressure.ts";

/** A pruning needs a weak reference and two list entries for each object. */
const pruneBytesPerObject = 56;

export class FollowerMemory {
  readonly #engine: EngineHeap;
  readonly #limits: HeapLimits;
  /** The memory in use after the last pruning. */
  #prunedBytes = 0;
  #hasCollected = false;

  constructor(engine: EngineHeap, limits: HeapLimits) {
    this.#engine = engine;
    this.#limits = limits;
  }

  /** Whether half of the heap is in use. The first such answer follows a collection, so that the garbage of loading does not decide. */
  get isHalfFull(): boolean {
    const halfBytes = this.#limits.heapBytes / 2;
    if (!this.#hasCollected && this.#engine.usedBytes() > halfBytes) {
      this.#hasCollected = true;
      this.#engine.collectAll();
    }
    return this.#engine.usedBytes() > halfBytes;
  }

  /** Whether half of the memory that was free after the last pruning is used again, garbage included. */
  get isCrowded(): boolean {
    return 2 * this.#engine.usedBytes() > this.#prunedBytes + inMargin(this.#limits, criticalShare);
  }

  /** Call it right after the collection of a pruning. */
  pruned(): void {
    this.#prunedBytes = this.#engine.usedBytes();
  }

  /** Whether the heap has reached its critical limit, garbage included. */
  get mayBeFull(): boolean {
    return this.#engine.usedBytes() >= inMargin(this.#limits, criticalShare);
  }

  /** Runs a full garbage collection first, so only live objects count. */
  isFull(): boolean {
    this.#engine.collectAll();
    return this.#engine.usedBytes() >= inMargin(this.#limits, criticalShare - distanceShare);
  }

  hasRoomToPrune(objectCount: number): boolean {
    return this.#engine.usedBytes() + objectCount * pruneBytesPerObject < inMargin(this.#limits, criticalShare);
  }
}
