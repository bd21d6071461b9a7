/** Chunked lists with an entry for each object of a heap, which grow without a pause for copying. */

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
 * A LongList for numbers, stored outside of the engine's heap. Inside it, this temporary data of a recovery would have
 * to fit beside the state itself.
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
   * Returns small integers in the engine's unboxed form. A number taken directly from the typed array would be boxed
   * when it is stored.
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
