/**
 * The *write buffer*, the memtable of the sorted files. It has the entries that turns have written since the last flush, and the
 * tombstones of those that they have deleted. Both are tables of the state, so records, snapshots, standbys and undo need to know nothing
 * about them. The values are strings with one character for each byte, because a string costs the heap and the log far less than a typed
 * array.
 *
 * A key has a tombstone exactly if the files have an entry for it that no longer counts. It may have a new entry in the buffer as well.
 */
import type { KeyRange } from "../../base/sorted-files.ts";
import { putNarrow } from "../../codec/narrow-text.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { SortedState } from "../state/key-tables.ts";
import { BufferCursor, BufferOrder } from "./buffer-order.ts";

export type Entry = [key: string, value: Uint8Array];

/** The entries of one new file, and the changes to the state that go with it. */
export interface SortedBatch {
  /** A tombstone is null. */
  readonly entries: Map<string, Uint8Array | null>;
  /** Runs in the turn that lists the file. It deletes the entries that have become wrong since the batch was made. */
  commit(): void;
  /** Runs right after that turn. */
  committed?(): void;
}

/** A batch is full at either limit, so that its turn stays short. That of a flush may have half as many entries again. */
export const maxBatch = { entries: 8_000, bytes: 8 * 1024 * 1024 } as const;

/** What the table needs for an entry, beside the characters of its key and value. */
const bytesPerEntry = 80;
/** The state does not count the characters of tombstones, so this includes a usual key. */
const bytesPerTombstone = 120;
/** A slice of a flush converts this many entries. */
const entriesPerSlice = 1_000;

export function bytesOfText(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  putNarrow(bytes, 0, text);
  return bytes;
}

/** Changes a buffer, and reads it in order. */
export class WriteBuffer {
  readonly tables: Pick<SortedState, "buffer" | "deleted">;
  /** How many entries of the files scans have read in vain since the last flush began, because they have tombstones here. */
  skippedCount = 0;
  readonly #order = new BufferOrder();

  constructor(tables: WriteBuffer["tables"]) {
    this.tables = tables;
  }

  /** About how much memory the entries and tombstones take. */
  get bytes(): number {
    const { buffer, deleted } = this.tables;
    return (buffer?.bytes ?? 0) + deleted.size * bytesPerTombstone;
  }

  /** Null if the key is deleted, and undefined if the files decide. */
  get(key: string): Uint8Array | null | undefined {
    const text = this.tables.buffer?.entries.get(key);
    if (text !== undefined) return bytesOfText(text);
    return this.hasTombstone(key) ? null : undefined;
  }

  hasTombstone(key: string): boolean {
    return this.tables.deleted.has(key);
  }

  /** Merges the entries that the files have in a range with those of the buffer. Turns may change the buffer between two entries. */
  *over(inFiles: Iterable<Entry>, range: KeyRange): Iterable<Entry> {
    const cursor = new BufferCursor(this.tables, this.#order, range);
    for (const entry of inFiles) {
      const last = entry[0];
      for (let key = cursor.nextUpTo(last); key !== undefined; key = cursor.nextUpTo(last)) yield [key, this.get(key)!];
      if (this.hasTombstone(last)) this.skippedCount++;
      else yield entry;
    }
    for (let key = cursor.nextUpTo(); key !== undefined; key = cursor.nextUpTo()) yield [key, this.get(key)!];
  }

  // ---- in a turn

  /** The files must have no live entry for the key. Returns about how much memory that adds to the log. */
  put(key: string, text: string): number {
    const state = this.tables.buffer!;
    const before = state.entries.get(key);
    if (before === text) return 0;
    state.entries.set(key, text);
    const bytes = key.length + text.length;
    if (before === undefined) this.#noteChange(key, bytes + bytesPerEntry);
    else if (text.length !== before.length) touch(state).bytes += text.length - before.length;
    return before === undefined ? bytes + bytesPerEntry : bytes;
  }

  /**
   * Like `put`, for a key that has an entry, here or in the files. An entry of the buffer changes in place, because deleting and adding
   * a busy key makes a large Map slow (base/collections/churn-map.ts).
   */
  replace(key: string, text: string): number {
    if (!this.tables.buffer!.entries.has(key)) this.tables.deleted.add(key);
    return this.put(key, text);
  }

  /** The key must have an entry, here or in the files. */
  delete(key: string): void {
    if (!this.#removeEntry(key)) this.tables.deleted.add(key);
  }

  /** Returns false if the buffer has no entry for the key. */
  #removeEntry(key: string): boolean {
    const entries = this.tables.buffer?.entries;
    const text = entries?.get(key);
    if (text === undefined) return false;
    entries!.delete(key);
    this.#noteChange(key, -(key.length + text.length + bytesPerEntry));
    return true;
  }

  #noteChange(key: string, addedBytes: number): void {
    const state = touch(this.tables.buffer!);
    state.bytes += addedBytes;
    state.changes++;
    this.#order.noteChange(state, key);
  }

  /** In the turn that lists a new file with these keys. Their earlier entries are hidden by that file from now on. */
  dropTombstones(keys: Iterable<string>): void {
    const { deleted } = this.tables;
    if (deleted.size > 0) for (const key of keys) deleted.delete(key);
  }

  // ---- between turns

  /** Moves what the buffer has now into files. Yields undefined after each slice, and otherwise a batch. */
  *flush(): Generator<SortedBatch | undefined, void> {
    const { buffer, deleted } = this.tables;
    const keys = [...(buffer?.entries.keys() ?? [])];
    for (const key of deleted) if (buffer?.entries.has(key) !== true) keys.push(key);
    this.skippedCount = 0;
    // A small remainder gets no file of its own, because every lookup would have to ask that file too.
    const count = Math.ceil(keys.length / Math.max(1, Math.round(keys.length / maxBatch.entries)));
    for (let start = 0; start < keys.length; start += count) {
      const batch = yield* this.#batchOf(keys.slice(start, start + count));
      if (batch.entries.size > 0) yield batch;
    }
  }

  *#batchOf(keys: readonly string[]): Generator<undefined, SortedBatch> {
    const texts = keys.map((key) => this.tables.buffer?.entries.get(key));
    const entries: SortedBatch["entries"] = new Map();
    let length = 0;
    for (let at = 0; at < keys.length; at++) {
      const text = texts[at];
      if (text !== undefined) length += text.length;
      else if (this.hasTombstone(keys[at]!)) entries.set(keys[at]!, null);
    }
    const values = new ArrayBuffer(length);
    let start = 0;
    for (let at = 0; at < keys.length; at++) {
      const text = texts[at];
      if (text === undefined) continue;
      const value = new Uint8Array(values, start, text.length);
      putNarrow(value, 0, text);
      entries.set(keys[at]!, value);
      start += text.length;
      if (entries.size % entriesPerSlice === 0) yield;
    }
    return { entries, commit: () => this.#dropFlushed(keys, texts) };
  }

  /** In the turn that lists the file. An entry that has changed meanwhile is outdated in that file. */
  #dropFlushed(keys: readonly string[], texts: readonly (string | undefined)[]): void {
    const { buffer, deleted } = this.tables;
    for (let at = 0; at < keys.length; at++) {
      if (texts[at] === undefined) continue;
      const key = keys[at]!;
      if (buffer!.entries.get(key) === texts[at]) this.#removeEntry(key);
      else deleted.add(key);
    }
  }
}
