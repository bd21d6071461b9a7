/**
 * Part 0 has *copies* of the rows that the other parts have in global lists (global-rows.ts). This file moves them into
 * the sorted files on disk, because all parts together may have more rows than one heap holds. Their keys are
 * elsewhere, so a *sweep* (the background pass that frees memory) moves these rows alone, and the next message about a
 * key takes its rows back.
 */
import type { Kinds } from "../../service/kinds.ts";
import type { MayWait } from "../../turn/running/needs.ts";
import { decodeTexts, encodeTexts } from "../../turn/sorted/sleeper-format.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import { maxBatch, type SortedBatch } from "../../turn/sorted/write-buffer.ts";
import type { ListCopy, StoredRows } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { copiedRowsKey, deleteRowEntries, moveToDisk, moveToHeap, packRows, tablesOf } from "./row-entries.ts";
import { rowsIn, storedRowsOf } from "./row-format.ts";
import { hasRowsOnDisk } from "./rows-on-disk.ts";
import { bytesOfRows } from "./sleeper-rows.ts";

/** A slice of a sweep measures or packs the rows of this many keys. */
const keysPerSlice = 1_000;

type PackedRows = readonly [copy: ListCopy, name: string, rows: StoredRows];

/** Call it before the key's rows are replaced. Errors: MK_LOG_DAMAGED. */
export function takeCopiedRows(turn: MayWait, store: SortedStore, copy: ListCopy, name: string): void {
  if (!hasRowsOnDisk(copy) || copy.rows.has(name)) return;
  const key = copiedRowsKey(copy.table, name);
  const bytes = store.getInTurn(turn, key);
  if (bytes === undefined) return;
  store.delete(key);
  moveToHeap(store, copy, name, storedRowsOf(decodeTexts(bytes))!);
}

/** For a sweep. Yields undefined after each slice, and otherwise a batch. Nothing moves if the copies fit into `enoughBytes`. */
export function* moveCopiesToDisk(
  state: NodeState,
  kinds: Kinds,
  store: SortedStore,
  enoughBytes: number,
): Generator<SortedBatch | undefined, void> {
  const sleeping = [...kinds.lists.values()].filter(({ kind }) => kind.sleeps);
  const copies = sleeping.flatMap(({ id }) => [...(state.lists!.get(id)!.copies?.values() ?? [])]);
  if (yield* fitInto(copies, enoughBytes)) return;
  let entries = new Map<string, Uint8Array>();
  let packed: PackedRows[] = [];
  let bytes = 0;
  for (const [copy, name, rows] of rowsOf(copies)) {
    packRows(copy.table, rows, entries);
    entries.set(copiedRowsKey(copy.table, name), encodeTexts(rowsIn(rows)));
    packed.push([copy, name, rows]);
    bytes += 2 * bytesOfRows([rows]);
    if (entries.size >= maxBatch.entries || bytes >= maxBatch.bytes) {
      yield batchOf(state, store, entries, packed);
      entries = new Map();
      packed = [];
      bytes = 0;
    } else if (packed.length % keysPerSlice === 0) yield undefined;
  }
  if (packed.length > 0) yield batchOf(state, store, entries, packed);
}

/** Turns may change the copies meanwhile. Each key comes at most once, and those that arrive later wait for the next sweep. */
function* rowsOf(copies: readonly ListCopy[]): Iterable<PackedRows> {
  for (const copy of copies)
    for (const name of [...copy.rows.keys()]) if (copy.rows.has(name)) yield [copy, name, copy.rows.get(name)!];
}

function* fitInto(copies: readonly ListCopy[], maxBytes: number): Generator<undefined, boolean> {
  let bytes = 0;
  let count = 0;
  for (const [, , rows] of rowsOf(copies)) {
    bytes += bytesOfRows([rows]);
    if (bytes > maxBytes) return false;
    if (++count % keysPerSlice === 0) yield;
  }
  return true;
}

function batchOf(
  state: NodeState,
  store: SortedStore,
  entries: Map<string, Uint8Array>,
  packed: readonly PackedRows[],
): SortedBatch {
  const commit = (): void => {
    const live = new Set(tablesOf(state));
    for (const [copy, name, rows] of packed) {
      if (!live.has(copy)) continue;
      if (copy.rows.get(name) === rows) moveToDisk(copy, name);
      else {
        store.delete(copiedRowsKey(copy.table, name));
        deleteRowEntries(store, copy.table, rows);
      }
    }
  };
  return { entries, commit };
}
