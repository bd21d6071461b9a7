/**
 * Judges the heap of a standby, which holds every object of the log until it sweeps (kernel-follower.ts). The node's owner
 * sees to it that the newest snapshot and the log after it fit, but a standby may hold much that is older.
 */
import { criticalShare, distanceShare, type EngineHeap, type HeapLimits, inMargin } from "./heap-pressure.ts";

/** A weak reference, and the entries in two lists. */
const sweepBytesPerObject = 56;

export class FollowerMemory {
  readonly #engine: EngineHeap;
  readonly #limits: HeapLimits;

  constructor(engine: EngineHeap, limits: HeapLimits) {
    this.#engine = engine;
    this.#limits = limits;
  }

  /** Garbage counts too. */
  get isHalfFull(): boolean {
    return this.#engine.usedBytes() > this.#limits.heapBytes / 2;
  }

  /** Garbage counts too. */
  get mayBeFull(): boolean {
    return this.#engine.usedBytes() >= inMargin(this.#limits, criticalShare);
  }

  /** Collects all garbage first. */
  isFull(): boolean {
    this.#engine.collectAll();
    return this.#engine.usedBytes() >= inMargin(this.#limits, criticalShare - distanceShare);
  }

  hasRoomToSweep(objectCount: number): boolean {
    return this.#engine.usedBytes() + objectCount * sweepBytesPerObject < inMargin(this.#limits, criticalShare);
  }
}
