/**
 * About how many keys the large dictionaries (plain objects with very many keys) have. The engine can only tell by
 * listing them, which takes a second for a million, so they are counted wherever a dictionary is written or read.
 */
const counts = new WeakMap<object, number>();

/** A count that misses fewer keys than this is exact enough. */
const minCount = 1_000;

export function keyCountOf(dictionary: object): number {
  return counts.get(dictionary) ?? 0;
}

export function setKeyCount(dictionary: object, count: number): void {
  if (count >= minCount || counts.has(dictionary)) counts.set(dictionary, count);
}

export function addToKeyCount(dictionary: object, change: number): void {
  if (change !== 0) counts.set(dictionary, Math.max(0, keyCountOf(dictionary) + change));
}
