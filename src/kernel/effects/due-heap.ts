/** A binary min-heap by due time whose items know their index, so that any of them can be removed in logarithmic time. */
export interface Due {
  dueAt: number;
  /** -1 while the item is in no heap. */
  heapIndex: number;
}

export class DueHeap<T extends Due> {
  readonly #items: T[] = [];
  readonly #isBefore: (a: T, b: T) => boolean;

  /** `isBefore` may also order the items that are due at the same time. */
  constructor(isBefore = (a: T, b: T): boolean => a.dueAt < b.dueAt) {
    this.#isBefore = isBefore;
  }

  get first(): T | undefined {
    return this.#items[0];
  }

  /** Infinity if the heap is empty. */
  get dueAt(): number {
    return this.#items[0]?.dueAt ?? Infinity;
  }

  /** In no particular order. */
  get items(): readonly T[] {
    return this.#items;
  }

  add(item: T): void {
    this.#items.push(item);
    this.#settle(item, this.#items.length - 1);
  }

  /** Does nothing if the item is not in the heap. */
  remove(item: T): void {
    const index = item.heapIndex;
    if (index < 0) return;
    item.heapIndex = -1;
    const last = this.#items.pop()!;
    if (last !== item) this.#settle(last, index);
  }

  /** Removes and returns the first item, if it is due. */
  takeDue(now: number): T | undefined {
    const first = this.#items[0];
    if (first === undefined || first.dueAt > now) return undefined;
    this.remove(first);
    return first;
  }

  /** Moves the item from this index up or down to where it belongs. */
  #settle(item: T, from: number): void {
    const items = this.#items;
    let index = from;
    while (index > 0 && this.#isBefore(item, items[(index - 1) >> 1]!)) {
      this.#put(items[(index - 1) >> 1]!, index);
      index = (index - 1) >> 1;
    }
    for (let child = 2 * index + 1; child < items.length; child = 2 * index + 1) {
      if (child + 1 < items.length && this.#isBefore(items[child + 1]!, items[child]!)) child++;
      if (!this.#isBefore(items[child]!, item)) break;
      this.#put(items[child]!, index);
      index = child;
    }
    this.#put(item, index);
  }

  #put(item: T, index: number): void {
    this.#items[index] = item;
    item.heapIndex = index;
  }
}
