/**
 * Shows an array as it was at one moment, while turns go on changing it (copy on write). It keeps the old values of the
 * changed elements, because a copy of a large array may not fit into the heap.
 */
import type { ArrayChanges } from "../changes/array-changes.ts";

/** Once more than this share of the elements has changed, a copy is about as small. */
const maxChangedShare = 1 / 16;

export class EarlierArray {
  readonly length: number;
  /** The array itself, or a copy that no turn changes. */
  #elements: readonly unknown[];
  #isCopy = false;
  /** How many elements have left the front of `#elements`. */
  #shifted = 0;
  /** The earlier values of the elements that were written or removed, by their earlier indexes. */
  readonly #changed = new Map<number, unknown>();
  /** The changes of the latest turn, which may still be undone. */
  #pending: ArrayChanges | undefined;

  constructor(array: readonly unknown[]) {
    this.length = array.length;
    this.#elements = array;
  }

  /** Call it while the patch of a turn that has changed the array is written. A patch may be written several times. */
  changed(changes: ArrayChanges): void {
    if (changes !== this.#pending) this.#takePending();
    if (this.#isCopy) return;
    if (this.#changed.size > maxChangedShare * this.length) changes.keepAll();
    this.#pending = changes;
  }

  undone(changes: ArrayChanges): void {
    if (changes === this.#pending) this.#pending = undefined;
  }

  /** Call it between turns. */
  at(index: number): unknown {
    this.#takePending();
    return this.#changed.size > 0 && this.#changed.has(index)
      ? this.#changed.get(index)
      : this.#elements[index - this.#shifted];
  }

  #takePending(): void {
    if (this.#pending === undefined) return;
    const { whole, front, oldIndexes, oldValues } = this.#pending;
    this.#pending = undefined;
    if (whole !== undefined) {
      this.#elements = whole;
      this.#isCopy = true;
      return;
    }
    for (let i = 0; i < front.length; i++) this.#keep(i, front[i]);
    for (let i = 0; i < oldIndexes.length; i++) this.#keep(oldIndexes[i]!, oldValues[i]);
    this.#shifted += front.length;
  }

  /** `index`: that of the element before the turn that is being taken. */
  #keep(index: number, value: unknown): void {
    const earlier = index + this.#shifted;
    if (earlier < this.length && !this.#changed.has(earlier)) this.#changed.set(earlier, value);
  }
}
