/**
 * Writes the changes that a turn made in one object, where they are smaller than its whole content: operations on keys,
 * runs of elements, pieces of bytes. Only for objects that the reader already knows; change-reader.ts reads the
 * changes. Values are those at the end of the turn.
 */
import type { Writer } from "../../codec/writer.ts";
import type { ArrayChanges } from "../changes/array-changes.ts";
import { type ByteChanges, pageBytes } from "../changes/byte-changes.ts";
import { type KeyedChanges, operation, puts } from "../changes/keyed-changes.ts";
import { addedElementBytes, addedEntryBytes } from "./load-size.ts";
import type { LoggedTexts } from "./logged-texts.ts";

/** The patch that is being written (patch-writer.ts). */
export interface ChangeWriter {
  readonly writer: Writer;
  /** How much memory a loader needs for what was written. */
  loadBytes: number;
  readonly texts: LoggedTexts;
  writeSlot(value: unknown): void;
  writeSlotAt(slot: unknown, value: unknown): void;
  /** True for an object that a reader of the log does not know. */
  isUnknown(value: unknown): boolean;
}

/** Returns about how many keys the collection has gained. */
export function writeKeyedChanges(patch: ChangeWriter, changes: KeyedChanges): number {
  const { writer } = patch;
  const countAt = writer.leaveRoom(4);
  let count = 0;
  let inserted = 0;
  let deleted = 0;
  const { operations, keys } = changes;
  for (let i = 0; i < operations.length; i++) {
    const kind = operations[i]!;
    const key = keys[i];
    // Skip a key that was set and is gone again, and the deletion of a key that existed only within the turn.
    if (puts(kind) && !changes.has(key)) continue;
    if (kind === operation.delete && patch.isUnknown(key)) continue;
    count++;
    writer.u8(puts(kind) ? operation.set : kind);
    if (kind === operation.clear) {
      patch.texts.forgetSlots();
      continue;
    }
    if (kind === operation.insert) inserted++;
    else if (kind === operation.delete) deleted++;
    patch.writeSlot(key);
    if (kind === operation.insert || kind === operation.delete) patch.texts.forgetSlot(key);
    if (!puts(kind) || !changes.hasValues) continue;
    if (kind === operation.insert) patch.writeSlot(changes.get(key));
    else patch.writeSlotAt(key, changes.get(key));
  }
  writer.patchU32(countAt, count);
  patch.loadBytes += inserted * addedEntryBytes;
  return inserted - deleted;
}

/** The two forms of an array's changes: elements changed in place, or a splice of any length. */
export const arrayForm = { elements: 0, piece: 1 } as const;

export function writeArrayChanges(patch: ChangeWriter, changes: ArrayChanges): void {
  const { array, whole, front } = changes;
  patch.loadBytes += Math.max(0, array.length - changes.length) * addedElementBytes;
  const shift = front.length;
  if (shift > 0 || array.length < changes.length) patch.texts.forgetSlots();
  if (whole !== undefined) return writeArrayDifference(patch, array, whole);
  const changed: number[] = [];
  for (const slot of changes.positionsInOrder) {
    const index = changes.oldIndexes[slot]! - shift;
    if (index < array.length && !Object.is(array[index], changes.oldValues[slot])) changed.push(index);
  }
  for (let index = changes.length - shift; index < array.length; index++) changed.push(index);
  writeElements(patch, array, shift, changed, changes.length - shift);
}

/** False if an element was deleted, or written beyond the end, which leaves a hole. */
export function isStillDense({ array, whole, length, front, oldIndexes }: ArrayChanges): boolean {
  if (whole !== undefined) {
    for (let i = 0; i < array.length; i++) if (array[i] === undefined && !Object.hasOwn(array, i)) return false;
    return true;
  }
  for (let i = 0; i < oldIndexes.length; i++) {
    const index = oldIndexes[i]! - front.length;
    if (index < array.length && array[index] === undefined && !Object.hasOwn(array, index)) return false;
  }
  for (let index = length - front.length; index < array.length; index++)
    if (array[index] === undefined && !Object.hasOwn(array, index)) return false;
  return true;
}

/** Writes the difference between two dense arrays. */
function writeArrayDifference(patch: ChangeWriter, array: readonly unknown[], before: readonly unknown[]): void {
  if (array.length === before.length) {
    const changed: number[] = [];
    for (let i = 0; i < array.length; i++) if (!Object.is(array[i], before[i])) changed.push(i);
    return writeElements(patch, array, 0, changed, before.length);
  }
  patch.texts.forgetSlots();
  const shorter = Math.min(array.length, before.length);
  let same = 0;
  while (same < shorter && Object.is(array[same], before[same])) same++;
  let tail = 0;
  while (tail < shorter - same && Object.is(array[array.length - 1 - tail], before[before.length - 1 - tail])) tail++;
  const { writer } = patch;
  writer.u8(arrayForm.piece);
  writer.uint(same);
  writer.uint(before.length - tail - same);
  writer.uint(array.length - tail - same);
  for (let i = same; i < array.length - tail; i++) patch.writeSlot(array[i]);
}

/**
 * Writes how many elements were removed at the front, the final length, then runs of changed elements: gap since the
 * last run, length, values. Elements from `firstNew` on were added.
 */
function writeElements(
  patch: ChangeWriter,
  array: readonly unknown[],
  shift: number,
  changed: readonly number[],
  firstNew: number,
): void {
  const { writer } = patch;
  writer.u8(arrayForm.elements);
  writer.uint(shift);
  writer.uint(array.length);
  let runs = 0;
  for (let i = 0; i < changed.length; i++) if (i === 0 || changed[i] !== changed[i - 1]! + 1) runs++;
  writer.uint(runs);
  let end = 0;
  for (let i = 0; i < changed.length;) {
    let until = i + 1;
    while (until < changed.length && changed[until] === changed[until - 1]! + 1) until++;
    writer.uint(changed[i]! - end);
    writer.uint(until - i);
    for (; i < until; i++) {
      const index = changed[i]!;
      if (index < firstNew) patch.writeSlotAt(index, array[index]);
      else patch.writeSlot(array[index]);
    }
    end = changed[until - 1]! + 1;
  }
}

/** Writes the changed pieces, each with its position and bytes. */
export function writeByteChanges(patch: ChangeWriter, changes: ByteChanges): void {
  const { writer } = patch;
  const pieces: { start: number; end: number }[] = [];
  for (const page of [...changes.pages.keys()].sort((a, b) => a - b)) {
    const difference = changes.difference(page);
    if (difference !== undefined)
      pieces.push({ start: page * pageBytes + difference.from, end: page * pageBytes + difference.to });
  }
  writer.uint(pieces.length);
  for (const { start, end } of pieces) {
    writer.uint(start);
    writer.blob(changes.bytes.subarray(start, end));
  }
}
