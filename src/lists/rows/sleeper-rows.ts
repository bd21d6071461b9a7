/**
 * Moves the rows of lists with their key: into the sorted files when it falls asleep, and back when it wakes or is
 * erased. The header of the sleeping key's own entry has a second copy of them, so waking reads one entry however many
 * rows the key has, and writing a row never reads the disk.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { SleeperHeader } from "../../turn/sorted/sleeper-format.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { StoredList, StoredRows } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { deleteRowEntries, moveToDisk, moveToHeap, packRows, removeFromDisk, rowKey } from "./row-entries.ts";
import { areSameRows, rowsIn } from "./row-format.ts";

/** What the table and the index need for a row, beside its text. */
const bytesPerRow = 100;

type KeyRows = SleeperHeader["rows"];

/** The rows of a key that is awake. */
export function rowsOfKey({ lists }: NodeState, name: string): KeyRows {
  const found = new Map<number, StoredRows>();
  for (const { table, rows } of lists?.values() ?? []) if (rows.has(name)) found.set(table, rows.get(name)!);
  return found;
}

/** About how much memory the rows take. */
export function bytesOfRows(all: Iterable<StoredRows>): number {
  let bytes = 0;
  for (const rows of all) for (const row of rowsIn(rows)) bytes += row.length + bytesPerRow;
  return bytes;
}

/** Adds the entries of a key's rows to a batch, and returns the rows for its header. */
export function packRowsOfKey(state: NodeState, name: string, entries: Map<string, Uint8Array>): KeyRows {
  const packed = rowsOfKey(state, name);
  for (const [table, rows] of packed) packRows(table, rows, entries);
  return packed;
}

/**
 * Whether the key's rows are still those that were packed. A rebuild may have changed them without a turn of the key.
 */
export function stillHasRows({ lists }: NodeState, name: string, packed: KeyRows): boolean {
  return lists?.values().every(({ table, rows }) => areSameRows(rows.get(name), packed.get(table))) ?? true;
}

export function rowsFallAsleep({ lists }: NodeState, name: string): void {
  for (const list of lists?.values() ?? []) if (list.rows.has(name)) moveToDisk(list, name);
}

/** For a key that has stayed awake although its entries were written. */
export function deletePackedRows(store: SortedStore, packed: KeyRows): void {
  for (const [table, rows] of packed) deleteRowEntries(store, table, rows);
}

/** Leaves out the rows of lists that were removed while the key slept. */
export function rowsWake({ lists }: NodeState, store: SortedStore, name: string, packed: KeyRows): void {
  for (const list of lists?.values() ?? []) {
    const rows = rowsOfSleeper(store, list, packed);
    if (rows !== undefined) moveToHeap(store, list, name, rows);
  }
}

/** The rows in a sleeper's header, unless they were withdrawn. Errors: MK_LOG_DAMAGED. */
export function rowsOfSleeper(store: SortedStore, list: StoredList, packed: KeyRows): StoredRows | undefined {
  const rows = packed.get(list.table);
  if (rows === undefined || list.hasWithdrawnRows !== true) return rows;
  return store.get(rowKey(list.table, rowsIn(rows)[0]!)) === undefined ? undefined : rows;
}

/** Takes a sleeper out of a list although it cannot wake. Its header stays as it is. */
export function withdrawRows(store: SortedStore, list: StoredList, rows: StoredRows): void {
  touch(list).hasWithdrawnRows = true;
  removeFromDisk(store, list, rows);
}
