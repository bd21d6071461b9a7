/** A binary min-heap by due time. Items that keep their index can be removed from any position, in logarithmic time. */
export interface Due {
  readonly dueAt: number;
  /** -1 while the item is in no heap. Absent in items that only ever leave from the front. */
  heapIndex?: number;
}

export class DueHeap<T extends Due> {
  /** The due time of the first item, or Infinity if there is none. */
  dueAt = Infinity;
  readonly #items: T[] = [];
  readonly #isBefore: (a: T, b: T) => boolean;

  /** `isBefore` may also order the items that are due at the same time. */
  constructor(isBefore = (a: T, b: T): boolean => a.dueAt < b.dueAt) {
    this.#isBefore = isBefore;
  }

  get first(): T | undefined {
    return this.#items[0];
  }

  get length(): number {
    return this.#items.length;
  }

  /** In no particular order. */
  get items(): readonly T[] {
    return this.#items;
  }

  /** The items that are due by this time, in no order. It visits hardly any others. */
  *dueBy(time: number): Iterable<T> {
    const indexes = [0];
    for (let index = indexes.pop(); index !== undefined; index = indexes.pop()) {
      const item = this.#items[index];
      if (item === undefined || item.dueAt > time) continue;
      yield item;
      indexes.push(2 * index + 1, 2 * index + 2);
    }
  }

  add(item: T): void {
    this.#items.push(item);
    this.#settle(item, this.#items.length - 1);
  }

  /** Does nothing if the item is not in the heap. */
  remove(item: T & Required<Due>): void {
    if (item.heapIndex >= 0) this.#removeAt(item.heapIndex);
  }

  /** Removes and returns the first item. */
  shift(): T | undefined {
    return this.#items.length === 0 ? undefined : this.#removeAt(0);
  }

  /** Removes and returns the first item, if it is due. */
  takeDue(now: number): T | undefined {
    return this.dueAt > now ? undefined : this.shift();
  }

  clear(): void {
    for (const item of this.#items) noteIndex(item, -1);
    this.#items.length = 0;
    this.dueAt = Infinity;
  }

  #removeAt(index: number): T {
    const item = this.#items[index]!;
    noteIndex(item, -1);
    const last = this.#items.pop()!;
    if (index < this.#items.length) this.#settle(last, index);
    else if (index === 0) this.dueAt = Infinity;
    return item;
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
    noteIndex(item, index);
    if (index === 0) this.dueAt = item.dueAt;
  }
}

function noteIndex(item: Due, index: number): void {
  if (item.heapIndex !== undefined) item.heapIndex = index;
}
