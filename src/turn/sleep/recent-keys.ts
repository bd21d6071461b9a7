/** The awake keys that may sleep, in the order of their last use (LRU). The order is not stored, and a start begins with any. */
export class RecentKeys {
  /** The least recently used first. */
  readonly #names = new Set<string>();
  /** The keys that were used since a sweep began; undefined between sweeps. */
  #usedInSweep: Set<string> | undefined;
  /** Whether a key was used since the last sweep began. */
  hasNewUse = false;

  get size(): number {
    return this.#names.size;
  }

  use(name: string): void {
    this.#names.delete(name);
    this.#names.add(name);
    this.#usedInSweep?.add(name);
    this.hasNewUse = true;
  }

  forget(name: string): void {
    this.#names.delete(name);
  }

  /** Returns the names, the most recently used first. */
  beginSweep(): string[] {
    this.#usedInSweep = new Set();
    this.hasNewUse = false;
    return [...this.#names].reverse();
  }

  isUsedInSweep(name: string): boolean {
    return this.#usedInSweep!.has(name);
  }

  endSweep(): void {
    this.#usedInSweep = undefined;
  }
}
