/** Finds the first items of a long table in a given order, without a copy of the table: a node must list them when its heap is full. */

export interface FirstItems<T> {
  readonly first: readonly T[];
  /** How many items there are in all. */
  readonly count: number;
}

/** `max` may be Infinity. Only items for which `counts` is true are taken and counted. */
export function firstItems<T>(
  items: Iterable<T>,
  max: number,
  compare: (a: T, b: T) => number,
  counts: (item: T) => boolean = () => true,
): FirstItems<T> {
  let kept: T[] = [];
  let count = 0;
  for (const item of items) {
    if (!counts(item)) continue;
    count++;
    kept.push(item);
    if (kept.length > 2 * max + 1_000) kept = kept.sort(compare).slice(0, max);
  }
  return { first: kept.sort(compare).slice(0, max), count };
}
