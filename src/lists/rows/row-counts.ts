/**
 * Counts the rows that each group of a list has in the sorted files. The files have a count for each group. A reader subtracts the rows
 * that have a tombstone in the write buffer, and adds the buffer's own rows. So a turn never changes a count: each new file brings the
 * counts of the groups that it changes, and the name of a group leaves the files together with its last row.
 */
import { assert } from "../../base/assert.ts";
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import type { MayWait } from "../../turn/running/needs.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { SortedBatch } from "../../turn/sorted/write-buffer.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import type { TableIndex, WatchedTable } from "../../turn/state/table-watcher.ts";
import { findsDroppedRows, groupInKey, isRowKey, rowTablesOf } from "./row-entries.ts";
import { Counts } from "../../base/collections/churn-map.ts";

/**
 * A *sweep* writes a new file in slices between turns. One slice reads this many counts, or passes this many entries.
 */
const perSlice = { counts: 100, entries: 2_000 } as const;

/**
 * Stands for a count whose earlier value could not be read. Readers then scan the rows to count them, until a later
 * sweep stores a count again.
 */
const unknownCount = new Uint8Array(0);

const scratch = new Writer(16);

export function encodeCount(count: number): Uint8Array {
  scratch.reset();
  scratch.uint(count);
  return scratch.copy();
}

/** Undefined for a count that is unknown. */
export function decodeCount(bytes: Uint8Array): number | undefined {
  return bytes.length === 0 ? undefined : new Reader(bytes).uint();
}

/** Counts the rows among the write buffer's entries or among its tombstones, in memory. */
class RowsByGroup implements TableIndex<string, string> {
  readonly countsKeys = true;
  #counts = new Counts<string>();

  fill(table: WatchedTable<string, string>): void {
    this.#counts = new Counts();
    for (const key of table.keys()) this.add(key);
  }

  add(key: string): void {
    if (isRowKey(key)) this.#counts.add(groupInKey(key), 1);
  }

  remove(key: string): void {
    if (isRowKey(key)) this.#counts.add(groupInKey(key), -1);
  }

  count(countKey: string): number {
    const count = this.#counts.get(countKey.slice(0, -afterAll.length));
    assert(count >= 0, "only rows that were counted are removed");
    return count;
  }
}

export class RowCounts {
  readonly deleted = new RowsByGroup();
  readonly buffered = new RowsByGroup();
  readonly #store: SortedStore;

  constructor(store: SortedStore) {
    this.#store = store;
  }

  /** By how much the number of a group's rows differs from the count in the files. */
  changeOf(key: string): number {
    return this.buffered.count(key) - this.deleted.count(key);
  }

  /** The number of a group's rows on disk. Errors: MK_LOG_DAMAGED. */
  count(key: string, turn?: MayWait): number {
    const bytes = turn === undefined ? this.#store.get(key) : this.#store.getInTurn(turn, key);
    const stored = bytes === undefined ? 0 : decodeCount(bytes);
    if (stored !== undefined) return stored + this.changeOf(key);
    let count = 0;
    // Damage near the count is met first in this direction.
    for (const _ of this.#store.scan({ from: key.slice(0, -1), below: key, reverse: true })) count++;
    return count;
  }

  /**
   * Adds the counts that a new file changes to its entries. Yields after each slice. Turns may run in between, because they change neither
   * the files nor whether one of these entries has a tombstone.
   */
  *addTo(state: NodeState, entries: SortedBatch["entries"]): Generator<undefined, void> {
    const isDropped = findsDroppedRows(rowTablesOf(state));
    const changes = new Map<string, number>();
    let work = 0;
    for (const [key, value] of entries) {
      if (++work % perSlice.entries === 0) yield;
      if (!isRowKey(key)) continue;
      const change = Number(value !== null) - Number(this.#store.buffer?.hasTombstone(key) === true);
      const group = groupInKey(key);
      changes.set(group, (changes.get(group) ?? 0) + change);
    }
    work = 0;
    for (const [group, change] of changes) {
      if (change === 0 || isDropped(group)) continue;
      const key = group + afterAll;
      if (++work % perSlice.counts === 0) yield;
      // A damaged block must not stop sweeps.
      const stored = unlessThrown(MaceKenError, () => this.count(key) - this.changeOf(key));
      if (stored === undefined) entries.set(key, unknownCount);
      else entries.set(key, stored + change > 0 ? encodeCount(stored + change) : null);
    }
  }
}
