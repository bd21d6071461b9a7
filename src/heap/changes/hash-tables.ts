/**
 * Follows the engine's hash table behind a large Map or Set, which no interface shows. The table has a power of two of slots.
 * An insert takes the next slot, and a delete leaves a hole. When no slot is left, the engine makes a new table without the
 * holes, while the old one still exists. Only deletes have to be reported, because the size shows the inserts.
 */
import { isIndex } from "../objects/own-properties.ts";
import { countDelete, fillSlots } from "./deleted-keys.ts";

/** A smaller collection needs a few megabytes at most when it grows. */
export const minLargeSize = 50_000;

export const slotBytes = { Map: 28, Set: 20 } as const;

export function capacityFor(count: number): number {
  return count <= 4 ? 4 : 2 ** (32 - Math.clz32(count - 1));
}

/** The slots of the table for the properties of a dictionary, which the engine keeps at most two thirds full. */
export function propertyCapacity(count: number): number {
  return capacityFor(Math.ceil(1.5 * count));
}

export function propertyTableBytes(count: number): number {
  return propertyCapacity(count) * 24;
}

/**
 * Whether a dictionary with keys like this one has such a table. The engine keeps integer keys in an array instead, as
 * long as that is at most twice as large.
 */
export function hasPropertyTable(count: number, key: string): boolean {
  return !isIndex(key) || 8 * Number(key) > 2 * propertyTableBytes(count);
}

export class HashTable {
  capacity: number;
  #holes = 0;

  constructor(size: number) {
    this.capacity = capacityFor(size);
  }

  /** The capacity of the table that replaces this one when it is full. */
  get nextCapacity(): number {
    return 2 * this.#holes >= this.capacity ? this.capacity : 2 * this.capacity;
  }

  /** How many inserts fit before the next table is made. `size`: that of the collection now. */
  freeSlots(size: number): number {
    while (size + this.#holes > this.capacity) this.#replace(this.nextCapacity);
    return this.capacity - size - this.#holes;
  }

  beforeDelete(size: number): void {
    this.freeSlots(size);
    this.#holes++;
    if (size - 1 < this.capacity / 4) this.#replace(this.capacity / 2);
  }

  /** Turns up to `max` free slots into holes, and returns how many. The next table is left to an insert, which asks for its memory. */
  takeFreeSlots(size: number, max: number): number {
    const count = Math.min(max, this.freeSlots(size));
    this.#holes += count;
    return count;
  }

  #replace(capacity: number): void {
    this.capacity = capacity;
    this.#holes = 0;
  }
}

type Sized = { readonly size: number };

const tables = new WeakMap<Sized, HashTable>();

export function tableOf(collection: Sized): HashTable {
  return tables.getOrInsertComputed(collection, () => new HashTable(collection.size));
}

/** Call it before a key that exists is deleted. */
export function noteDelete(collection: Map<unknown, unknown> | Set<unknown>, key: unknown): void {
  const { size } = collection;
  const slots = countDelete(collection, key);
  if (slots > 0) fillSlots(collection, size < minLargeSize ? slots : tableOf(collection).takeFreeSlots(size, slots));
  if (size > minLargeSize) tableOf(collection).beforeDelete(size);
  else if (size === minLargeSize) tables.delete(collection);
}

/** Call it before the collection is cleared. */
export function noteClear(collection: Sized): void {
  if (collection.size >= minLargeSize) tables.delete(collection);
}
