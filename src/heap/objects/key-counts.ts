/**
 * About how many keys the large dictionaries (plain objects with very many keys) have. The engine can only tell by
 * listing them, which takes a second for a million, so they are counted wherever a dictionary is written or read.
 */
import { isRedefined } from "../classes/unusual-objects.ts";

const counts = new WeakMap<object, number>();

/** A count that misses fewer keys than this is exact enough. */
const minCount = 1_000;

export function keyCountOf(dictionary: object): number {
  return counts.get(dictionary) ?? 0;
}

/** The elements of an array, the entries of a Map or Set, or the keys of a large dictionary. */
export function entryCountOf(object: object): number {
  if (Array.isArray(object)) return object.length;
  return object instanceof Map || object instanceof Set ? object.size : keyCountOf(object);
}

/**
 * Like `Object.getOwnPropertyNames`, which builds a hash set of all names. For a dictionary of 755,000 names, that
 * allocates 45 MiB, and `Object.keys` 11 MiB.
 */
export function propertyNames(object: object): string[] {
  const isLarge = keyCountOf(object) >= minCount;
  return isLarge && hasOnlyEnumerable(object) ? Object.keys(object) : Object.getOwnPropertyNames(object);
}

function hasOnlyEnumerable(object: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(object);
  return (prototype === Object.prototype || prototype === null) && !Array.isArray(object) && !isRedefined(object);
}

export function setKeyCount(dictionary: object, count: number): void {
  if (count >= minCount || counts.has(dictionary)) counts.set(dictionary, count);
}

export function addToKeyCount(dictionary: object, change: number): void {
  if (change !== 0) counts.set(dictionary, Math.max(0, keyCountOf(dictionary) + change));
}
