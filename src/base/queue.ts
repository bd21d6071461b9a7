/**
 * A first-in-first-out queue made of segments of a fixed size: access takes constant time at both ends and at any
 * index, and memory is freed as the queue drains. Items are never moved: an array with 10^6 items stops the process for
 * milliseconds when it grows or is cut.
 */
const segmentItems = 1024;

export class Queue<T> {
  /** All segments but the last are full. There is always at least one segment. */
  #segments: (T | undefined)[][] = [[]];
  #last: (T | undefined)[] = this.#segments[0]!;
  /** The index of the front item in the first segment. */
  #head = 0;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  push(item: T): void {
    if (this.#last.length === segmentItems) {
      this.#last = [];
      this.#segments.push(this.#last);
    }
    this.#last.push(item);
    this.#length++;
  }

  peek(): T | undefined {
    return this.#segments[0]![this.#head];
  }

  /** The item at `index` from the front. */
  at(index: number): T | undefined {
    const position = this.#head + index;
    return this.#segments[Math.floor(position / segmentItems)]?.[position % segmentItems];
  }

  /** Yields up to `max` items from the front, without removing them. */
  *first(max: number): Iterable<T> {
    for (let i = 0; i < max && i < this.#length; i++) yield this.at(i)!;
  }

  shift(): T | undefined {
    if (this.#length === 0) return undefined;
    const first = this.#segments[0]!;
    const item = first[this.#head];
    first[this.#head++] = undefined;
    this.#length--;
    if (this.#length === 0) {
      // Always setting the length instead of `pop` would add 7 % to the instructions of a request, and 6 % to those of
      // a hop (bench/README.md, "Counting instructions").
      if (this.#last.length <= 10) while (this.#last.length > 0) this.#last.pop();
      else this.#last.length = 0;
      if (this.#segments.length > 1) this.#segments = [this.#last];
      this.#head = 0;
    } else if (this.#head === segmentItems) {
      this.#segments.shift();
      this.#head = 0;
    }
    return item;
  }

  clear(): void {
    this.#last = [];
    this.#segments = [this.#last];
    this.#head = 0;
    this.#length = 0;
  }

  [Symbol.iterator](): Iterator<T> {
    return this.first(Infinity)[Symbol.iterator]();
  }
}
