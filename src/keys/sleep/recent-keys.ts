/** The keys in the heap that may sleep, in the order of their last use (LRU). The order is not stored, and a start begins with any. */
import type { KeyRecord } from "../../turn/state/service-table.ts";
import { UseOrder } from "../../turn/state/use-order.ts";

export class RecentKeys {
  size = 0;
  readonly #order = new UseOrder<KeyRecord>();
  /** The keys that were used or have left the heap since a sweep began; undefined between sweeps. */
  #usedInSweep: Set<string> | undefined;
  /** Whether a key was used since the last sweep began. */
  hasNewUse = false;
  /** How many keys have come in this process. */
  addedCount = 0;

  /** The `turnCount` at the last use of the key that has been idle longest. */
  get oldestUse(): number {
    return this.#order.oldest?.usedAt ?? Infinity;
  }

  countUsedSince(turnCount: number): number {
    return this.#order.newestFirst().findLastIndex(({ usedAt }) => usedAt >= turnCount) + 1;
  }

  has(key: KeyRecord): boolean {
    return key.orderedBy === this;
  }

  use(key: KeyRecord): void {
    if (!this.has(key)) {
      this.size++;
      this.addedCount++;
    }
    key.orderedBy = this;
    this.#order.use(key);
    this.#usedInSweep?.add(key.name);
    this.hasNewUse = true;
  }

  forget(key: KeyRecord): void {
    if (!this.has(key)) return;
    this.size--;
    key.orderedBy = undefined;
    key.unlink();
    this.#usedInSweep?.add(key.name);
  }

  /** Returns the names, the most recently used first. */
  beginSweep(): string[] {
    this.#usedInSweep = new Set();
    this.hasNewUse = false;
    return this.#order.newestFirst().map(({ name }) => name);
  }

  isUsedInSweep(name: string): boolean {
    return this.#usedInSweep?.has(name) === true;
  }

  endSweep(): void {
    this.#usedInSweep = undefined;
  }
}
