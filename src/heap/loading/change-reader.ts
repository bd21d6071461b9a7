/**
 * Reads the changes that patch-changes.ts wrote and applies them to the object, unless the object already has a newer
 * state. Positions are checked against the object: bytes that do not fit are a DecodeError.
 */
import type { Reader } from "../../codec/reader.ts";
import { tag } from "../../codec/tags.ts";
import { noteClear, noteDelete } from "../changes/hash-tables.ts";
import { operation } from "../changes/keyed-changes.ts";
import { arrayForm } from "../images/patch-changes.ts";
import { addToKeyCount, keyCountOf } from "../objects/key-counts.ts";
import { setOwn } from "../objects/own-properties.ts";
import type { Kind } from "../objects/shapes.ts";
import type { TableWatch } from "./table-watch.ts";

type ReadSlot = () => unknown;

export interface KeyedTarget {
  readonly hasValues: boolean;
  get(key: unknown): unknown;
  set(key: unknown, value: unknown): void;
  delete(key: unknown): void;
  clear(): void;
}

const { get: mapGet, set: mapSet, delete: mapDelete, clear: mapClear } = Map.prototype;
const { add: setAdd, delete: setDelete, clear: setClear } = Set.prototype;

/** Changes a collection with the engine's own methods, because a subclass may override them. */
export function keyedTarget(object: object, tables?: TableWatch): KeyedTarget {
  if (object instanceof Map) {
    return {
      hasValues: true,
      get: (key) => mapGet.call(object, key),
      set(key, value) {
        tables?.beforeEntry(object, key);
        mapSet.call(object, key, value);
      },
      delete(key) {
        noteDelete(object, key);
        mapDelete.call(object, key);
      },
      clear() {
        noteClear(object);
        mapClear.call(object);
      },
    };
  }
  if (object instanceof Set) {
    return {
      hasValues: false,
      get: () => undefined,
      set(key) {
        tables?.beforeEntry(object, key);
        setAdd.call(object, key);
      },
      delete(key) {
        noteDelete(object, key);
        setDelete.call(object, key);
      },
      clear() {
        noteClear(object);
        setClear.call(object);
      },
    };
  }
  const dictionary = object as Record<string, unknown>;
  return {
    hasValues: true,
    get: (key) => dictionary[key as string],
    set(key, value) {
      if (!Object.hasOwn(dictionary, key as string)) {
        tables?.beforeProperty(keyCountOf(dictionary), key as string);
        addToKeyCount(dictionary, 1);
      }
      setOwn(dictionary, key as string, value);
    },
    delete(key) {
      tables?.beforeDelete(dictionary, key as string);
      addToKeyCount(dictionary, -1);
      delete dictionary[key as string];
    },
    clear: () => {},
  };
}

/** Whether the next slot has only the end of a string (images/logged-texts.ts). */
export function isAppended(reader: Reader): boolean {
  return reader.bytes[reader.at] === tag.appended;
}

/**
 * Reads an appended string. `before` is the value that the slot had, which may be anything if the snapshot has a later
 * state of a large collection; a later patch then sets the right value.
 */
export function readAppended(reader: Reader, before: unknown): string {
  reader.u8();
  const keptLength = reader.uint();
  const end = reader.string();
  if (typeof before !== "string") return end;
  return before.length === keptLength ? before + end : before.slice(0, keptLength) + end;
}

export function readKeyedChanges(
  reader: Reader,
  readSlot: ReadSlot,
  target: KeyedTarget | undefined,
  hasValues: boolean,
): void {
  const count = reader.u32();
  for (let i = 0; i < count; i++) {
    const kind = reader.u8();
    if (kind === operation.clear) {
      target?.clear();
      continue;
    }
    const key = readSlot();
    if (kind === operation.delete) target?.delete(key);
    else if (kind !== operation.set) reader.fail("unknown change of a collection");
    else if (!hasValues) target?.set(key, undefined);
    else {
      const value = isAppended(reader) ? readAppended(reader, target?.get(key)) : readSlot();
      target?.set(key, value);
    }
  }
}

/** `array` is undefined if the array already has a newer state. The changes are then read and dropped. */
export function readArrayChanges(reader: Reader, readSlot: ReadSlot, array: unknown[] | undefined): void {
  const form = reader.u8();
  if (form === arrayForm.piece) return readPiece(reader, readSlot, array);
  if (form !== arrayForm.elements) reader.fail("unknown change of an array");
  const shift = reader.uint();
  const length = reader.uint();
  const runs = reader.uint();
  if (array !== undefined) {
    if (shift > array.length) reader.fail("more elements gone than there were");
    if (shift > 0) array.splice(0, shift);
    if (length < array.length) array.length = length;
  }
  let at = 0;
  for (let run = 0; run < runs; run++) {
    at += reader.uint();
    const count = reader.count();
    for (let i = 0; i < count; i++, at++) {
      const value = isAppended(reader) ? readAppended(reader, array?.[at]) : readSlot();
      if (array === undefined) continue;
      if (at > array.length) reader.fail("an element behind the end");
      if (at === array.length) array.push(value);
      else array[at] = value;
    }
  }
  if (array !== undefined && array.length !== length) reader.fail("an array is not as long as it should be");
}

function readPiece(reader: Reader, readSlot: ReadSlot, array: unknown[] | undefined): void {
  const start = reader.uint();
  const gone = reader.uint();
  const values = reader.list(readSlot);
  if (array === undefined) return;
  if (start + gone > array.length) reader.fail("a piece behind the end");
  const tail = array.slice(start + gone);
  array.length = start;
  for (const value of values) array.push(value);
  for (const value of tail) array.push(value);
}

export function readByteChanges(reader: Reader, buffer: ArrayBuffer | undefined): void {
  const count = reader.count(2);
  for (let i = 0; i < count; i++) readBytes(reader, buffer);
}

function readBytes(reader: Reader, buffer: ArrayBuffer | undefined): void {
  const start = reader.uint();
  const bytes = reader.blob();
  if (buffer === undefined) return;
  if (start + bytes.length > buffer.byteLength) reader.fail("bytes behind the end");
  new Uint8Array(buffer).set(bytes, start);
}

/** Reads a part of a large object's image (large-image.ts). */
export function readCollection(
  reader: Reader,
  readSlot: ReadSlot,
  object: object,
  kind: Kind,
  tables?: TableWatch,
): void {
  if (kind === "map" || kind === "set") {
    const target = keyedTarget(object, tables);
    const count = reader.u32();
    for (let i = 0; i < count; i++) {
      const key = readSlot();
      target.set(key, target.hasValues ? readSlot() : undefined);
    }
  } else if (kind === "denseArray") {
    const count = reader.u32();
    for (let i = 0; i < count; i++) (object as unknown[]).push(readSlot());
  } else if (kind === "arrayBuffer") readBytes(reader, object as ArrayBuffer);
  else reader.fail("a part of something that has no parts");
}
