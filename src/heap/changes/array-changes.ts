/**
 * Records the changes of one dense array in one turn. Before an element is written or removed, its old value is kept,
 * and nothing else. If most elements move (sort, unshift) or very many change, all old elements are kept. The new
 * elements are read when the record is written. K1.
 */
import { isIndex } from "../objects/own-properties.ts";

/**
 * Arrays up to this length are kept whole as soon as more than a few elements change: that is cheaper than recording
 * each change.
 */
const maxSmallArrayLength = 32;
/** Up to this many kept elements are searched one by one. */
const maxSearched = 4;

const noIndexes: number[] = [];
const noValues: unknown[] = [];

/** At most this many values are passed as arguments of one call, because they must fit on the stack. */
const maxArguments = 10_000;

/** The `whole` of records that a rollback has rewound or dropped. It holds for the rest of the turn, so no array is copied twice. */
let rolledBackCopies: Map<unknown[], unknown[]> | undefined;

/** Call it when the turn ends. */
export function forgetRolledBackCopies(): void {
  rolledBackCopies = undefined;
}

export class ArrayChanges {
  readonly array: unknown[];
  /** The length before the turn. */
  readonly length: number;
  /** The elements that `shift` removed, in their old order. */
  front: unknown[] = noValues;
  /**
   * The old indexes of the elements whose old values are kept, and those values. All other elements below the old
   * `length` are unchanged.
   */
  oldIndexes: number[] = noIndexes;
  oldValues: unknown[] = noValues;
  /** All old elements, once all of them are kept. */
  whole: unknown[] | undefined = undefined;
  /** Whether the array may have got holes or named properties. */
  mayBeSparse = false;
  /**
   * Whether a write that bypassed the barrier had changed the length before the turn, so that the log needs the whole
   * array.
   */
  hasUnloggedLength = false;
  #positions: Map<number, number> | undefined = undefined;

  constructor(array: unknown[]) {
    this.array = array;
    this.length = array.length;
  }

  beforeElement(key: unknown): void {
    const index =
      typeof key === "number" && key >>> 0 === key ? key : typeof key === "string" && isIndex(key) ? Number(key) : -1;
    if (index < 0) this.beforeAnything();
    else if (this.whole === undefined) this.#keep(index + this.front.length);
  }

  beforePop(): void {
    const { length } = this.array;
    if (length > 0 && this.whole === undefined) this.#keep(length - 1 + this.front.length);
  }

  beforeShift(): void {
    if (this.whole !== undefined || this.array.length === 0) return;
    // The shift moves the elements, so an index that the barrier has reported, but that is not written yet, would no
    // longer be right.
    if (this.oldIndexes.length > 0 || this.front.length >= this.length) this.keepAll();
    else if (this.front.length === 0) this.front = [this.array[0]];
    else this.front.push(this.array[0]);
  }

  /** Call it before all elements from `start` on move or are removed. A negative `start` counts from the end. */
  beforeTail(start: number): void {
    const { length } = this.array;
    const whole = Math.trunc(start);
    const from = whole < 0 ? Math.max(0, length + whole) : whole;
    if (this.whole === undefined && length - from > this.#maxKept) this.keepAll();
    for (let i = from; i < length && this.whole === undefined; i++) this.#keep(i + this.front.length);
  }

  beforeAnything(): void {
    this.mayBeSparse = true;
    this.keepAll();
  }

  keepAll(): void {
    if (this.whole !== undefined) return;
    this.whole = rolledBackCopies?.get(this.array) ?? this.#oldElements();
    this.oldIndexes = noIndexes;
    this.oldValues = noValues;
    this.#positions = undefined;
  }

  #oldElements(): unknown[] {
    const { oldIndexes, oldValues } = this;
    const whole = this.front.length === 0 ? this.array.slice() : this.front.concat(this.array);
    whole.length = this.length;
    for (let i = 0; i < oldIndexes.length; i++) whole[oldIndexes[i]!] = oldValues[i];
    return whole;
  }

  /** Call it before a rollback rewinds or drops this record. */
  retainCopy(): void {
    if (this.whole === undefined) return;
    rolledBackCopies ??= new Map();
    rolledBackCopies.set(this.array, this.whole);
  }

  /** The max number of elements that are kept one by one. If more elements change, all are kept. */
  get #maxKept(): number {
    return this.length <= maxSmallArrayLength ? maxSearched : 64 + (this.length >>> 4);
  }

  #keep(index: number): void {
    if (index >= this.length || this.#isKept(index)) return;
    const value = this.array[index - this.front.length];
    const count = this.oldIndexes.length;
    if (count === 0) {
      this.oldIndexes = [index];
      this.oldValues = [value];
      return;
    }
    if (count >= this.#maxKept) return this.keepAll();
    this.oldIndexes.push(index);
    this.oldValues.push(value);
    if (this.#positions !== undefined) this.#positions.set(index, count);
    else if (count >= maxSearched) this.#positions = new Map(this.oldIndexes.map((old, position) => [old, position]));
  }

  #isKept(index: number): boolean {
    if (this.#positions !== undefined) return this.#positions.has(index);
    const { oldIndexes } = this;
    for (let i = 0; i < oldIndexes.length; i++) if (oldIndexes[i] === index) return true;
    return false;
  }

  /** The positions in `oldIndexes` and `oldValues`, sorted by old index. */
  get positionsInOrder(): number[] {
    const { oldIndexes } = this;
    const positions = oldIndexes.map((_, position) => position);
    return positions.length === 1 ? positions : positions.sort((a, b) => oldIndexes[a]! - oldIndexes[b]!);
  }

  /** Returns a function that makes this record forget all later announcements. It does not change the array. */
  mark(): () => void {
    const { front, oldIndexes, oldValues, whole, mayBeSparse } = this;
    const positions = this.#positions;
    const frontCount = front.length;
    const keptCount = oldIndexes.length;
    return () => {
      this.retainCopy();
      for (const index of oldIndexes.splice(keptCount)) positions?.delete(index);
      oldValues.length = keptCount;
      front.length = frontCount;
      this.front = front;
      this.oldIndexes = oldIndexes;
      this.oldValues = oldValues;
      this.whole = whole;
      this.mayBeSparse = mayBeSparse;
      this.#positions = positions;
    };
  }

  undo(): void {
    const { array, whole } = this;
    if (whole !== undefined) {
      restoreElements(array, whole, this.mayBeSparse);
      return;
    }
    prepend(array, this.front);
    for (const position of this.positionsInOrder) {
      const index = this.oldIndexes[position]!;
      // Elements are written one after the other, because a gap would make the array sparse for the engine.
      if (index < array.length) array[index] = this.oldValues[position];
      else array.push(this.oldValues[position]);
    }
    array.length = this.length;
  }
}

export function prepend(array: unknown[], elements: readonly unknown[]): void {
  for (let end = elements.length; end > 0; end -= maxArguments)
    array.unshift(...elements.slice(Math.max(0, end - maxArguments), end));
}

/** Makes a dense array hold exactly these elements; `named` when it may have other properties. */
function restoreElements(array: unknown[], elements: readonly unknown[], named: boolean): void {
  if (named) {
    for (const name of Reflect.ownKeys(array)) {
      if (typeof name === "symbol" || !isIndex(name))
        if (name !== "length") delete (array as unknown as Record<PropertyKey, unknown>)[name];
    }
  }
  if (array.length > elements.length) array.length = elements.length;
  const { length } = array;
  for (let i = 0; i < length; i++) array[i] = elements[i];
  for (let i = length; i < elements.length; i++) array.push(elements[i]);
}
