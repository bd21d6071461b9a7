/**
 * Records the changes of a Map or a Set, key by key (keyed-changes.ts). A Set is treated as a Map whose values are
 * undefined. The engine's own methods are called, because those of the collection may be tracking methods
 * (tracked-collections.ts) or belong to a subclass. Iterators are looked up at each call, to follow a virtual order
 * (virtual-order.ts).
 */
import { noteClear, noteDelete } from "./hash-tables.ts";
import { KeyedChanges } from "./keyed-changes.ts";

export type Collection = Map<unknown, unknown> | Set<unknown>;

const { get: mapGet, set: mapSet, delete: mapDelete, clear: mapClear, has: mapHas } = Map.prototype;
const { add: setAdd, delete: setDelete, clear: setClear, has: setHas } = Set.prototype;

export class MapChanges extends KeyedChanges {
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

  isOrdered(): boolean {
    return true;
  }

  orderedKeys(): unknown[] {
    return [...Map.prototype.keys.call(this.collection)];
  }

  protected entries(): [unknown, unknown][] {
    return [...Map.prototype.entries.call(this.collection)] as [unknown, unknown][];
  }
}

export class SetChanges extends KeyedChanges {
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

  isOrdered(): boolean {
    return true;
  }

  orderedKeys(): unknown[] {
    return [...Set.prototype.values.call(this.collection)];
  }

  protected entries(): [unknown, unknown][] {
    return [...Set.prototype.entries.call(this.collection)] as [unknown, unknown][];
  }
}
