/**
 * The *write buffer*, the memtable of the sorted files. It has the entries that turns have written since the last flush, and the
 * tombstones of those that they have deleted. Both are tables of the state, so records, snapshots, standbys and undo need to know nothing
 * about them. The values are strings with one character for each byte, because a string costs the heap and the log far less than a typed
 * array.
 *
 * A key has a tombstone exactly if the files have an entry for it that no longer counts. It may have a new entry in the buffer as well.
 */
import type { KeyRange } from "../../base/sorted-files.ts";
import { putNarrow, readNarrow } from "../../codec/narrow-text.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { BufferState, SortedState } from "../state/key-tables.ts";
import { SortedTexts } from "../state/sorted-texts.ts";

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

/** A batch is full at either limit, so that its turn stays short. */
export const maxBatch = { entries: 8_000, bytes: 8 * 1024 * 1024 } as const;

/** What the table needs for an entry, beside the characters of its key and value. */
const bytesPerEntry = 80;
/** The state does not count the characters of tombstones, so this includes a usual key. */
const bytesPerTombstone = 120;
/** A slice of a flush converts this many entries. */
const entriesPerSlice = 1_000;

/** `bytes` must have the length of the text. */
export function bytesOfText(text: string, bytes = new Uint8Array(text.length)): Uint8Array {
  putNarrow(bytes, 0, text);
  return bytes;
}

/** Changes a buffer, and reads it in order. The order is kept only when somebody scans, so writes pay little for it. */
export class WriteBuffer {
  readonly tables: Pick<SortedState, "buffer" | "deleted">;
  /** How many entries of the files scans have read in vain since the last flush began, because they have tombstones here. */
  skippedCount = 0;
  #order: SortedTexts | undefined;
  /** The keys that have changed since `#order` was brought up to date. */
  #changedKeys: string[] = [];
  /** The state has another table or number after an undo, or if a loader has changed it. The order is then made anew. */
  #knownState: BufferState | undefined;
  #knownChanges = 0;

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
    let rest = range;
    for (const entry of inFiles) {
      const [key] = entry;
      if (this.tables.buffer !== undefined) yield* this.#entriesUpTo(key, rest);
      rest = behind(range, key);
      if (this.hasTombstone(key)) this.skippedCount++;
      else yield entry;
    }
    yield* this.#entriesUpTo(undefined, rest);
  }

  *#entriesUpTo(last: string | undefined, range: KeyRange): Iterable<Entry> {
    for (let key = this.#firstKey(range); key !== undefined; key = this.#firstKey(behind(range, key))) {
      if (last !== undefined && (range.reverse === true ? key < last : key > last)) return;
      yield [key, this.get(key)!];
    }
  }

  /** The first key of the range, in its direction. */
  #firstKey({ from, below, reverse }: KeyRange): string | undefined {
    const state = this.tables.buffer;
    if (state === undefined || state.entries.size === 0) return undefined;
    const order = this.#currentOrder(state);
    return (reverse === true ? order.last(1, from, below) : order.first(1, from, below))[0];
  }

  #currentOrder(state: BufferState): SortedTexts {
    const { entries } = state;
    const isKept = this.#hasOrderOf(state);
    const order = isKept ? this.#order! : new SortedTexts();
    for (const key of isKept ? this.#changedKeys : entries.keys()) {
      if (entries.has(key)) order.add(key);
      else order.delete(key);
    }
    if (this.#changedKeys.length > 0) this.#changedKeys = [];
    this.#order = order;
    this.#knownState = state;
    this.#knownChanges = state.changes;
    return order;
  }

  #hasOrderOf(state: BufferState): boolean {
    return this.#order !== undefined && this.#knownState === state && this.#knownChanges === state.changes;
  }

  // ---- in a turn

  /** The files must have no live entry for the key. Returns the memory that the entry takes. */
  put(key: string, value: Uint8Array): number {
    const bytes = key.length + value.length + bytesPerEntry;
    this.#removeEntry(key);
    this.tables.buffer!.entries.set(key, readNarrow(value));
    this.#noteChange(key, bytes);
    return bytes;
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
    if (this.#hasOrderOf(state) && this.#changedKeys.length < state.entries.size) this.#changedKeys.push(key);
    else if (this.#order !== undefined) {
      this.#order = undefined;
      this.#changedKeys = [];
    }
    state.bytes += addedBytes;
    this.#knownChanges = ++state.changes;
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
    for (let start = 0; start < keys.length; start += maxBatch.entries) {
      const batch = yield* this.#batchOf(keys.slice(start, start + maxBatch.entries));
      if (batch.entries.size > 0) yield batch;
    }
  }

  *#batchOf(keys: readonly string[]): Generator<undefined, SortedBatch> {
    const texts = new Map<string, string>();
    const entries: SortedBatch["entries"] = new Map();
    let length = 0;
    for (const key of keys) {
      const text = this.tables.buffer?.entries.get(key);
      if (text !== undefined) texts.set(key, text);
      else if (this.hasTombstone(key)) entries.set(key, null);
      length += text?.length ?? 0;
    }
    const values = new Uint8Array(length);
    let end = 0;
    for (const [key, text] of texts) {
      end += text.length;
      entries.set(key, bytesOfText(text, values.subarray(end - text.length, end)));
      if (entries.size % entriesPerSlice === 0) yield;
    }
    return { entries, commit: () => this.#dropFlushed(texts) };
  }

  /** In the turn that lists the file. An entry that has changed meanwhile is outdated in that file. */
  #dropFlushed(texts: ReadonlyMap<string, string>): void {
    const { buffer, deleted } = this.tables;
    for (const [key, text] of texts) {
      if (buffer!.entries.get(key) === text) this.#removeEntry(key);
      else deleted.add(key);
    }
  }
}

/** The rest of the range behind a key, in the direction of reading. */
function behind(range: KeyRange, key: string): KeyRange {
  return range.reverse === true ? { ...range, below: key } : { ...range, from: `${key}\0` };
}
