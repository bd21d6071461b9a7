/** Lists for something of each object in a heap, which grow without a pause. */

const segmentBits = 10;
const segmentItems = 1 << segmentBits;

/**
 * A list that never moves its items. A growing array copies itself again and again: at 10^6 objects that is 100 MB of
 * memory that is used only once, which can take longer than reading the objects.
 */
export class LongList<T> {
  readonly #segments: T[][] = [];
  length = 0;

  push(item: T): void {
    const { length } = this;
    if (length % segmentItems === 0) this.#segments.push([]);
    this.#segments[length >> segmentBits]!.push(item);
    this.length = length + 1;
  }

  at(index: number): T {
    return this.#segments[index >> segmentBits]![index & (segmentItems - 1)]!;
  }

  set(index: number, item: T): void {
    this.#segments[index >> segmentBits]![index & (segmentItems - 1)] = item;
  }
}

/**
 * The same for numbers, outside of the engine's heap. There, this temporary data of a recovery would have to fit beside
 * the state itself.
 */
export class NumberList {
  readonly #segments: Float64Array[] = [];
  length = 0;

  push(item: number): void {
    const { length } = this;
    if (length % segmentItems === 0) this.#segments.push(new Float64Array(segmentItems));
    this.length = length + 1;
    this.set(length, item);
  }

  /**
   * Returns small integers as such. If a number directly from this array is kept, the engine makes an object for it.
   */
  at(index: number): number {
    const item = this.#segments[index >> segmentBits]![index & (segmentItems - 1)]!;
    const small = item | 0;
    return small === item ? small : item;
  }

  set(index: number, item: number): void {
    this.#segments[index >> segmentBits]![index & (segmentItems - 1)] = item;
  }
}
