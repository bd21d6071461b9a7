/**
 * The *write buffer*, the memtable of the sorted files. It has the entries that turns have written since the last flush. It is a table of
 * the state, so records, snapshots, standbys and undo need to know nothing about it. Its values are strings with one character for each
 * byte, because a string costs the heap and the log far less than a typed array.
 *
 * A key in the buffer has no live entry in the files: whoever replaces an entry that has not expired deletes it first.
 */
import type { KeyRange } from "../../base/sorted-files.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { BufferState } from "../state/key-tables.ts";
import { SortedTexts } from "../state/sorted-texts.ts";

export type Entry = [key: string, value: Uint8Array];

/** What the table needs for an entry, beside the characters of its key and value. */
const bytesPerEntry = 80;
/** A call can take only so many arguments. */
const maxCharacters = 8_192;

export function textOfBytes(bytes: Uint8Array): string {
  if (bytes.length <= maxCharacters) return String.fromCharCode.apply(null, bytes as unknown as number[]);
  return textOfBytes(bytes.subarray(0, maxCharacters)) + textOfBytes(bytes.subarray(maxCharacters));
}

/** `bytes` must have the length of the text. */
export function bytesOfText(text: string, bytes = new Uint8Array(text.length)): Uint8Array {
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** Changes a buffer, and reads it in order. The order is kept only when somebody scans, so writes pay little for it. */
export class WriteBuffer {
  readonly state: BufferState;
  #order: SortedTexts | undefined;
  /** The keys that have changed since `#order` was brought up to date. */
  #changedKeys: string[] = [];
  /** The state has another number after an undo, or if a loader has changed it. The order is then made anew. */
  #knownChanges = 0;

  constructor(state: BufferState) {
    this.state = state;
  }

  get(key: string): Uint8Array | undefined {
    const text = this.state.entries.get(key);
    return text === undefined ? undefined : bytesOfText(text);
  }

  /** In a turn. Returns the memory that the entry takes. */
  put(key: string, value: Uint8Array): number {
    const bytes = key.length + value.length + bytesPerEntry;
    this.delete(key);
    this.state.entries.set(key, textOfBytes(value));
    this.#noteChange(key, bytes);
    return bytes;
  }

  /** In a turn. Returns false if the buffer has no such entry. */
  delete(key: string): boolean {
    const text = this.state.entries.get(key);
    if (text === undefined) return false;
    this.state.entries.delete(key);
    this.#noteChange(key, -(key.length + text.length + bytesPerEntry));
    return true;
  }

  #noteChange(key: string, addedBytes: number): void {
    const state = touch(this.state);
    const isWorthKeeping = this.#changedKeys.length < state.entries.size && this.#knownChanges === state.changes;
    if (this.#order !== undefined && isWorthKeeping) this.#changedKeys.push(key);
    else if (this.#order !== undefined) {
      this.#order = undefined;
      this.#changedKeys = [];
    }
    state.bytes += addedBytes;
    this.#knownChanges = ++state.changes;
  }

  /** The first key of the range, in its direction. */
  firstKey({ from, below, reverse }: KeyRange): string | undefined {
    if (this.state.entries.size === 0) return undefined;
    const order = this.#currentOrder();
    return (reverse === true ? order.last(1, from, below) : order.first(1, from, below))[0];
  }

  #currentOrder(): SortedTexts {
    const { entries, changes } = this.state;
    const isKept = this.#order !== undefined && this.#knownChanges === changes;
    const order = isKept ? this.#order! : new SortedTexts();
    for (const key of isKept ? this.#changedKeys : entries.keys()) {
      if (entries.has(key)) order.add(key);
      else order.delete(key);
    }
    if (this.#changedKeys.length > 0) this.#changedKeys = [];
    this.#order = order;
    this.#knownChanges = changes;
    return order;
  }
}

/** What a scan needs of the state. Turns may change it between two entries. */
export interface Overlay {
  readonly buffer: Pick<WriteBuffer, "firstKey" | "get"> | undefined;
  isDeleted(key: string): boolean;
}

/** Merges the buffer's entries of a range with those that the files have in it. */
export function* withBuffered(inFiles: Iterable<Entry>, range: KeyRange, overlay: Overlay): Iterable<Entry> {
  let rest = range;
  function* bufferedBefore(end: string | undefined): Iterable<Entry> {
    for (let key = overlay.buffer?.firstKey(rest); key !== undefined; key = overlay.buffer?.firstKey(rest)) {
      if (end !== undefined && (range.reverse === true ? key < end : key > end)) return;
      rest = behind(range, key);
      yield [key, overlay.buffer!.get(key)!];
    }
  }
  for (const entry of inFiles) {
    const [key] = entry;
    if (overlay.buffer !== undefined) yield* bufferedBefore(key);
    rest = behind(range, key);
    if (!overlay.isDeleted(key)) yield entry;
  }
  yield* bufferedBefore(undefined);
}

/** The rest of the range behind a key, in the direction of reading. */
export function behind(range: KeyRange, key: string): KeyRange {
  return range.reverse === true ? { ...range, below: key } : { ...range, from: `${key}\0` };
}
