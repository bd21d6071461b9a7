/**
 * Divides the budget for awake keys between the heap and the key cache (keys/sleep/key-cache.ts). The cache gets what the keys in the heap
 * leave. Only a sweep can measure or move those keys, so this also says when a full cache should cause one. Sizes are of memory.
 */
import type { TurnExecutor } from "../../executor/executor.ts";

/** The cache has this share of the budget even if the keys in the heap need all of it. */
const minCacheShare = 1 / 32;
/** Idle keys leave the heap if they take this share of the budget. Less is not worth a walk through the heap. */
const minIdleShare = 1 / 16;
/** The heap is measured again if this share of the budget may be garbage. */
const minGrownShare = 1 / 8;
/** That happens at this use of the budget, so before the cache has to evict. */
const nearlyFull = 15 / 16;
/** The cache may use this share of the budget in advance, while a sweep moves idle keys out of the heap. */
const maxAdvanceShare = 1 / 2;

type BudgetedKeys = Pick<NonNullable<TurnExecutor["keyIndexes"]>, "cache" | "recent">;

export class CacheBudget {
  readonly #keys: BudgetedKeys;
  readonly #budgetBytes: number;
  /** The keys in the heap, as the last sweep has left them. */
  #heapBytes: number;
  #stuckCount = 0;
  /** The cache's `evictedBytes` and `excessBytes` when the idle keys were last counted. */
  #countedAtBytes = 0;
  #countedAtExcess = 0;
  /** The memory of the idle keys that the running sweep moves. */
  #advanceBytes = 0;

  constructor(keys: BudgetedKeys, budgetBytes: number, heapBytes: number) {
    this.#keys = keys;
    this.#budgetBytes = budgetBytes;
    this.#heapBytes = heapBytes;
  }

  /** `stuckCount`: how many idle keys the sweep could not move. */
  noteMeasured(heapBytes: number, stuckCount: number): void {
    this.#heapBytes = heapBytes;
    this.#stuckCount = stuckCount;
  }

  /** Call it when a sweep has ended, also after a failure. */
  endAdvance(): void {
    this.#advanceBytes = 0;
  }

  /** `grownBytes`: how much the keys in the heap have grown since they were measured, at most. */
  resizeCache(grownBytes: number, isMemoryShort: boolean): void {
    // The growth is negative once the sweep has freed memory, which must not count twice.
    const changeBytes = Math.min(grownBytes, Math.max(0, grownBytes) - this.#advanceBytes);
    const roomBytes = this.#budgetBytes - Math.max(0, this.#heapBytes + changeBytes);
    this.#keys.cache.resize(isMemoryShort ? 0 : Math.max(roomBytes, this.#budgetBytes * minCacheShare));
  }

  /** Whether the cache is full, and a sweep may find room for it: the growth of the heap may be garbage, or its keys may be idle. */
  needsSweep(grownBytes: number): boolean {
    const { cache } = this.#keys;
    if (cache.size === 0) return false;
    const isFull = this.#heapBytes + grownBytes + cache.bytes > this.#budgetBytes * nearlyFull;
    if (isFull && grownBytes >= Math.max(this.#budgetBytes * minGrownShare, this.#heapBytes / 2)) return true;
    // Counting the keys must cost far less than the misses since the last count did.
    const hasManyMisses = cache.evictedBytes - this.#countedAtBytes > this.#heapBytes / 2;
    if (!hasManyMisses && cache.excessBytes - this.#countedAtExcess < this.#budgetBytes * minIdleShare) return false;
    this.#countedAtBytes = cache.evictedBytes;
    this.#countedAtExcess = cache.excessBytes;
    return this.#countActiveKeys() !== undefined;
  }

  /** Call it when a sweep begins to move keys. Returns how many it should keep at most, and gives the room of the others to the cache. */
  planSweep(): number | undefined {
    const activeCount = this.#countActiveKeys();
    if (activeCount !== undefined)
      this.#advanceBytes = Math.min(this.#idleBytes(activeCount), this.#budgetBytes * maxAdvanceShare);
    return activeCount;
  }

  /** How many keys of the heap the cache would not have evicted by now. Undefined if the others are too few to be moved. */
  #countActiveKeys(): number | undefined {
    const { cache, recent } = this.#keys;
    if (recent.oldestUse >= cache.evictedUpTo) return undefined;
    const activeCount = recent.countUsedSince(cache.evictedUpTo);
    return this.#idleBytes(activeCount) >= this.#budgetBytes * minIdleShare ? activeCount : undefined;
  }

  #idleBytes(activeCount: number): number {
    const { size } = this.#keys.recent;
    return (this.#heapBytes * (size - activeCount - this.#stuckCount)) / size;
  }
}
