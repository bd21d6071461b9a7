/**
 * Keeps the old elements of an array for a savepoint, one by one where possible. Unlike the turn's record
 * (changes/array-changes.ts), it allows holes, because the turn may have made some already. K1.
 */
import { prepend } from "../changes/array-changes.ts";

const hole: unique symbol = Symbol("hole");

export class SavedElements {
  readonly #array: unknown[];
  readonly #length: number;
  /** The elements that `shift` removed, in their old order. */
  readonly #front: unknown[] = [];
  /** The elements that were written or removed after those, by their old indexes. */
  #old: Map<number, unknown> | undefined;
  /** All elements before the first change that moved them in another way. Later changes need no record. */
  #copy: unknown[] | undefined;

  constructor(array: unknown[]) {
    this.#array = array;
    this.#length = array.length;
  }

  beforeElement(index: number): void {
    const oldIndex = index + this.#front.length;
    if (this.#copy !== undefined || oldIndex >= this.#length) return;
    this.#old ??= new Map();
    if (!this.#old.has(oldIndex)) this.#old.set(oldIndex, index in this.#array ? this.#array[index] : hole);
  }

  beforeShift(): void {
    if (this.#copy !== undefined || this.#array.length === 0) return;
    if (!(0 in this.#array)) this.beforeElement(0);
    this.#front.push(this.#array[0]);
  }

  /** Returns false if the array may have holes. It can then be far longer than its content, and is kept by its keys. */
  keepAll(): boolean {
    // The array may have a property called `includes`, or `constructor`, which `slice` would use.
    if (this.#copy === undefined && !Array.prototype.includes.call(this.#array, undefined))
      this.#copy = [...this.#array];
    return this.#copy !== undefined;
  }

  undo(): void {
    const array = this.#array;
    const copy = this.#copy;
    if (copy !== undefined) {
      array.length = Math.min(array.length, copy.length);
      for (let i = 0; i < copy.length; i++) array[i] = copy[i];
    }
    prepend(array, this.#front);
    // Elements are written in ascending order, because a gap would make the array sparse for the engine.
    for (const [index, value] of [...(this.#old ?? [])].sort(([a], [b]) => a - b)) {
      if (value === hole) delete array[index];
      else array[index] = value;
    }
    array.length = this.#length;
  }
}
