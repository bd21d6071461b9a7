/**
 * Removes the holes that deletes leave in the engine's hash table of a large collection. The engine does that by copying the
 * table into one of the same size or twice the size, at a moment when no turn can be refused: in an undo, in a replay, or in a
 * dictionary that does not grow. If the heap has no room for that copy, the table is *compacted* here instead. Its entries are
 * taken out until it shrinks, and inserted again. That is slower, but needs only half the table's size, as a start does.
 */
import { isRedefined } from "../classes/unusual-objects.ts";
import { keyCountOf } from "../objects/key-counts.ts";
import { type Properties, setOwn } from "../objects/own-properties.ts";
import {
  hasPropertyTable,
  minLargeSize,
  noteClear,
  propertyCapacity,
  propertyTableBytes,
  slotBytes,
  tableOf,
} from "./hash-tables.ts";

export interface TableMemory {
  /** Whether this much can be allocated without a garbage collection. */
  isFree(bytes: number): boolean;
  /** Collects garbage if that is needed before this much is allocated. */
  makeRoom(bytes: number): void;
}

interface Watch {
  readonly memory: TableMemory;
  /** An open iterator of a Map or Set would keep the old table in memory, and each table that follows it. */
  readonly closeIterators: ((collection: object) => void) | undefined;
  /** A dictionary's deletes since it was last compacted. It has at most that many holes. */
  deleteCount: number;
}

interface Entries<Key> {
  has(key: Key): boolean;
  get(key: Key): unknown;
  remove(key: Key): void;
  put(key: Key, value: unknown): void;
}

interface Table extends Entries<unknown> {
  readonly collection: Map<unknown, unknown> | Set<unknown>;
  readonly hasValues: boolean;
}

const deletesPerCheck = 1_024;
const watches = new WeakMap<object, Watch>();
/** The methods of the prototypes may be replaced later, to follow a virtual order. */
const { forEach: mapForEach, clear: mapClear } = Map.prototype;
const { forEach: setForEach, clear: setClear } = Set.prototype;

export function allowCompaction(
  collection: object,
  memory: TableMemory | undefined,
  closeIterators?: Watch["closeIterators"],
): void {
  if (memory !== undefined && !watches.has(collection))
    watches.set(collection, { memory, closeIterators, deleteCount: 0 });
}

/** Whether the heap may have no room for a second table of a large collection with about this many keys. */
export function isShortOfMemory(collection: object, count: number): boolean {
  return watches.get(collection)?.memory.isFree(propertyTableBytes(count)) === false;
}

/** Call it before a property is deleted. A program cannot notice a compaction, not even in a `for … in`. */
export function beforePropertyDelete(dictionary: object, key: string): void {
  const watch = watches.get(dictionary);
  if (watch === undefined) return;
  watch.deleteCount++;
  if (watch.deleteCount % deletesPerCheck !== 0) return;
  const count = keyCountOf(dictionary);
  // The engine copies the table when half of its unused slots are holes, and at least a third of the slots are unused.
  if (watch.deleteCount + deletesPerCheck < propertyCapacity(count) / 6) return;
  if (!isCompactable(dictionary, key) || !isShortOfMemory(dictionary, count)) return;
  watch.memory.makeRoom(propertyTableBytes(count) / 2);
  reinsert(dictionary as Properties, lastNames(dictionary), watch);
}

/**
 * Moves properties to the end, in batches that are just large enough to compact the table, and returns the position of the
 * remaining names. Moving them one by one would fill the table with holes up to four times.
 */
export function moveInBatches(dictionary: object, names: readonly string[], start: number, end: number): number {
  const watch = watches.get(dictionary);
  if (watch === undefined || start >= end || !isCompactable(dictionary, names[start]!)) return start;
  const batchSize = deletesToShrink(keyCountOf(dictionary));
  let batchStart = start;
  let presentCount = 0;
  for (let at = start; at < end; at++) {
    if (Object.hasOwn(dictionary, names[at]!)) presentCount++;
    if (presentCount < batchSize) continue;
    reinsert(dictionary as Properties, names.slice(batchStart, at + 1), watch);
    batchStart = at + 1;
    presentCount = 0;
  }
  return batchStart;
}

/** Whether it has a large table, and its properties can be inserted again as they are. */
function isCompactable(dictionary: object, key: string): boolean {
  const count = keyCountOf(dictionary);
  if (count < minLargeSize || !hasPropertyTable(count, key)) return false;
  return Object.isExtensible(dictionary) && !isRedefined(dictionary);
}

/** The engine halves a table that is a quarter full. */
function deletesToShrink(count: number): number {
  return count - propertyCapacity(count) / 4 + deletesPerCheck;
}

function lastNames(dictionary: object): string[] {
  const names = Object.keys(dictionary);
  return names.slice(-deletesToShrink(names.length));
}

function reinsert(dictionary: Properties, names: readonly string[], watch: Watch): void {
  const tableBytes = propertyTableBytes(keyCountOf(dictionary));
  const properties: Entries<string> = {
    has: (name) => Object.hasOwn(dictionary, name),
    get: (name) => dictionary[name],
    remove: (name) => delete dictionary[name],
    put: (name, value) => setOwn(dictionary, name, value),
  };
  watch.memory.makeRoom(tableBytes / 2);
  moveTogether(properties, names, () => watch.memory.makeRoom(tableBytes));
  watch.deleteCount = 0;
}

/** Like `KeyedChanges.moveToEnd`, but all keys leave before any returns. `between` gets their number. */
function moveTogether<Key>(entries: Entries<Key>, keys: readonly Key[], between: (count: number) => void): void {
  // It keeps a hole for each key that is missing, or that occurs again later.
  const values = new Array<unknown>(keys.length);
  let count = 0;
  for (let at = keys.length - 1; at >= 0; at--) {
    const key = keys[at]!;
    if (!entries.has(key)) continue;
    values[at] = entries.get(key);
    entries.remove(key);
    count++;
  }
  between(count);
  for (let at = 0; at < keys.length; at++) if (at in values) entries.put(keys[at]!, values[at]);
}

/** Whether `count` inserts would make the engine copy the table of a Map or Set, and the heap may have no room for that. */
export function lacksSlots({ collection, hasValues }: Table, count: number): boolean {
  const watch = watches.get(collection);
  if (watch === undefined || collection.size < minLargeSize) return false;
  const table = tableOf(collection);
  if (count <= table.freeSlots(collection.size)) return false;
  return !watch.memory.isFree(table.nextCapacity * slotBytes[hasValues ? "Map" : "Set"]);
}

/** Each move uses up a slot of a Map or Set. If it lacks them, this moves the keys to its end with at most one compaction. */
export function moveWithoutGrowth(table: Table, keys: readonly unknown[]): void {
  watches.get(table.collection)!.closeIterators?.(table.collection);
  moveTogether(table, keys, (count) => reserveSlots(table, count));
}

/** Call it before an undo puts deleted keys back into a Map or Set. Open iterators begin again if it is compacted. */
export function reserveSlots(table: Table, count: number): void {
  const { collection, hasValues } = table;
  if (!lacksSlots(table, count) || collection.size + count > tableOf(collection).capacity) return;
  watches.get(collection)!.closeIterators?.(collection);
  const keys = new Array<unknown>(collection.size);
  const values = new Array<unknown>(hasValues ? collection.size : 0);
  let length = 0;
  const keep = (value: unknown, key: unknown): void => {
    keys[length] = key;
    if (hasValues) values[length] = value;
    length++;
  };
  Reflect.apply(hasValues ? mapForEach : setForEach, collection, [keep]);
  noteClear(collection);
  Reflect.apply(hasValues ? mapClear : setClear, collection, []);
  for (let at = 0; at < length; at++) table.put(keys[at], values[at]);
}
