/** Keeps the old values of the changed keys of a Map, Set or plain object for a savepoint, and their order. K1. */
import { isSameKey, type KeyedAccess } from "../changes/keyed-changes.ts";

const absent: unique symbol = Symbol("absent");

/** Lists the keys that a collection has now, in the order that they had at an earlier moment. */
export type EarlierOrder = () => unknown[];

export class SavedKeys {
  readonly access: KeyedAccess;
  /** The order before the first delete. Undefined if nothing was deleted, or if the order does not matter. */
  order: EarlierOrder | undefined;
  readonly #old = new Map<unknown, unknown>();
  readonly #deleted: unknown[] = [];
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
    this.#deleted.push(key);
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
      if (!isPresent) this.#deleted.push(key);
      access.put(key, value);
    }
  }

  /** Whether a deleted key is back. Only valid when all entries of the savepoint are undone. */
  get hasReinserted(): boolean {
    if (this.#deleted.some((key) => this.access.has(key))) return true;
    if (!this.#hasAll || this.order === undefined) return false;
    const now = this.access.orderedKeys();
    return this.order().some((key, at) => !isSameKey(key, now[at]));
  }
}
