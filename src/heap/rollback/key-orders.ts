/**
 * Captures the order of a collection's keys before a savepoint deletes one, mostly without listing them, and restores
 * it. A KeyOrder (changes/key-order.ts) grows with each insert, so its length identifies a moment. A large stored
 * collection has one already. Any other collection gets one here, which lasts for the turn.
 */
import { assert } from "../../base/assert.ts";
import { DictionaryChanges } from "../changes/dictionary-changes.ts";
import { turnRecordOf } from "../changes/dirty-list.ts";
import { minLargeSize } from "../changes/hash-tables.ts";
import { wrapSerializers } from "../changes/host-functions.ts";
import { KeyOrder, maxSmallCollectionSize, retainedOrder, retainOrder } from "../changes/key-order.ts";
import { type KeyedAccess, KeyedChanges } from "../changes/keyed-changes.ts";
import { addVirtualOrder, type VirtualOrder, virtualOrderOf } from "../changes/virtual-order.ts";
import { shapeIn } from "../objects/mark.ts";
import { isIndex } from "../objects/own-properties.ts";
import type { ShapeOwner } from "../objects/shapes.ts";
import type { NewObjects } from "./new-objects.ts";
import type { EarlierOrder, SavedKeys } from "./saved-keys.ts";

/** A Map or Set gets a virtual order when the turn's rollbacks would move more of its keys than this, but never at the first one. */
const maxMovedKeys = 20_000;
/** A turn warns when its rollbacks have moved this many properties of one plain object. */
const minReportedKeys = 200_000;
const slowRollbacks =
  "failed direct calls have deleted properties of a large plain object, and each rollback inserts all later properties again to keep their order. Use a Map, or throw before the delete";

class ListedOrder extends KeyOrder {
  /** The missing properties of a plain object that a late write (new-objects.ts) may insert without a further announcement. */
  readonly awaited = new Set<string>();
  /** How many of those were checked since the order was last captured. */
  checkCount = 0;
  isOfProperties = false;
}

export class KeyOrders {
  readonly #heap: ShapeOwner;
  readonly #newObjects: NewObjects;
  readonly #listed = new Map<object, ListedOrder>();
  #movedCounts: WeakMap<object, number> | undefined;

  constructor(heap: ShapeOwner, newObjects: NewObjects) {
    this.#heap = heap;
    this.#newObjects = newObjects;
  }

  capture(access: KeyedAccess): EarlierOrder {
    const { collection } = access;
    const virtual = virtualOrderOf(collection);
    virtual?.catchUp();
    const order = virtual ?? this.#listed.get(collection) ?? storedOrderOf(collection) ?? this.#list(access);
    if (order instanceof ListedOrder) order.checkCount = 0;
    return { order, length: order.keys.length };
  }

  #list(access: KeyedAccess): KeyOrder {
    const order = new ListedOrder(access.orderedKeys());
    // The turn's record would list the keys a second time, which takes 14 ms for 30,000 properties.
    if (isUntouched(access.collection) && order.keys.length > maxSmallCollectionSize) {
      // The heap may have no room for two lists of a huge collection.
      const isShared = order.keys.length >= minLargeSize;
      const stored = new KeyOrder(isShared ? order.keys : [...order.keys]);
      retainOrder(access.collection, stored);
      if (isShared) return stored;
    }
    if (this.#mayGetAnyKey(access)) return order;
    order.isOfProperties = access instanceof DictionaryChanges;
    if (order.isOfProperties)
      for (const { keys } of this.#newObjects.allSlotsOf(access.collection)) updateAwaited(order, access, keys ?? []);
    this.#listed.set(access.collection, order);
    return order;
  }

  /** Whether a running call may still insert a key that it has not named. */
  #mayGetAnyKey(access: KeyedAccess): boolean {
    const slots = this.#newObjects.allSlotsOf(access.collection);
    return slots.some(({ isWhole, hasEntries }) => (access instanceof DictionaryChanges ? isWhole : hasEntries));
  }

  /** Call it before a key of a Map or Set is set. */
  beforeSet(access: KeyedAccess, key: unknown): void {
    const order = this.#listed.get(access.collection);
    if (order !== undefined && !access.has(key)) order.keys.push(key);
  }

  /** Appends the property that was inserted since the object's last announcement. Call it first at each of those. */
  catchUp(object: object): void {
    const order = this.#listed.get(object);
    if (order === undefined) return;
    const { keys, awaited } = order;
    const { length } = keys;
    order.checkCount += awaited.size;
    for (const name of awaited) {
      const isInserted = Object.hasOwn(object, name);
      if (isInserted) keys.push(name);
      if (isInserted || !this.#isAnnounced(object, name)) awaited.delete(name);
    }
    // Two inserts may have come in either order. After many checks, listing the keys again is cheaper.
    if (keys.length > length + 1 || order.checkCount > length + maxSmallCollectionSize) this.forget(object);
  }

  beforeProperty(object: object, name: string, deletes: boolean): void {
    const order = this.#listed.get(object);
    if (order === undefined || isIndex(name)) return;
    if (deletes ? this.#isAnnounced(object, name) : !Object.hasOwn(object, name)) order.awaited.add(name);
  }

  #isAnnounced(object: object, name: string): boolean {
    return this.#newObjects.allSlotsOf(object).some(({ keys }) => keys?.has(name) === true);
  }

  /** Call it when keys may be inserted without an announcement. */
  forget(collection: object): void {
    this.#listed.delete(collection);
  }

  /** Like `forget`, but a Map or Set keeps the order of its entries. */
  forgetProperties(object: object): void {
    if (this.#listed.get(object)?.isOfProperties === true) this.forget(object);
  }

  /** Call it when the saved keys are undone. Returns whether a key had to return to an earlier position. */
  restore(saved: SavedKeys): boolean {
    const { access, order: earlier } = saved;
    const listed = this.#listed.get(access.collection);
    if (listed?.isOfProperties === true) updateAwaited(listed, access, saved.keys());
    if (earlier === undefined) return false;
    const { order, length } = earlier;
    assert(length <= order.keys.length, "an order keeps the keys that an open savepoint has captured");
    const returned = saved.returnedKeys();
    if (returned.length === 0) return false;
    if (listed === order) order.keys.length = length;
    else this.forget(access.collection);
    const virtual = virtualOrderOf(access.collection) ?? this.#moveOrDefer(access, earlier, returned);
    if (virtual === order) virtual.rewind(length, returned);
    else virtual?.replaceWith(order.keys.slice(0, length));
    return true;
  }

  /** Moves the returned keys into their positions, unless the collection gets a virtual order, which is returned. */
  #moveOrDefer(access: KeyedAccess, { order, length }: EarlierOrder, returned: unknown[]): VirtualOrder | undefined {
    const { collection } = access;
    const start = order.startOfSuffix(returned, length);
    const count = length - start;
    this.#movedCounts ??= new WeakMap();
    const movedCount = this.#movedCounts.get(collection) ?? 0;
    const isCostly = movedCount > 0 && movedCount + count > maxMovedKeys && count > maxSmallCollectionSize;
    const virtual = isCostly && this.#mayBeVirtual(access) ? addVirtualOrder(access) : undefined;
    if (virtual === undefined) {
      access.moveToEnd(order.keys, start, length);
      this.#movedCounts.set(collection, movedCount + count);
      const becomesSlow = movedCount < minReportedKeys && movedCount + count >= minReportedKeys;
      if (becomesSlow && access instanceof DictionaryChanges) this.#heap.note({ message: slowRollbacks });
    } else {
      wrapSerializers();
      this.forget(collection);
    }
    return virtual;
  }

  /** Nothing can intercept a `for … in` or a spread of a plain object. A frozen collection may lack tracking methods. */
  #mayBeVirtual(access: KeyedAccess): boolean {
    if (access instanceof DictionaryChanges) return false;
    return Object.isExtensible(access.collection) && !this.#mayGetAnyKey(access);
  }
}

function updateAwaited({ awaited }: ListedOrder, access: KeyedAccess, names: Iterable<unknown>): void {
  for (const name of names as Iterable<string>) {
    if (access.has(name)) awaited.delete(name);
    else if (access.isOrdered(name)) awaited.add(name);
  }
}

function isUntouched(collection: object): boolean {
  return shapeIn(collection)?.isKeyed === true && turnRecordOf(collection) === undefined;
}

function storedOrderOf(collection: object): KeyOrder | undefined {
  if (shapeIn(collection)?.isKeyed !== true) return undefined;
  const record = turnRecordOf(collection);
  if (!(record instanceof KeyedChanges)) return retainedOrder(collection);
  return record.followsOrder ? record.order : undefined;
}
