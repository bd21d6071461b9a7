/**
 * Records the changes of a Map or a Set, key by key (keyed-changes.ts). A Set is treated as a Map whose values are
 * undefined. The engine's own methods are called, because those of the collection may be tracking methods
 * (tracked-collections.ts) or belong to a subclass. Iterators are looked up at each call, to follow a virtual order
 * (virtual-order.ts).
 */
import { noteClear, noteDelete } from "./hash-tables.ts";
import { KeyedChanges } from "./keyed-changes.ts";
import { lacksSlots, moveWithoutGrowth, reserveSlots } from "./table-compaction.ts";

export type Collection = Map<unknown, unknown> | Set<unknown>;

const { get: mapGet, set: mapSet, delete: mapDelete, clear: mapClear, has: mapHas } = Map.prototype;
const { add: setAdd, delete: setDelete, clear: setClear, has: setHas } = Set.prototype;

abstract class CollectionChanges extends KeyedChanges {
  abstract override readonly collection: Collection;

  override moveToEnd(keys: readonly unknown[], start: number, end: number): void {
    if (lacksSlots(this, end - start)) moveWithoutGrowth(this, keys.slice(start, end));
    else super.moveToEnd(keys, start, end);
  }

  isOrdered(): boolean {
    return true;
  }

  protected beforePut(key: unknown): void {
    if (lacksSlots(this, 1) && !this.has(key)) reserveSlots(this, 1);
  }
}

export class MapChanges extends CollectionChanges {
  readonly collection: Map<unknown, unknown>;
  readonly hasValues = true;

  constructor(map: Map<unknown, unknown>, unordered: boolean) {
    super(map, unordered);
    this.collection = map;
  }

  has(key: unknown): boolean {
    return mapHas.call(this.collection, key);
  }

  get(key: unknown): unknown {
    return mapGet.call(this.collection, key);
  }

  put(key: unknown, value: unknown): void {
    this.beforePut(key);
    mapSet.call(this.collection, key, value);
  }

  remove(key: unknown): void {
    noteDelete(this.collection, key);
    mapDelete.call(this.collection, key);
  }

  protected removeAll(): void {
    noteClear(this.collection);
    mapClear.call(this.collection);
  }

  orderedKeys(): unknown[] {
    return [...Map.prototype.keys.call(this.collection)];
  }

  protected entries(): [unknown, unknown][] {
    return [...Map.prototype.entries.call(this.collection)] as [unknown, unknown][];
  }
}

export class SetChanges extends CollectionChanges {
  readonly collection: Set<unknown>;
  readonly hasValues = false;

  constructor(set: Set<unknown>, unordered: boolean) {
    super(set, unordered);
    this.collection = set;
  }

  has(key: unknown): boolean {
    return setHas.call(this.collection, key);
  }

  get(): unknown {
    return undefined;
  }

  put(key: unknown): void {
    this.beforePut(key);
    setAdd.call(this.collection, key);
  }

  remove(key: unknown): void {
    noteDelete(this.collection, key);
    setDelete.call(this.collection, key);
  }

  protected removeAll(): void {
    noteClear(this.collection);
    setClear.call(this.collection);
  }

  orderedKeys(): unknown[] {
    return [...Set.prototype.values.call(this.collection)];
  }

  protected entries(): [unknown, unknown][] {
    return [...Set.prototype.entries.call(this.collection)] as [unknown, unknown][];
  }
}
