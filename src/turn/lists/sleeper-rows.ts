/**
 * Moves rows with their key: into the sorted files when it falls asleep, and back when it wakes or is erased. The sleeper's header has a
 * second copy of them, so waking reads one entry however many rows the key has, and writing a row never reads the disk.
 */
import type { SleeperHeader } from "../sorted/sleeper-format.ts";
import type { SortedStore } from "../sorted/sorted-store.ts";
import type { StoredList, StoredRows } from "../state/key-tables.ts";
import type { NodeState } from "../state/node-state.ts";
import { deleteRowEntries, moveToDisk, moveToHeap, packRows } from "./row-entries.ts";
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

/** A rebuild changes rows without using their key. */
export function stillHasRows({ lists }: NodeState, name: string, packed: KeyRows): boolean {
  for (const { table, rows } of lists?.values() ?? [])
    if (!areSameRows(rows.get(name), packed.get(table))) return false;
  return true;
}

export function rowsFallAsleep(state: NodeState, name: string, packed: KeyRows): void {
  for (const [list] of listsWith(state, packed)) moveToDisk(list, name);
}

/** For a key that has stayed awake although its entries were written. */
export function deletePackedRows(store: SortedStore, packed: KeyRows): void {
  for (const [table, rows] of packed) deleteRowEntries(store, table, rows);
}

export function rowsWake(state: NodeState, store: SortedStore, name: string, packed: KeyRows): void {
  for (const [list, rows] of listsWith(state, packed)) moveToHeap(store, list, name, rows);
}

/** Leaves out the rows of lists that were removed while the key slept. */
function* listsWith({ lists }: NodeState, packed: KeyRows): Iterable<[StoredList, StoredRows]> {
  for (const list of lists?.values() ?? []) if (packed.has(list.table)) yield [list, packed.get(list.table)!];
}
