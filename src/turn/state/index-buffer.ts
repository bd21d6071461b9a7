/**
 * Holds back the latest entries of an index until somebody reads it. Most work is over by then, and most rows of a
 * busy key have moved again, so they never enter the index. The others enter it in a batch, during which its
 * tree stays in the processor's cache.
 */
import { ChurnMap } from "../../base/collections/churn-map.ts";

/** This bounds the time that a reader needs to catch up. It is well above the work that a busy node has under way. */
export const maxBufferedEntries = 1_024;

export class IndexBuffer<K, V> {
  readonly #entries = new ChurnMap<K, V>();
  readonly #addToIndex: (key: K, value: V) => void;

  constructor(addToIndex: (key: K, value: V) => void) {
    this.#addToIndex = addToIndex;
  }

  add(key: K, value: V): void {
    this.#entries.set(key, value);
    if (this.#entries.slotCount >= maxBufferedEntries) this.flush();
  }

  /** Removes an entry, and returns its value if it was still buffered. */
  take(key: K): V | undefined {
    const value = this.#entries.get(key);
    if (value !== undefined) this.#entries.delete(key);
    return value;
  }

  /** Call it before each read of the index. */
  flush(): void {
    if (this.#entries.slotCount > 0) this.#entries.drain(this.#addToIndex);
  }
}
