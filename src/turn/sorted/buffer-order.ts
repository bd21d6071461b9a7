/**
 * The keys of the write buffer in their order, as an index in memory. It is brought up to date only when somebody scans, and has only the
 * keys whose first character lies among those that were scanned. So pages of lists do not pay for sorting images and idempotency keys.
 */
import type { KeyRange } from "../../base/sorted-files.ts";
import type { BufferState, SortedState } from "../state/key-tables.ts";
import { SortedTexts } from "../state/sorted-texts.ts";

export class BufferOrder {
  #keys: SortedTexts | undefined;
  /** The codes of the first characters that the index covers. */
  #minInitial = Infinity;
  #maxInitial = -Infinity;
  /** The keys that were added or removed since `#keys` was brought up to date. */
  #changedKeys: string[] = [];
  /** The state has another table or number after an undo, or if a loader has changed it. The index is then made again. */
  #knownState: BufferState | undefined;
  #knownChanges = 0;
  #version = 0;

  /** Call it when a key was added or removed, and `state.changes` has counted that. */
  noteChange(state: BufferState, key: string): void {
    if (this.#keys === undefined) return;
    this.#knownChanges++;
    if (!this.#follows(state) || this.#changedKeys.length > state.entries.size) this.#drop();
    else if (this.#covers(key)) this.#changedKeys.push(key);
  }

  /** Brings the index up to date for a range. Returns a number that stays the same as long as the index does. */
  update(state: BufferState, { from, below }: KeyRange): number {
    if (!this.#follows(state) || !this.#covers(from) || !this.#covers(below)) this.#rebuild(state, from, below);
    if (this.#changedKeys.length === 0) return this.#version;
    for (const key of this.#changedKeys) {
      if (state.entries.has(key)) this.#keys!.add(key);
      else this.#keys!.delete(key);
    }
    this.#changedKeys = [];
    this.#version++;
    return this.#version;
  }

  /** The first key of the range in its direction, behind `passed`. Call `update` before. */
  firstKey({ from, below, reverse }: KeyRange, passed: string | undefined): string | undefined {
    if (reverse === true) return this.#keys!.last(1, from, passed ?? below)[0];
    return this.#keys!.first(1, passed === undefined ? from : `${passed}\0`, below)[0];
  }

  #follows(state: BufferState): boolean {
    return this.#knownState === state && this.#knownChanges === state.changes;
  }

  #covers(key: string): boolean {
    const initial = initialOf(key);
    return initial >= this.#minInitial && initial <= this.#maxInitial;
  }

  #rebuild(state: BufferState, from: string, below: string): void {
    this.#minInitial = Math.min(this.#minInitial, initialOf(from), initialOf(below));
    this.#maxInitial = Math.max(this.#maxInitial, initialOf(from), initialOf(below));
    this.#keys = new SortedTexts();
    this.#changedKeys = [...state.entries.keys()].filter((key) => this.#covers(key));
    this.#knownState = state;
    this.#knownChanges = state.changes;
    this.#version++;
  }

  #drop(): void {
    this.#keys = undefined;
    this.#knownState = undefined;
    this.#changedKeys = [];
    this.#minInitial = Infinity;
    this.#maxInitial = -Infinity;
  }
}

function initialOf(key: string): number {
  return key === "" ? 0 : key.charCodeAt(0);
}

/** The position of one scan among the keys of the buffer. It searches again only when it has taken a key, or the keys have changed. */
export class BufferCursor {
  readonly #tables: Pick<SortedState, "buffer">;
  readonly #order: BufferOrder;
  readonly #range: KeyRange;
  #passed: string | undefined;
  #next: string | undefined;
  /** The version of the index in which `#next` was found. */
  #version: number | undefined;

  constructor(tables: Pick<SortedState, "buffer">, order: BufferOrder, range: KeyRange) {
    this.#tables = tables;
    this.#order = order;
    this.#range = range;
  }

  /** Takes the next key. If there is none up to and including `last`, it moves behind `last` and returns undefined. */
  nextUpTo(last?: string): string | undefined {
    const key = this.#peek();
    if (key === undefined || (last !== undefined && (this.#range.reverse === true ? key < last : key > last))) {
      this.#passed = last ?? this.#passed;
      return undefined;
    }
    this.#passed = key;
    this.#version = undefined;
    return key;
  }

  #peek(): string | undefined {
    const state = this.#tables.buffer;
    if (state === undefined) return undefined;
    const version = this.#order.update(state, this.#range);
    if (version !== this.#version) this.#next = this.#order.firstKey(this.#range, this.#passed);
    this.#version = version;
    return this.#next;
  }
}
