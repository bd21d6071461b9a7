/** Finds the first items of a long table in a given order, without a copy of the table: a node must list them when its heap is full. */

/** Collects the first `max` of the items that are added. `max` may be Infinity. */
export class FirstItems<T> {
  /** How many items were added in all. */
  count = 0;
  readonly #max: number;
  readonly #compare: (a: T, b: T) => number;
  #kept: T[] = [];

  constructor(max: number, compare: (a: T, b: T) => number) {
    this.#max = max;
    this.#compare = compare;
  }

  add(item: T): void {
    this.count++;
    this.#kept.push(item);
    if (this.#kept.length > 2 * this.#max + 1_000) this.#kept = this.first;
  }

  get first(): T[] {
    return this.#kept.sort(this.#compare).slice(0, this.#max);
  }
}

/** `max` may be Infinity. Only items for which `counts` is true are taken and counted. */
export function firstItems<T>(
  items: Iterable<T>,
  max: number,
  compare: (a: T, b: T) => number,
  counts: (item: T) => boolean = () => true,
): { readonly first: readonly T[]; readonly count: number } {
  const found = new FirstItems(max, compare);
  for (const item of items) if (counts(item)) found.add(item);
  return { first: found.first, count: found.count };
}
