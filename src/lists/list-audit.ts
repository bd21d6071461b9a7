/**
 * Audits the redundant forms of the rows of lists against each other: the rows stored with each key, the index in memory, the ordered entries
 * and counts on disk, and part 0's copies. It reads no sorted file. The simulator says what the files hold, from its own record of all writes.
 */
import type { RowSource } from "../turn/current/turn-keys.ts";
import { decodeTexts } from "../turn/sorted/sleeper-format.ts";
import type { NumberedRows, RowTable, Sleeper, StoredList, StoredRows } from "../turn/state/key-tables.ts";
import type { NodeState } from "../turn/state/node-state.ts";
import { afterAll } from "../turn/state/sorted-texts.ts";
import { decodeCount, type RowCounts } from "./rows/row-counts.ts";
import {
  copiedRowsKey,
  countKeyOf,
  isRowKey,
  rowInEntry,
  rowKey,
  rowPrefix,
  tablesOfList,
} from "./rows/row-entries.ts";
import { areSameRows, groupOfRow, rowsIn, storedRowsOf } from "./rows/row-format.ts";
import type { StoredLists } from "./rows/stored-lists.ts";

/** What the sorted files of a node hold, without the entries that its state has deleted. */
export interface DiskContents {
  sleepers(): Iterable<Pick<Sleeper, "name" | "rows">>;
  rowEntries(): Iterable<[key: string, value: Uint8Array]>;
}

export interface TableOnNode {
  readonly table: NumberedRows;
  readonly disk: DiskContents;
}

/** Describes the first list whose index in memory, or whose ordered entries on disk, differ from the stored rows of its keys. */
export function findWrongList(state: NodeState, stored: StoredLists, disk: DiskContents): string | undefined {
  for (const [id, list] of state.lists ?? []) {
    const isRight = (table: NumberedRows): boolean =>
      isIndexOf(table.rows, stored.indexOf(table.rows)) && hasRightEntries(disk, table, stored.counts);
    if (!tablesOfList(list).every(isRight)) return `readers of the list ${id} get other rows or counts than are stored`;
  }
  return undefined;
}

function isIndexOf(table: RowTable, index: RowSource): boolean {
  const stored = [...table.values()].flatMap(rowsIn).sort();
  if (!areSameRows(stored, index.first(Infinity, "", afterAll))) return false;
  return Map.groupBy(stored, groupOfRow)
    .entries()
    .every(([group, { length }]) => index.count(group) === length);
}

/**
 * Whether the entries of a table in the sorted files match the rows that are stored there with the keys, and the counts
 * match the entries.
 */
function hasRightEntries(disk: DiskContents, table: NumberedRows, stored: RowCounts): boolean {
  const prefix = rowPrefix(table.table);
  const found: string[] = [];
  const counts = new Map<string, number>();
  const addToCount = (key: string, change: number): unknown => counts.set(key, (counts.get(key) ?? 0) + change);
  for (const [key, value] of disk.rowEntries()) {
    if (!key.startsWith(prefix)) continue;
    if (isRowKey(key)) {
      found.push(rowInEntry(key, value));
      addToCount(countKeyOf(key), -1);
    } else addToCount(key, decodeCount(value) ?? Number.NaN);
  }
  for (const key of counts.keys()) addToCount(key, stored.changeOf(key));
  const rows = [...rowsOnDisk(disk, table).values()].flatMap(rowsIn).sort();
  const areCountsRight = [...counts.values()].every((difference) => difference === 0 || Number.isNaN(difference));
  return areCountsRight && rows.length === (table.rowsOnDisk ?? 0) && areSameRows(rows, found.sort());
}

/** The rows that sleepers, or in a copy the keys of another part, have in the sorted files. */
function rowsOnDisk(disk: DiskContents, { table, hasWithdrawnRows }: NumberedRows & Partial<StoredList>): RowTable {
  const found: RowTable = new Map();
  const live = hasWithdrawnRows && new Map(disk.rowEntries());
  for (const { name, rows } of disk.sleepers()) {
    const [first] = rowsIn(rows.get(table));
    if (first !== undefined && live?.has(rowKey(table, first)) !== false) found.set(name, rows.get(table)!);
  }
  const prefix = copiedRowsKey(table, "");
  for (const [key, value] of disk.rowEntries())
    if (key.startsWith(prefix)) found.set(key.slice(prefix.length), storedRowsOf(decodeTexts(value))!);
  return found;
}

/** The names of the first two keys that have rows in the same group. */
export function findKeysInOneGroup(
  keys: Iterable<readonly [name: string, rows: StoredRows | undefined]>,
): string[] | undefined {
  const holders = new Map<string, string>();
  for (const [name, rows] of keys)
    for (const group of rowsIn(rows).map(groupOfRow)) {
      const holder = holders.getOrInsert(group, name);
      if (holder !== name) return [holder, name];
    }
  return undefined;
}

/** The first key that has other rows in a list than in part 0's copy of that list. */
export function findMiscopiedKey(own: TableOnNode, copy: TableOnNode): string | undefined {
  const rows = allRows(own);
  const copied = allRows(copy);
  return [...rows.keys(), ...copied.keys()].find((name) => !areSameRows(rows.get(name), copied.get(name)));
}

function allRows({ disk, table }: TableOnNode): RowTable {
  return new Map([...rowsOnDisk(disk, table), ...table.rows]);
}
