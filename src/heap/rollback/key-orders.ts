/**
 * Captures the order of a collection's keys before a savepoint deletes one, mostly without listing them. A KeyOrder
 * (changes/key-order.ts) only grows during a turn, so its length identifies a moment. A large stored collection has one
 * already. Any other collection gets one here, which lasts for the turn.
 */
import { turnRecordOf } from "../changes/dirty-list.ts";
import { KeyOrder, retainedOrder } from "../changes/key-order.ts";
import { type KeyedAccess, KeyedChanges } from "../changes/keyed-changes.ts";
import { shapeIn } from "../objects/mark.ts";
import type { EarlierOrder } from "./saved-keys.ts";

export class KeyOrders {
  readonly #orders = new Map<object, KeyOrder>();

  has(collection: object): boolean {
    return this.#orders.has(collection);
  }

  capture(access: KeyedAccess): EarlierOrder {
    let order = this.#orders.get(access.collection) ?? storedOrderOf(access.collection);
    if (order === undefined) {
      order = new KeyOrder(access.orderedKeys());
      this.#orders.set(access.collection, order);
    }
    const { length } = order.keys;
    return () => order.sequence(length, (key) => access.has(key));
  }

  /** Call it before a key is set. */
  beforeSet(access: KeyedAccess, key: unknown): void {
    const order = this.#orders.get(access.collection);
    if (order !== undefined && !access.has(key) && access.isOrdered(key)) order.keys.push(key);
  }

  /** Call it when keys are inserted without `beforeSet`. */
  forget(collection: object): void {
    this.#orders.delete(collection);
  }
}

function storedOrderOf(collection: object): KeyOrder | undefined {
  if (shapeIn(collection)?.isKeyed !== true) return undefined;
  const record = turnRecordOf(collection);
  if (!(record instanceof KeyedChanges)) return retainedOrder(collection);
  return record.followsOrder ? record.order : undefined;
}
