/** What the tests of sorted files share: a disk with a directory, files made from entries, and a model of a list of files. */
import type { MaceKenError } from "#maceken/base/error.js";
import type { KeyRange, SortedEntry, SortedFileId } from "#maceken/base/sorted-files.js";
import { sortedName } from "#maceken/log/disk/file-names.js";
import { writeSortedFile } from "#maceken/log/sorted/whole-file.js";
import { TestDisk } from "../lib/test-disk.ts";

export const directory = "/data";
export const everything: KeyRange = { from: "", below: "\uffff".repeat(20) };

export function newDisk(): TestDisk {
  const disk = new TestDisk();
  disk.makeDirectory(directory);
  return disk;
}

export const idOf = (number: number): SortedFileId => ({ number, salt: Math.imul(number, 0x9e3779b1) >>> 0 });
export const pathOf = (number: number): string => `${directory}/${sortedName(number)}`;
export const keyOf = (index: number): string => `key/${String(index).padStart(7, "0")}`;

/** Bytes that differ for each seed, and for each position. */
export function valueFor(seed: number, length: number): Uint8Array {
  const value = new Uint8Array(length);
  for (let at = 0; at < length; at++) value[at] = Math.imul(seed + at, 0x9e3779b1) >>> 24;
  return value;
}

/** The keys with the indexes `from <= index < below`. Without a length they are tombstones. */
export function entriesOf(from: number, below: number, valueBytes?: number): SortedEntry[] {
  return Array.from({ length: below - from }, (_, at) => [
    keyOf(from + at),
    valueBytes === undefined ? null : valueFor(from + at, valueBytes),
  ]);
}

export function put(disk: TestDisk, number: number, entries: Iterable<SortedEntry>): SortedFileId {
  const sorted = [...entries].sort(([a], [b]) => (a < b ? -1 : 1));
  writeSortedFile(disk, directory, idOf(number), sorted);
  return idOf(number);
}

export function first<T>(count: number, items: Iterable<T>): T[] {
  const taken: T[] = [];
  for (const item of items) if (taken.push(item) === count) break;
  return taken;
}

export const isDamage = (error: unknown): boolean => (error as MaceKenError).code === "MK_LOG_DAMAGED";
