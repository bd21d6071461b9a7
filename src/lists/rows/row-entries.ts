/**
 * The entries that the rows of lists have in the sorted files (the node's LSM tree). Stored data depend on this format.
 *
 *   r TABLE " " GROUP POSITION   the value of a row (row-format.ts)
 *   r TABLE " " GROUP U+FFFF     the number of the group's rows in the files (row-counts.ts). It follows the last of them.
 *   o TABLE " " NAME             in part 0: all rows that a key of another part has in a copy
 *
 * TABLE is the number of a list's own rows, or of one of the *copies* that part 0 has of other parts' rows
 * (global-rows.ts). No number is used twice, so the entries of a table that has left the state are invisible at once,
 * and a merge drops them.
 */
import type { EntryExpiry, KeyRange } from "../../base/sorted-files.ts";
import { readNarrow } from "../../codec/narrow-text.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import { bytesOfText } from "../../turn/sorted/write-buffer.ts";
import type { ListCopy, NumberedRows, StoredList, StoredRows } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import { rowsIn, withoutValue } from "./row-format.ts";
import { endOfSequence } from "./sortable.ts";

export const allRowEntries: readonly KeyRange[] = [
  { from: "o", below: "p" },
  { from: "r", below: "s" },
];

export function newTable(state: NodeState): NumberedRows {
  const table = (state.lastRowTable ?? 0) + 1;
  touch(state).lastRowTable = table;
  return { table, rows: new Map() };
}

/** The list's own rows, and its copies. */
export function tablesOfList(list: StoredList): (StoredList | ListCopy)[] {
  return [list, ...(list.copies?.values() ?? [])];
}

/** The rows of all lists, and their copies. */
export function* tablesOf({ lists }: NodeState): Iterable<NumberedRows> {
  for (const list of lists?.values() ?? []) yield* tablesOfList(list);
}

export function rowTablesOf(state: NodeState): EntryExpiry["rowTables"] {
  return { last: state.lastRowTable ?? 0, live: new Set(Array.from(tablesOf(state), ({ table }) => table)) };
}

/** Returns a test for the entries of tables that the state no longer has. It stays right when the state changes. */
export function findsDroppedRows({ last, live }: EntryExpiry["rowTables"]): (key: string) => boolean {
  return (key) => (key[0] === "r" || key[0] === "o") && tableInKey(key) <= last && !live.has(tableInKey(key));
}

// ---- keys and values

export function rowPrefix(table: number): string {
  return `r${table} `;
}

export function tableInKey(key: string): number {
  return Number.parseInt(key.slice(1, key.indexOf(" ")), 10);
}

export function isRowKey(key: string): boolean {
  return key[0] === "r" && !key.endsWith(afterAll);
}

export function countKey(table: number, group: string): string {
  return rowPrefix(table) + group + afterAll;
}

/** The key of the count that includes this row. */
export function countKeyOf(rowKey: string): string {
  return groupInKey(rowKey) + afterAll;
}

/** The beginning of a row's key, with its table and its group. */
export function groupInKey(rowKey: string): string {
  return rowKey.slice(0, endOfSequence(rowKey, rowKey.indexOf(" ") + 1));
}

export function copiedRowsKey(table: number, name: string): string {
  return `o${table} ${name}`;
}

export function rowKey(table: number, row: string): string {
  return rowPrefix(table) + withoutValue(row);
}

export function rowInEntry(key: string, value: Uint8Array): string {
  return key.slice(key.indexOf(" ") + 1) + readNarrow(value);
}

// ---- moving the rows of one key

/** Adds the entries of the rows to a batch. */
export function packRows(table: number, rows: StoredRows, entries: Map<string, Uint8Array>): void {
  for (const row of rowsIn(rows)) {
    const position = withoutValue(row);
    entries.set(rowPrefix(table) + position, bytesOfText(row.slice(position.length)));
  }
}

export function deleteRowEntries(store: SortedStore, table: number, rows: StoredRows): void {
  for (const row of rowsIn(rows)) store.delete(rowKey(table, row));
}

/** In the turn that lists the file with the key's rows. */
export function moveToDisk(table: NumberedRows, name: string): void {
  touch(table).rowsOnDisk = (table.rowsOnDisk ?? 0) + rowsIn(table.rows.get(name)).length;
  table.rows.delete(name);
}

export function removeFromDisk(store: SortedStore, table: NumberedRows, rows: StoredRows): void {
  deleteRowEntries(store, table.table, rows);
  touch(table).rowsOnDisk = table.rowsOnDisk! - rowsIn(rows).length;
}

/** Writes only the entries that differ. */
export function replaceOnDisk(
  store: SortedStore,
  table: NumberedRows,
  before: StoredRows | undefined,
  after: StoredRows | undefined,
): void {
  const prefix = rowPrefix(table.table);
  const gone = new Map<string, string>();
  for (const row of rowsIn(before)) gone.set(withoutValue(row), row);
  for (const row of rowsIn(after)) {
    const position = withoutValue(row);
    const former = gone.get(position);
    gone.delete(position);
    if (former === undefined) store.put(prefix + position, row.slice(position.length));
    else if (former !== row) store.replace(prefix + position, row.slice(position.length));
  }
  for (const position of gone.keys()) store.delete(prefix + position);
  const growth = rowsIn(after).length - rowsIn(before).length;
  if (growth !== 0) touch(table).rowsOnDisk = (table.rowsOnDisk ?? 0) + growth;
}

export function moveToHeap(store: SortedStore, table: NumberedRows, name: string, rows: StoredRows): void {
  removeFromDisk(store, table, rows);
  table.rows.set(name, rows);
}
