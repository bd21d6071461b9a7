/** Keeps the old values of the changed keys of a Map, Set or plain object for a savepoint, and their order. K1. */
import type { KeyOrder } from "../changes/key-order.ts";
import { isSameKey, type KeyedAccess } from "../changes/keyed-changes.ts";

const absent: unique symbol = Symbol("absent");

/** The order that a collection had when the list of its keys had this length. */
export interface EarlierOrder {
  readonly order: KeyOrder;
  readonly length: number;
}

export class SavedKeys {
  readonly access: KeyedAccess;
  /** The order before the first delete. Undefined if nothing was deleted, or if the order does not matter. */
  order: EarlierOrder | undefined;
  readonly #old = new Map<unknown, unknown>();
  /** The old keys that were deleted, and so have lost their positions. */
  #deleted: Set<unknown> | undefined;
  /** Whether `#old` has every old key, so that all others are new. */
  #hasAll = false;

  constructor(access: KeyedAccess) {
    this.access = access;
  }

  beforeSet(key: unknown): void {
    if (this.#hasAll || this.#old.has(key)) return;
    this.#old.set(key, this.access.has(key) ? this.access.get(key) : absent);
  }

  beforeDelete(key: unknown): void {
    this.beforeSet(key);
    this.#noteDeleted(key);
  }

  #noteDeleted(key: unknown): void {
    if (!this.#old.has(key) || this.#old.get(key) === absent) return;
    this.#deleted ??= new Set();
    this.#deleted.add(key);
  }

  keys(): Iterable<unknown> {
    return this.#old.keys();
  }

  absorb(later: SavedKeys): void {
    if (!this.#hasAll) for (const [key, value] of later.#old) if (!this.#old.has(key)) this.#old.set(key, value);
    for (const key of later.#deleted ?? []) this.#noteDeleted(key);
    this.#hasAll ||= later.#hasAll;
    this.order ??= later.order;
  }

  /** Call it before changes of a Map or Set that are not announced one by one. */
  keepAll(): void {
    if (this.#hasAll) return;
    for (const key of this.access.orderedKeys()) this.beforeSet(key);
    this.#hasAll = true;
  }

  /** Restores the keys and their values, but not their order. */
  undo(): void {
    const { access } = this;
    if (this.#hasAll) for (const key of access.orderedKeys()) if (!this.#old.has(key)) access.remove(key);
    for (const [key, value] of this.#old) {
      const isPresent = access.has(key);
      if (value === absent) {
        if (isPresent) access.remove(key);
        continue;
      }
      if (!isPresent) this.#noteDeleted(key);
      access.put(key, value);
    }
  }

  /** The keys that `undo` has left out of their positions. */
  returnedKeys(): unknown[] {
    const { access, order: earlier } = this;
    const deleted = [...(this.#deleted ?? [])].filter((key) => access.isOrdered(key));
    if (!this.#hasAll || earlier === undefined) return deleted;
    const now = access.orderedKeys();
    const before = earlier.order.sequence(earlier.length, (key) => access.has(key));
    return deleted.concat(before.filter((key, at) => !isSameKey(key, now[at])));
  }
}
