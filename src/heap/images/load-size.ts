/**
 * Estimates how much of the engine's heap the loader needs for the contents of a snapshot or a patch. That can be far
 * more than their bytes in the log, and more than the same objects take in the running process: a loader keeps every
 * object until it has read the whole log, and makes a copy of each string that it does not recognise.
 *
 * The sizes are those of V8 with pointers of 8 bytes, for objects as loading/ makes them. test/memory/load-size.test.ts
 * compares them with a real heap.
 */
import { capacityFor, hasPropertyTable, propertyTableBytes } from "../changes/hash-tables.ts";
import { isIndex } from "../objects/own-properties.ts";
import type { Kind, Shape } from "../objects/shapes.ts";

const wordBytes = 8;
/** A fraction, or an integer beyond 32 bits, is an object of its own. */
export const boxedNumberBytes = 16;
/** An element or entry that is added to a collection, with its share of the unused capacity. */
export const addedElementBytes = 12;
export const addedEntryBytes = 56;
/** A ref with the entries that find it by its address. */
export const refBytes = 900;
/** The engine keeps the properties of an object with more fields than this in a hash table. */
const maxFastFields = 45;
/** An entry in the loader's list of objects that it finishes at the end. */
const listedBytes = 80;
/** The engine lists keys in two arrays, and makes a string for each integer key. */
const listedNameBytes = 2 * wordBytes;
const indexTextBytes = 32;
export const maxListedKeyBytes = listedNameBytes + indexTextBytes;
/** A guess at the value that the program's `decode` makes. */
const decodedBytes = 400;

/** The sizes of empty objects, with their marks and their entries in the loader's table. */
const emptyBytes: Readonly<Record<Kind, number>> = {
  object: 72,
  instance: 64,
  dictionary: 104,
  nullObject: 200,
  nullDictionary: 200,
  denseArray: 80,
  array: 104,
  map: 256,
  set: 224,
  date: 930,
  regexp: 170,
  error: 1250,
  arrayBuffer: 130,
  typedArray: 150,
  arrayChanges: 0,
  dictionaryChanges: 0,
  byteChanges: 0,
};

/** An object with its fields, but without its elements or entries, and without the values that these hold. */
export function objectBytes(shape: Shape): number {
  return (shape.loadBytes ??= bytesOfShape(shape));
}

function bytesOfShape({ kind, record, keys, classes, integrity }: Shape): number {
  const fields = classes.reduce((sum, { privates }) => sum + privates.length, keys.length);
  const isHashed = kind === "nullObject" || fields > maxFastFields;
  let bytes = emptyBytes[kind] + (isHashed ? entriesBytes("dictionary", fields) : fields * wordBytes);
  if (integrity !== 0) bytes += listedBytes;
  if (record === undefined) return bytes;
  if (!record.isPlain) bytes += 32;
  if (record.volatiles.size > 0) bytes += listedBytes;
  if (record.info?.codec !== undefined) bytes += decodedBytes;
  return bytes;
}

/** The definition of a shape, with the engine's own description of its objects. */
export function definitionBytes({ keys }: Shape): number {
  return 560 + 150 * keys.length;
}

/** The elements or entries of a whole collection. The engine's tables have room for a power of two. */
export function entriesBytes(kind: Kind, count: number): number {
  if (count === 0) return 0;
  if (kind === "denseArray") return 16 + count * wordBytes;
  if (kind === "map") return (capacityFor(count) - 4) * 28;
  if (kind === "set") return (capacityFor(count) - 4) * 20;
  return capacityFor(count * 1.5) * 24;
}

/** An array whose elements were added one by one. The engine makes room for half as many again whenever it is full. */
export function grownArrayBytes(length: number): number {
  let capacity = 0;
  while (capacity < length) capacity = Math.floor(1.5 * (capacity + 1)) + 16;
  return capacity * wordBytes;
}

/** A whole dictionary with these keys, without their text and its values. */
export function dictionaryBytes(names: readonly string[]): number {
  if (names.length <= 10_000) return entriesBytes("dictionary", names.length);
  // The growth guard counts the next table this many keys early, and a snapshot must not forget it.
  const count = names.length + 1_024;
  const last = names.at(-1)!;
  const ownBytes = hasPropertyTable(count, last) ? propertyTableBytes(count) : Number(last) * addedElementBytes;
  // The text of an integer key exists only in a list of the keys, and the caller counts it.
  const countedBytes = isIndex(last) ? count * textBytes(last.length) : 0;
  return ownBytes + transientDictionaryBytes(count, last) - countedBytes;
}

/**
 * The memory that a large dictionary with keys like this one needs for a moment: for its previous table while it is
 * loaded, or for the list of its keys while a snapshot or the audit reads it. A quarter of the previous table is not
 * counted, because a growing table may use more of the heap's margin than the state may.
 */
export function transientDictionaryBytes(count: number, key: string): number {
  const previousTableBytes = hasPropertyTable(count, key) ? propertyTableBytes(count) / 2 : 0;
  return Math.max(0.75 * previousTableBytes, count * (isIndex(key) ? maxListedKeyBytes : listedNameBytes));
}

/** A large Map or Set whose table has `capacity` slots in the running process. */
export function largeTableBytes(kind: Kind, size: number, capacity: number): number {
  const tableBytes = entriesBytes(kind, size);
  if (size <= 200_000) return tableBytes;
  // While a table is doubled for the last time, the one before still exists.
  const loadedBytes = 1.5 * tableBytes;
  if (capacity <= capacityFor(size)) return loadedBytes;
  // Deletes have made the running table double early. The loader's table doubles later, at a turn that does not know it.
  const freeSlots = capacityFor(size) - size;
  return Math.max(loadedBytes, 3 * tableBytes - freeSlots * addedEntryBytes);
}

/** The memory that a Map or Set of this size needs soon, because it doubles its table when that is full. */
export function growthBytes(kind: Kind, size: number): number {
  return size >= (15 / 16) * capacityFor(size) ? 2 * entriesBytes(kind, size) : 0;
}

/** A string or bigint that takes `logBytes` in the log, where characters have one or two bytes as they do in memory. */
export function textBytes(logBytes: number): number {
  return logBytes + 18;
}

/** The room for objects in one of the engine's pages. An object of more than half a page gets memory of its own. */
const pageBytes = 255 * 1024;
const maxInPageBytes = 128 * 1024;

/**
 * An object's share of the gap that is left in a page with objects of its size. The engine counts whole pages against its
 * limit, and a page holds only two strings of 90 KB.
 */
export function gapBytes(bytes: number): number {
  if (bytes < 8 * 1024 || bytes > maxInPageBytes) return 0;
  return Math.floor(pageBytes / Math.floor(pageBytes / bytes)) - bytes;
}
