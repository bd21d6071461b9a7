/** Finds the first items of a long table in a given order, without a copy of the table: a node must list them when its heap is full. */

/** Visits all items of a table. A running node lets turns run in between. */
export type Scan = <T>(items: Iterable<T>, visit: (item: T) => void) => Promise<void>;

/** Compares by UTF-16 code units, as the indexes of keys and lists do. */
export function compareTexts(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}

/** A binary search for the index of the first item for which `isBefore` is false. */
export function partitionPoint<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Collects the first `max` of the items that are added. `max` may be Infinity. */
export class FirstItems<T> {
  /** How many items were added in all. */
  count = 0;
  readonly #max: number;
  readonly #compare: (a: T, b: T) => number;
  #kept: T[] = [];
  /** An item that is known not to be among the first ones. */
  #bound: T | undefined;

  constructor(max: number, compare: (a: T, b: T) => number) {
    this.#max = max;
    this.#compare = compare;
  }

  add(item: T): void {
    this.count++;
    if (!this.accepts(item)) return;
    this.#kept.push(item);
    if (this.#kept.length <= 2 * this.#max + 1_000) return;
    const { first } = this;
    this.#bound = this.#kept[this.#max];
    this.#kept = first;
  }

  /** False if the item cannot be among the first ones, so that a caller can skip a costly test of it. */
  accepts(item: T): boolean {
    return this.#bound === undefined || this.#compare(item, this.#bound) < 0;
  }

  get first(): T[] {
    return this.#kept.sort(this.#compare).slice(0, this.#max);
  }
}

/** `max` may be Infinity. */
export function firstItems<T>(
  items: Iterable<T>,
  max: number,
  compare: (a: T, b: T) => number,
): { readonly first: readonly T[]; readonly count: number } {
  const found = new FirstItems(max, compare);
  for (const item of items) found.add(item);
  return { first: found.first, count: found.count };
}

/** The first `max` items, in their order. It reads no further one. `max` is at least 1. */
export function takeFirst<T>(items: Iterable<T>, max: number): T[] {
  const first: T[] = [];
  for (const item of items) {
    first.push(item);
    if (first.length === max) break;
  }
  return first;
}
