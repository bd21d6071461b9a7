/**
 * Reads the rows that one table (a list, or part 0's copy of another part's list) has in the sorted files. No key wakes
 * for that. All reads may throw MK_LOG_DAMAGED.
 */
import type { KeyRange } from "../../base/sorted-files.ts";
import type { MayWait } from "../../turn/running/needs.ts";
import type { RowSource } from "../../turn/current/turn-keys.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { NumberedRows } from "../../turn/state/key-tables.ts";
import type { RowCounts } from "./row-counts.ts";
import { countKey, isRowKey, rowInEntry, rowPrefix } from "./row-entries.ts";
import { isOnePosition } from "./row-format.ts";
import { terminator } from "./sortable.ts";

/** Reads rows of one group for a turn. If a read would have to wait for the disk, the turn is undone and runs again. */
export class RowsOnDisk implements RowSource {
  readonly #turn: MayWait;
  readonly #store: SortedStore;
  readonly #counts: RowCounts;
  readonly #table: number;

  constructor(turn: MayWait, store: SortedStore, counts: RowCounts, table: number) {
    this.#turn = turn;
    this.#store = store;
    this.#counts = counts;
    this.#table = table;
  }

  count(group: string): number {
    return this.#counts.count(countKey(this.#table, group), this.#turn);
  }

  first(limit: number, from: string, below: string): string[] {
    return this.#read(limit, { from, below });
  }

  last(limit: number, from: string, below: string): string[] {
    return this.#read(limit, { from, below, reverse: true });
  }

  #read(limit: number, range: KeyRange): string[] {
    if (range.from >= range.below) return [];
    const keys = inTable(this.#table, range);
    return this.#findInBuffer(keys) ?? this.#store.decodeInTurn(this.#turn, keys, limit, rowInEntry);
  }

  /**
   * Answers for a range of one position, if the write buffer has it. The index of a spare asks for one after each write, which then needs
   * no search of the files.
   */
  #findInBuffer(keys: KeyRange): string[] | undefined {
    const key = keys.from + terminator;
    const value = isOnePosition(keys) ? this.#store.buffer?.get(key) : undefined;
    if (value === undefined) return undefined;
    return value === null ? [] : [rowInEntry(key, value)];
  }
}

/** The rows of a range, which may span groups. Reads lazily, and waits for the disk if necessary. */
export function* scanRowsOnDisk(
  store: Pick<SortedStore, "scan">,
  rows: NumberedRows,
  range: KeyRange,
): Iterable<string> {
  if (!hasRowsOnDisk(rows) || range.from >= range.below) return;
  for (const [key, value] of store.scan(inTable(rows.table, range))) if (isRowKey(key)) yield rowInEntry(key, value);
}

export function hasRowsOnDisk({ rowsOnDisk = 0 }: NumberedRows): boolean {
  return rowsOnDisk > 0;
}

function inTable(table: number, range: KeyRange): KeyRange {
  const prefix = rowPrefix(table);
  return { ...range, from: prefix + range.from, below: prefix + range.below };
}
