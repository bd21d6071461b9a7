/**
 * Records the changes of one Map, Set or dictionary (a plain object with very many keys) in one turn, key by key: the
 * operations in order, for the log, and the old value of each changed key, for undo. One `set` or `delete` costs the
 * same at any size. Only `clear` and an undone delete cost more for larger collections, the latter because the key must
 * return to its old position (key-order.ts). System tables, whose order nobody sees, are marked `unordered`. There is a
 * subclass for each kind of collection. K1.
 */
import { appended, none } from "../../base/short-list.ts";
import type { OwnBefore } from "../objects/own-before.ts";
import type { GrowthWatch } from "../objects/shapes.ts";
import { forgetOrder, KeyOrder, retainedOrder, retainOrder, maxSmallCollectionSize } from "./key-order.ts";
import { isShortOfMemory } from "./table-compaction.ts";

/** `insert` is the `set` of a new key, which comes after all others. The log has it as a `set`. */
export const operation = { set: 0, delete: 1, clear: 2, insert: 3 } as const;
export type KeyedOperation = (typeof operation)[keyof typeof operation];

export function puts(kind: KeyedOperation | undefined): boolean {
  return kind === operation.set || kind === operation.insert;
}

/** Compares keys as a Map does (SameValueZero): NaN equals NaN, and 0 equals -0. */
export function isSameKey(a: unknown, b: unknown): boolean {
  return a === b || (Number.isNaN(a) && Number.isNaN(b));
}

const absent: unique symbol = Symbol("absent");
/** Up to this many operations are searched one by one for the last one of a key. */
const maxSearched = 8;

/** Reads and writes a Map, Set or dictionary without announcing anything. */
export type KeyedAccess = Pick<
  KeyedChanges,
  "collection" | "hasValues" | "has" | "get" | "put" | "remove" | "isOrdered" | "orderedKeys" | "moveToEnd"
>;

export abstract class KeyedChanges {
  /** For the log. Values are read when the record is written, so several sets of a key in a row need only one entry. */
  operations: readonly KeyedOperation[] = none;
  keys: readonly unknown[] = none;
  /** For undo: the value that the key of each operation had before it. Operations after `copy` was made have none. */
  undoValues: readonly unknown[] = none;
  /**
   * All keys and values from before the first `clear` of the turn, or before changes that are not announced one by one.
   */
  copy: [unknown, unknown][] | undefined = undefined;
  /** Whether the operations are incomplete, so that the log needs the whole content. */
  isIncomplete = false;
  /** Own properties of a Map or Set that has some (shapes.ts). */
  own: OwnBefore | undefined = undefined;
  /** Given for a large collection of the program. */
  growth: GrowthWatch | undefined = undefined;
  readonly unordered: boolean;
  order: KeyOrder | undefined;
  /** The length of `order` when the turn began. */
  #orderLength = 0;
  /** Keys the turn inserted while there was no `order` to note them in. */
  #inserted = 0;
  /** How many entries of `order` the turn has made stale. */
  #deleted = 0;
  #lastOfKey: Map<unknown, KeyedOperation | undefined> | undefined = undefined;
  /** The operations before this index were followed by a `clear`. */
  #from = 0;
  /** For each operation since the first `mark`: the operation on the same key before it. */
  #previous: (KeyedOperation | undefined)[] | undefined = undefined;

  constructor(collection: object, unordered: boolean) {
    this.unordered = unordered;
    this.order = unordered ? undefined : retainedOrder(collection);
    if (this.order !== undefined) this.#orderLength = this.order.keys.length;
  }

  abstract readonly collection: object;
  /** False for a Set. */
  abstract readonly hasValues: boolean;
  abstract has(key: unknown): boolean;
  abstract get(key: unknown): unknown;
  abstract put(key: unknown, value: unknown): void;
  abstract remove(key: unknown): void;
  protected abstract removeAll(): void;
  /** Whether the key is ordered by insertion. The integer keys of an object are not. */
  abstract isOrdered(key: unknown): boolean;
  /** The keys for which `isOrdered` is true, in order. */
  abstract orderedKeys(): unknown[];
  protected abstract entries(): [unknown, unknown][];

  /** The last operation on the key in this turn, or since its last `clear`. */
  protected lastOf(key: unknown): KeyedOperation | undefined {
    if (this.#lastOfKey !== undefined) return this.#lastOfKey.get(key);
    const { keys, operations } = this;
    for (let i = operations.length - 1; i >= this.#from; i--) if (isSameKey(keys[i], key)) return operations[i];
    return undefined;
  }

  #record(kind: KeyedOperation, key: unknown): void {
    this.#previous?.push(this.lastOf(key));
    const operations = appended(this.operations, kind);
    const keys = appended(this.keys, key);
    this.operations = operations;
    this.keys = keys;
    if (this.#lastOfKey !== undefined) this.#lastOfKey.set(key, kind);
    else if (operations.length - this.#from > maxSearched) this.#indexOperations();
  }

  #indexOperations(): void {
    const { keys, operations } = this;
    this.#lastOfKey = new Map();
    for (let i = this.#from; i < operations.length; i++) this.#lastOfKey.set(keys[i], operations[i]!);
  }

  beforeSet(key: unknown): void {
    if (puts(this.lastOf(key))) return;
    const present = this.has(key);
    if (!present) this.growth?.beforeInsert(key);
    this.#record(present ? operation.set : operation.insert, key);
    if (this.copy !== undefined) return;
    this.undoValues = appended(this.undoValues, present ? this.get(key) : absent);
    if (present || this.unordered || !this.isOrdered(key)) return;
    if (this.order === undefined) this.#inserted++;
    else this.order.keys.push(key);
  }

  /** Only call it if the key exists: deleting a missing one changes nothing. */
  beforeDelete(key: unknown): void {
    this.growth?.beforeDelete();
    this.#record(operation.delete, key);
    if (this.copy !== undefined) return;
    this.undoValues = appended(this.undoValues, this.get(key));
    if (this.unordered || !this.isOrdered(key)) return;
    this.#deleted++;
    if (this.order === undefined) this.#listOrder();
  }

  beforeClear(): void {
    this.growth = undefined;
    this.takeCopy();
    this.#record(operation.clear, undefined);
    this.#from = this.operations.length;
    this.#lastOfKey = undefined;
  }

  /** Call it before changes that are not announced one by one. */
  beforeAnything(): void {
    this.takeCopy();
    this.isIncomplete = true;
  }

  protected takeCopy(): void {
    this.copy ??= this.entries();
  }

  #listOrder(): void {
    const keys = this.orderedKeys();
    this.order = new KeyOrder(keys);
    // Nothing was deleted so far, so the keys that the turn inserted are at the end.
    this.#orderLength = keys.length - this.#inserted;
    if (keys.length > maxSmallCollectionSize) retainOrder(this.collection, this.order);
  }

  /** Whether undo removes and inserts again keys that the turn did not touch. */
  get movesOthers(): boolean {
    return this.#deleted > 0 || this.copy !== undefined;
  }

  /** Whether the turn may have inserted the key, perhaps after deleting it. */
  mayHaveMoved(key: unknown): boolean {
    return this.isIncomplete || this.lastOf(key) === operation.insert;
  }

  /** Whether `order`, if there is one, is known to have all keys in their present order. */
  get followsOrder(): boolean {
    return this.copy === undefined;
  }

  /** Returns a function that makes this record forget all later announcements. It does not change the collection. */
  mark(): () => void {
    this.#previous ??= [];
    const { copy, isIncomplete, own, growth } = this;
    const operationCount = this.operations.length;
    const valueCount = this.undoValues.length;
    const inserted = this.order === undefined ? this.#inserted : this.order.keys.length - this.#orderLength;
    const deleted = this.#deleted;
    const from = this.#from;
    return () => {
      this.#truncateOperations(operationCount, from);
      (this.undoValues as unknown[]).length = valueCount;
      if (this.order !== undefined) this.order.keys.length = this.#orderLength + inserted;
      this.#inserted = inserted;
      this.#deleted = deleted;
      this.copy = copy;
      this.isIncomplete = isIncomplete;
      this.own = own;
      this.growth = growth;
    };
  }

  #truncateOperations(count: number, from: number): void {
    while (this.operations.length > count) {
      (this.operations as KeyedOperation[]).pop();
      const key = (this.keys as unknown[]).pop();
      const previous = this.#previous!.pop();
      this.#lastOfKey?.set(key, previous);
    }
    if (this.#from === from) return;
    this.#from = from;
    this.#indexOperations();
  }

  /** Call it instead of `undo` if a rollback has restored the collection. */
  discard(): void {
    if (this.order !== undefined) this.order.keys.length = this.#orderLength;
  }

  undo(): void {
    if (this.copy !== undefined) {
      this.removeAll();
      for (const [key, value] of this.copy) this.put(key, value);
    }
    for (let i = this.undoValues.length - 1; i >= 0; i--) {
      const value = this.undoValues[i];
      if (value === absent) this.remove(this.keys[i]);
      else this.put(this.keys[i], value);
    }
    const { order } = this;
    if (order === undefined) return;
    order.keys.length = this.#orderLength;
    if (this.#deleted > 0)
      this.moveToEnd(order.keys, order.startOfSuffix(this.#returnedKeys(), this.#orderLength), this.#orderLength);
  }

  /** The keys that the turn has deleted, and that `undo` has put back behind all others. */
  #returnedKeys(): unknown[] {
    return this.keys.filter(
      (key, at) => this.operations[at] === operation.delete && this.has(key) && this.isOrdered(key),
    );
  }

  /** Removes and inserts again those keys of the range that exist. If a key occurs twice, its last position counts. */
  moveToEnd(keys: readonly unknown[], start: number, end: number): void {
    for (let at = start; at < end; at++) {
      const key = keys[at];
      if (!this.has(key)) continue;
      const value = this.get(key);
      this.remove(key);
      this.put(key, value);
    }
  }

  /**
   * Call it after the commit. Drops a stored order that has too many stale entries, so that the next delete lists the keys again.
   */
  settle(): void {
    const { order } = this;
    if (order === undefined) return;
    order.stale += this.#deleted;
    const live = order.keys.length - order.stale;
    // Stale entries keep their deleted keys in memory.
    const isWasteful = order.stale > live || (order.stale > live / 16 && isShortOfMemory(this.collection, live));
    if (this.copy !== undefined || live <= maxSmallCollectionSize || isWasteful) forgetOrder(this.collection);
  }
}
