/**
 * Keeps the old elements of an array for a savepoint, one by one where possible. Unlike the turn's record
 * (changes/array-changes.ts), it allows holes, because the turn may have made some already. K1.
 */
import { assert } from "../../base/assert.ts";
import { prepend } from "../changes/array-changes.ts";

const hole: unique symbol = Symbol("hole");
const { includes, splice } = Array.prototype;

/** After this many splices, one copy of the array is cheaper than undoing each. */
const maxPhases = 64;

/** The changes of an array up to a splice, which gives the indexes another meaning. */
class Phase {
  readonly length: number;
  /** The elements that `shift` removed, in their old order. */
  readonly front: unknown[] = [];
  /** The elements that were written or removed after those, by their old indexes. */
  old: Map<number, unknown> | undefined;
  /** Where the splice at the end of the phase began, and by how much it changed the length. */
  start = 0;
  growth = 0;

  constructor(length: number) {
    this.length = length;
  }

  keep(index: number, value: unknown): void {
    const oldIndex = index + this.front.length;
    if (oldIndex >= this.length) return;
    this.old ??= new Map();
    if (!this.old.has(oldIndex)) this.old.set(oldIndex, value);
  }

  keepShifted(value: unknown): void {
    if (this.front.length < this.length) this.front.push(value);
  }

  absorb({ old, front, start, growth }: Phase): void {
    assert(this.growth === 0, "only the last phase of an array continues");
    for (const [index, value] of old ?? []) this.keep(index, value);
    for (const value of front) this.keepShifted(value);
    this.start = start;
    this.growth = growth;
  }

  undo(array: unknown[]): void {
    if (this.growth > 0) splice.call(array, this.start, this.growth);
    if (this.growth < 0) splice.call(array, this.start, 0, ...new Array<number>(-this.growth).fill(0));
    prepend(array, this.front);
    // Elements are written in ascending order, because a gap would make the array sparse for the engine.
    for (const [index, value] of [...(this.old ?? [])].sort(([a], [b]) => a - b)) {
      if (value === hole) delete array[index];
      else array[index] = value;
    }
    array.length = this.length;
  }
}

export class SavedElements {
  readonly #array: unknown[];
  readonly #phases: Phase[];
  /** All elements before the first change that moved them in another way. Later changes need no record. */
  #copy: unknown[] | undefined;

  constructor(array: unknown[]) {
    this.#array = array;
    this.#phases = [new Phase(array.length)];
  }

  /** Whether the array should be kept whole from now on. */
  get isFull(): boolean {
    return this.#phases.length > maxPhases;
  }

  beforeElement(index: number): void {
    if (this.#copy === undefined) this.#phases.at(-1)!.keep(index, index in this.#array ? this.#array[index] : hole);
  }

  beforeShift(): void {
    if (this.#copy !== undefined || this.#array.length === 0) return;
    if (!(0 in this.#array)) this.beforeElement(0);
    this.#phases.at(-1)!.keepShifted(this.#array[0]);
  }

  /** The splice must follow at once. */
  beforeSplice(start: number, removedCount: number, growth: number): void {
    assert(start >= 0 && start + removedCount <= this.#array.length, "a splice lies within its array");
    for (let i = 0; i < removedCount; i++) this.beforeElement(start + i);
    if (this.#copy !== undefined || growth === 0) return;
    const phase = this.#phases.at(-1)!;
    this.#phases.push(new Phase(this.#array.length + growth));
    phase.start = start;
    phase.growth = growth;
  }

  /** Returns false if the array may have holes. It can then be far longer than its content, and is kept by its keys. */
  keepAll(): boolean {
    // The array may have a property called `includes`, or `constructor`, which `slice` would use.
    if (this.#copy === undefined && !includes.call(this.#array, undefined)) this.#copy = [...this.#array];
    return this.#copy !== undefined;
  }

  absorb(later: SavedElements): void {
    if (this.#copy !== undefined) return;
    const [first, ...others] = later.#phases;
    this.#phases.at(-1)!.absorb(first!);
    this.#phases.push(...others);
    this.#copy = later.#copy;
  }

  undo(): void {
    const array = this.#array;
    const copy = this.#copy;
    if (copy !== undefined) {
      array.length = Math.min(array.length, copy.length);
      for (let i = 0; i < copy.length; i++) array[i] = copy[i];
    }
    for (const phase of this.#phases.toReversed()) phase.undo(array);
  }
}
