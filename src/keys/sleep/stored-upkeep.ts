/** What an operator does to the sorted files as a whole: forgetting keys whose data are lost, and purging a stopped node. */
import { isDamage, type SortedEntry, type SortedFileInfo } from "../../base/sorted-files.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { findsExpired } from "./expired-entries.ts";
import { requireRestorable } from "./waking.ts";
import { RowCounts } from "../../lists/rows/row-counts.ts";
import { isRowKey, tableInKey, tablesOf } from "../../lists/rows/row-entries.ts";
import { countForgottenEffects } from "../../turn/sorted/effect-entries.ts";
import { forgetExpired } from "../../turn/sorted/idempotency-counts.ts";
import { decodeSleeper, sleeperKey } from "../../turn/sorted/sleeper-format.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { forgetOpenCalls } from "../../turn/state/peer-tables.ts";

/** Whether the key cannot wake, because an entry that it needs is damaged or lost. */
export function isUnreadable(state: NodeState, sleepers: Sleepers, name: string): boolean {
  if (state.keyed?.has(name) !== false) return false;
  try {
    const sleeper = sleepers.find(name);
    if (sleeper !== undefined) requireRestorable(state, sleepers, sleeper);
    return false;
  } catch (error) {
    if (!isDamage(error)) throw error;
    return true;
  }
}

/**
 * In a system turn: deletes a key that cannot be read, so that it can be created again. Returns false, and does nothing, for any other key.
 * `entries` are its other entries, such as rows, which only its header lists. The counts of sleepers keep the key, because its
 * tags are lost too, and a count that is too low would hide other keys.
 */
export function forgetSleeper(state: NodeState, sleepers: Sleepers, name: string, entries: readonly string[]): boolean {
  if (!isUnreadable(state, sleepers, name)) return false;
  const { store } = sleepers;
  const own = store.getUnlessDamaged(sleeperKey(name));
  countForgottenEffects(state, store, own === undefined ? entries : decodeSleeper(name, own).entries);
  const tables = new Map(Array.from(tablesOf(state), (rows) => [rows.table, rows]));
  for (const key of entries) {
    if (store.getUnlessDamaged(key) === undefined) continue;
    store.delete(key);
    const table = isRowKey(key) ? tables.get(tableInKey(key)) : undefined;
    if (table !== undefined) touch(table).rowsOnDisk = table.rowsOnDisk! - 1;
  }
  store.delete(sleeperKey(name));
  forgetOpenCalls(state);
  return true;
}

/** The entries of a file that makes all deletions final: their tombstones, and the new counts of their lists. */
export function flushedEntries(state: NodeState, store: SortedStore): SortedEntry[] {
  const deleted = [...(state.sorted?.deleted ?? [])];
  const counts = new RowCounts(store);
  for (const key of deleted) counts.deleted.add(key);
  for (const key of state.sorted?.buffer?.entries.keys() ?? []) counts.buffered.add(key);
  const entries = new Map<string, Uint8Array | null>(deleted.map((key) => [key, null]));
  for (const _ of counts.addTo(state, entries));
  return [...entries.keys()].sort().map((key) => [key, entries.get(key) ?? null]);
}

/** In a system turn of a stopped node: lists the result of merging all files with the `flushedEntries`. */
export function listOnly(state: NodeState, store: SortedStore, merged: SortedFileInfo): void {
  const { sorted, idempotency } = state;
  sorted!.deleted.clear();
  store.replaceFiles(sorted!.files, merged);
  if (idempotency !== undefined) forgetExpired(idempotency, idempotency.expiredBytes, merged.since);
}

/** In a system turn: does for the write buffer what a merge does for the files. */
export function dropExpiredFromBuffer(state: NodeState, store: SortedStore): void {
  const isExpired = findsExpired(state);
  for (const key of [...(state.sorted?.buffer?.entries.keys() ?? [])])
    if (isExpired(key, store.get(key)!)) store.delete(key);
}
