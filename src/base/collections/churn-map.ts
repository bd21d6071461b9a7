/**
 * A map for keys that are deleted and set again all the time, such as a busy owner in an index of waiting work. V8 leaves a deleted entry in
 * its bucket until the table is full, so in a large Map each such `set` walks past all earlier ones. Among 300,000 keys, the
 * 20,000th round took 65 µs with a Map, and 1 µs here.
 *
 * This map leaves a deleted key in its place, without a value, and removes it only when many others have followed. It has no order.
 */

/** A small map defers fewer, so that an empty one holds nothing. */
const maxDeferredDeletions = 1_024;
/** In a map of this size the walk is short, so nothing is deferred. */
const maxSmallSize = 32;

export class ChurnMap<K, V> {
  readonly #entries = new Map<K, V | undefined>();
  #deferred: K[] = [];

  /** The entries, and the deleted keys that still have their places. */
  get slotCount(): number {
    return this.#entries.size;
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  has(key: K): boolean {
    return this.#entries.get(key) !== undefined;
  }

  set(key: K, value: V): void {
    this.#entries.set(key, value);
  }

  delete(key: K): void {
    if (this.#entries.size <= maxSmallSize && this.#deferred.length === 0) {
      this.#entries.delete(key);
      return;
    }
    this.#entries.set(key, undefined);
    this.#deferred.push(key);
    if (this.#deferred.length >= Math.min(maxDeferredDeletions, this.#entries.size / 8)) this.#removeVacant();
  }

  /** Passes each entry to `take`, and leaves the map empty. */
  drain(take: (key: K, value: V) => void): void {
    for (const [key, value] of this.#entries) if (value !== undefined) take(key, value);
    this.#entries.clear();
    this.#deferred = [];
  }

  #removeVacant(): void {
    for (const key of this.#deferred) if (!this.has(key)) this.#entries.delete(key);
    this.#deferred = [];
  }
}

/** A count for each key. It holds only those that are not zero. */
export class Counts<K> {
  readonly #counts = new ChurnMap<K, number>();

  get(key: K): number {
    return this.#counts.get(key) ?? 0;
  }

  add(key: K, change: number): void {
    const count = this.get(key) + change;
    if (count === 0) this.#counts.delete(key);
    else this.#counts.set(key, count);
  }
}
