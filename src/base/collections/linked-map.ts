/**
 * A map in the order of insertion, for keys that come and go all the time. A large Map gets slower whenever the same key returns
 * (churn-map.ts), and finds its first entry only behind all those that were deleted. Here both take constant time.
 */
import { ChurnMap } from "./churn-map.ts";
import { type Linked, LinkedList } from "./linked-list.ts";

interface Entry<K, V> extends Linked<Entry<K, V>> {
  readonly key: K;
  value: V;
}

export class LinkedMap<K, V> {
  size = 0;
  readonly #byKey = new ChurnMap<K, Entry<K, V>>();
  readonly #order = new LinkedList<Entry<K, V>>();

  get first(): { readonly key: K; readonly value: V } | undefined {
    return this.#order.first;
  }

  get(key: K): V | undefined {
    return this.#byKey.get(key)?.value;
  }

  has(key: K): boolean {
    return this.#byKey.has(key);
  }

  /** A key that the map has already keeps its position. */
  set(key: K, value: V): void {
    const known = this.#byKey.get(key);
    if (known !== undefined) {
      known.value = value;
      return;
    }
    const entry: Entry<K, V> = { key, value, previous: undefined, next: undefined };
    this.#byKey.set(key, entry);
    this.#order.push(entry);
    this.size++;
  }

  delete(key: K): void {
    const entry = this.#byKey.get(key);
    if (entry === undefined) return;
    this.#byKey.delete(key);
    this.#order.remove(entry);
    this.size--;
  }

  /** A loop over the map may delete the current entry, but no later one. */
  *[Symbol.iterator](): Iterator<[K, V]> {
    for (const { key, value } of this.#order) yield [key, value];
  }

  *values(): Iterable<V> {
    for (const { value } of this.#order) yield value;
  }
}
