/**
 * The engine can put a key back into its position only by inserting all keys behind it again. A Map or Set that is
 * rolled back again and again therefore gets a *virtual order* for the rest of the turn: returning keys stay at the end
 * of the engine's table, and iterators follow a list of the keys instead. The table is reordered when the turn ends, or
 * before a native function reads it. While a turn has virtual orders, the methods of Map.prototype and Set.prototype
 * that show the order are replaced. K1.
 */
import { assert } from "../../base/assert.ts";
import { KeyOrder } from "./key-order.ts";
import type { KeyedAccess } from "./keyed-changes.ts";

type Method = (this: object, ...args: unknown[]) => unknown;
type Methods = Record<string | symbol, Method>;

type Table = Pick<KeyedAccess, "collection" | "hasValues" | "has" | "get" | "moveToEnd">;

const { apply } = Reflect;
const mapKeys = Map.prototype.keys;
const setKeys = Set.prototype.keys;

/** Undefined unless the running turn has virtual orders. */
let orders: WeakMap<object, VirtualOrder> | undefined;
/** The orders that differ from their tables. */
const unapplied = new Set<VirtualOrder>();

export class VirtualOrder extends KeyOrder {
  readonly table: Table;
  /** The last position of each key in `keys`. */
  readonly #positions = new Map<unknown, number>();
  /** For each position, the earlier position of the same key, or -1. */
  readonly #earlier: number[] = [];
  /** All positions before this one are stale. */
  #start = 0;
  /** The keys before this position are in order in the table. */
  #firstMisplaced = Infinity;
  /** The table's keys before an insert that may not be announced. */
  #knownKeys: ReadonlySet<unknown> | undefined;

  constructor(table: Table) {
    super([]);
    this.table = table;
  }

  /** Call it before a key is inserted. */
  append(key: unknown): void {
    this.catchUp();
    this.#earlier.push(this.#positions.get(key) ?? -1);
    this.#positions.set(key, this.keys.length);
    // A table stores -0 as 0.
    this.keys.push(key === 0 ? 0 : key);
  }

  beforeUnannouncedInsert(): void {
    this.catchUp();
    this.#knownKeys = new Set(this.#keysOfTable());
  }

  /** Appends the key of an unannounced insert. */
  catchUp(): void {
    const known = this.#knownKeys;
    if (known === undefined) return;
    this.#knownKeys = undefined;
    for (const key of this.#keysOfTable()) if (!known.has(key)) this.append(key);
  }

  /** Goes back to the moment at which `keys` had this length. `returned`: the keys that the rollback has put back. */
  rewind(length: number, returned: readonly unknown[]): void {
    this.catchUp();
    while (this.keys.length > length) this.#positions.set(this.keys.pop(), this.#earlier.pop()!);
    for (const key of returned) this.#noteMisplaced(Math.max(0, this.#positions.get(key) ?? 0));
  }

  replaceWith(keys: readonly unknown[]): void {
    this.rewind(0, []);
    for (const key of keys) this.append(key);
    this.#noteMisplaced(0);
  }

  #noteMisplaced(position: number): void {
    this.#start = Math.min(this.#start, position);
    this.#firstMisplaced = Math.min(this.#firstMisplaced, position);
    unapplied.add(this);
  }

  /** Gives the table this order. Open iterators are not affected, because they follow `keys`. */
  applyToTable(): void {
    this.catchUp();
    this.table.moveToEnd(this.keys, this.#firstMisplaced, this.keys.length);
    this.#firstMisplaced = Infinity;
    unapplied.delete(this);
  }

  /** Like the engine's iterators, it skips keys that are deleted before it reaches them, and visits those that are added. */
  *liveKeys(): Generator<unknown, undefined> {
    const { keys, table } = this;
    let at = this.#start;
    for (; virtualOrderOf(table.collection) === this; at++) {
      this.catchUp();
      if (at >= keys.length) return;
      if (this.#positions.get(keys[at]) === at && table.has(keys[at])) yield keys[at];
      else if (at === this.#start) this.#start++;
    }
    // The iterator has outlived its turn, as in a volatile field.
    let isBehind = false;
    for (const key of this.#keysOfTable()) {
      const position = this.#positions.get(key) ?? -1;
      isBehind ||= position === -1 || position >= at;
      if (isBehind) yield key;
    }
  }

  #keysOfTable(): Iterable<unknown> {
    return apply(this.table.hasValues ? mapKeys : setKeys, this.table.collection, []);
  }
}

export function virtualOrderOf(collection: object): VirtualOrder | undefined {
  return orders?.get(collection);
}

/** Returns an empty order, or undefined if the program has changed or frozen the prototypes. */
export function addVirtualOrder(table: Table): VirtualOrder | undefined {
  if (orders === undefined) {
    if (!orderReaders.every(isReplaceable)) return undefined;
    orders = new WeakMap();
    for (const { prototype, name, replacement } of orderReaders) prototype[name] = replacement;
  }
  assert(!orders.has(table.collection), "a collection has at most one virtual order");
  const order = new VirtualOrder(table);
  orders.set(table.collection, order);
  return order;
}

/** Call it before a native function that may read any table. */
export function applyVirtualOrders(): void {
  for (const order of unapplied) order.applyToTable();
}

export function endVirtualOrders(): void {
  if (orders === undefined) return;
  applyVirtualOrders();
  orders = undefined;
  for (const { prototype, name, native } of orderReaders) prototype[name] = native;
}

export function hasVirtualOrders(): boolean {
  return orders !== undefined;
}

// ---- the methods that show the order

interface OrderReader {
  readonly prototype: Methods;
  readonly name: string | symbol;
  readonly native: Method;
  readonly replacement: Method;
}

type Read = (order: VirtualOrder, native: Method, args: unknown[]) => unknown;

function isReplaceable({ prototype, name, native }: OrderReader): boolean {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  return descriptor?.value === native && descriptor.writable === true;
}

function valueAt(table: Table, key: unknown): unknown {
  return table.hasValues ? table.get(key) : key;
}

function iterating(itemAt: (table: Table, key: unknown) => unknown): Read {
  return (order, native) => {
    const keys = order.liveKeys();
    const next = (): IteratorResult<unknown> => {
      const result = keys.next();
      return result.done === true ? result : { value: itemAt(order.table, result.value), done: false };
    };
    return { __proto__: Object.getPrototypeOf(apply(native, order.table.collection, [])), next };
  };
}

function readEach(order: VirtualOrder, native: Method, [callback, self]: unknown[]): void {
  const { table } = order;
  // The engine throws its usual error.
  if (typeof callback !== "function") apply(native, table.collection, [callback]);
  else for (const key of order.liveKeys()) apply(callback, self, [valueAt(table, key), key, table.collection]);
}

function readTable(order: VirtualOrder, native: Method, args: unknown[]): unknown {
  order.applyToTable();
  return apply(native, order.table.collection, args);
}

const reads: ReadonlyMap<string, Read> = new Map([
  ["keys", iterating((_, key) => key)],
  ["values", iterating(valueAt)],
  ["entries", iterating((table, key) => [key, valueAt(table, key)])],
  ["forEach", readEach],
  ["union", readTable],
  ["intersection", readTable],
  ["difference", readTable],
  ["symmetricDifference", readTable],
  ["isSubsetOf", readTable],
  ["isDisjointFrom", readTable],
]);

function readersOf(builtIn: object): OrderReader[] {
  const prototype = builtIn as Methods;
  const readers: OrderReader[] = [];
  for (const name of [...reads.keys(), Symbol.iterator]) {
    const native = prototype[name];
    if (native === undefined) continue;
    const alias = readers.find((reader) => reader.native === native);
    const read = reads.get(name as string) ?? readTable;
    readers.push({ prototype, name, native, replacement: alias?.replacement ?? replacementFor(native, read) });
  }
  return readers;
}

function replacementFor(native: Method, read: Read): Method {
  return function (this: object, ...args: unknown[]): unknown {
    const order = virtualOrderOf(this);
    return order === undefined ? apply(native, this, args) : read(order, native, args);
  };
}

export const orderReaders: readonly OrderReader[] = [Map.prototype, Set.prototype].flatMap(readersOf);
