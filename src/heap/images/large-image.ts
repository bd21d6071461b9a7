/**
 * Writes the image (the serialised content) of one large object in parts, one or more for each slice of a snapshot,
 * while turns go on. Every part carries the turn at which the first part was written, T. The reader joins the parts and
 * then replays the patches after T. That gives the right content, although later parts show the changes of later turns:
 * - Bytes and values: the last write counts, and writes after T are replayed.
 * - Keys of a Map or Set: the parts hold the keys that existed at T and were not deleted before they were written, in
 *   their order. The engine's iterator misses none of them, and undo, which may insert them again, keeps their order.
 *   Keys that were inserted after T come behind them, and are in the patches. The parts end where the iterator meets
 *   the first of these, so they do end, even if turns insert faster than slices are written. In an unordered table,
 *   undo puts a deleted key back at the end, so after an undo the iterator skips the inserted keys instead.
 * - Arrays: changes can be relative (shift), so the parts show the array as of T (earlier-array.ts).
 *
 * heap-snapshot.ts uses this for the objects that `isLarge` selects, and image-reader.ts reads the parts. K1.
 */
import { assert } from "../../base/assert.ts";
import { ArrayChanges } from "../changes/array-changes.ts";
import { turnRecordOf } from "../changes/dirty-list.ts";
import { isSameKey, KeyedChanges, operation } from "../changes/keyed-changes.ts";
import { isFixed, type Shape } from "../objects/shapes.ts";
import { EarlierArray } from "./earlier-array.ts";
import type { ImageWriter } from "./image-writer.ts";

/** Receives the content as it is written. */
export interface ContentWatch {
  slot(value: unknown): void;
  bytes(bytes: Uint8Array): void;
}

/** An object above these limits is written in parts. */
export const minLargeSize = { elements: 1024, bytes: 64 * 1024 } as const;

export function isLarge(object: object, shape: Shape): boolean {
  if (shape.kind === "denseArray" && !isFixed(shape)) return false;
  return sizeOf(object, shape) > (shape.kind === "arrayBuffer" ? minLargeSize.bytes : minLargeSize.elements);
}

/** The number of entries, elements or bytes; 0 for a kind that cannot be written in parts. */
export function sizeOf(object: object, { kind }: Shape): number {
  switch (kind) {
    case "map":
    case "set":
      return (object as Map<unknown, unknown>).size;
    case "denseArray":
      return (object as unknown[]).length;
    case "arrayBuffer":
      return (object as ArrayBuffer).byteLength;
    default:
      return 0;
  }
}

export class LargeImage {
  readonly object: object;
  readonly shape: Shape;
  /** T, the turn at which the first part is written. */
  readonly turn: number;
  readonly #watch: ContentWatch | undefined;
  #entries: Iterator<unknown> | undefined;
  readonly #elements: EarlierArray | undefined;
  #at = 0;
  /** The key written last, once there is one. */
  #last: { readonly key: unknown } | undefined;
  /**
   * Whether a turn has changed the object since the first part, even if it was undone. The audit then has no single
   * content to compare.
   */
  hasChanged = false;
  /** Keys that turns after T have inserted, which come after all others. */
  readonly #inserted = new Set<unknown>();
  /** Whether keys that existed at T may lie behind inserted ones. */
  #isOutOfOrder = false;
  /** The changes that turns made since the last part, without those of undone turns. */
  readonly #pendingChanges = new Set<KeyedChanges>();

  constructor(object: object, shape: Shape, turn: number, watch: ContentWatch | undefined) {
    this.object = object;
    this.shape = shape;
    this.turn = turn;
    this.#watch = watch;
    if (shape.kind === "map" || shape.kind === "set") this.#entries = this.#allEntries();
    else if (shape.kind === "denseArray") this.#elements = new EarlierArray(object as unknown[]);
  }

  /** Call it while the patch of a turn that changed the object is written. `before` would undo the change. */
  beforeChange(before: object): void {
    this.hasChanged = true;
    if (before instanceof KeyedChanges) return void this.#pendingChanges.add(before);
    if (before instanceof ArrayChanges) this.#elements?.changed(before);
  }

  /**
   * Call it when a turn that changed the object was undone. If undo removed keys and inserted them again, the iterator
   * would meet them again, even those already written. So the iteration continues behind the key written last.
   * Otherwise, a node that undoes again and again would never finish the snapshot.
   */
  afterUndo(before: object): void {
    this.hasChanged = true;
    if (before instanceof ArrayChanges) this.#elements?.undone(before);
    if (!(before instanceof KeyedChanges)) return;
    this.#pendingChanges.delete(before);
    this.#isOutOfOrder ||= before.unordered;
    if (before.movesOthers) this.#continueBehindLast();
  }

  /** Like `afterUndo`, for a savepoint. The turn's earlier changes are still in the object. */
  afterRollback(isReordered: boolean): void {
    this.hasChanged = true;
    this.#isOutOfOrder ||= this.shape.heap.isUnordered(this.object);
    if (!isReordered) return;
    const changes = turnRecordOf(this.object);
    if (changes instanceof KeyedChanges && changes.mayHaveMoved(this.#last?.key)) this.#last = undefined;
    this.#continueBehindLast();
  }

  /** Lets go of the engine's table while keys are put back. `afterUndo` or `afterRollback` then finds the position again. */
  closeIterator(): void {
    this.#entries = undefined;
  }

  /** Begins again if the key written last is gone, or may have moved behind keys that are not written yet. */
  #continueBehindLast(): void {
    this.#takeChanges();
    this.#entries = this.#allEntries();
    const last = this.#last;
    if (last === undefined || this.#isOutOfOrder || this.#inserted.has(last.key)) return;
    const entries = this.#allEntries();
    for (let next = entries.next(); next.done !== true; next = entries.next()) {
      if (!isSameKey(this.#keyOf(next.value), last.key)) continue;
      this.#entries = entries;
      return;
    }
  }

  #allEntries(): Iterator<unknown> {
    const { object } = this;
    return this.shape.kind === "map"
      ? (Map.prototype.entries.call(object as Map<unknown, unknown>) as Iterator<unknown>)
      : (Set.prototype.values.call(object as Set<unknown>) as Iterator<unknown>);
  }

  #keyOf(entry: unknown): unknown {
    return this.shape.kind === "map" ? (entry as [unknown, unknown])[0] : entry;
  }

  #takeChanges(): void {
    for (const { operations, keys } of this.#pendingChanges) {
      for (let i = 0; i < operations.length; i++) if (operations[i] === operation.insert) this.#inserted.add(keys[i]);
    }
    this.#pendingChanges.clear();
  }

  /** Writes the next part, until the writer holds `maxBytes`; true when it was the last. */
  write(images: ImageWriter, maxBytes: number): boolean {
    let isLast: boolean;
    if (this.#entries !== undefined) isLast = this.#writeEntries(images, this.#entries, maxBytes);
    else if (this.#elements !== undefined) isLast = this.#writeElements(images, this.#elements, maxBytes);
    else isLast = this.#writeBytes(images, maxBytes);
    images.writer.u8(isLast ? 1 : 0);
    if (isLast && !isFixed(this.shape)) images.writeOwn(this.object as Record<string, unknown>, this.shape);
    return isLast;
  }

  #writeEntries(images: ImageWriter, entries: Iterator<unknown>, maxBytes: number): boolean {
    this.#takeChanges();
    const { writer } = images;
    const countAt = writer.leaveRoom(4);
    const isMap = this.shape.kind === "map";
    let count = 0;
    let isLast = false;
    let last: unknown;
    while (!isLast && (count === 0 || writer.length < maxBytes)) {
      const { done, value } = entries.next();
      const key = done === true ? undefined : this.#keyOf(value);
      if (done === true) isLast = true;
      else if (this.#inserted.has(key)) isLast = !this.#isOutOfOrder;
      else {
        count++;
        this.#slot(images, key);
        if (isMap) this.#slot(images, (value as [unknown, unknown])[1]);
        last = key;
      }
    }
    if (count > 0) this.#last = { key: last };
    writer.patchU32(countAt, count);
    return isLast;
  }

  #writeElements(images: ImageWriter, elements: EarlierArray, maxBytes: number): boolean {
    const { writer } = images;
    const countAt = writer.leaveRoom(4);
    const from = this.#at;
    while (this.#at < elements.length && (this.#at === from || writer.length < maxBytes))
      this.#slot(images, elements.at(this.#at++));
    writer.patchU32(countAt, this.#at - from);
    return this.#at === elements.length;
  }

  #writeBytes({ writer }: ImageWriter, maxBytes: number): boolean {
    assert(this.shape.kind === "arrayBuffer", "the iterator of a Map or Set is open between turns");
    const buffer = this.object as ArrayBuffer;
    const bytes = new Uint8Array(
      buffer,
      this.#at,
      Math.min(buffer.byteLength - this.#at, Math.max(4096, maxBytes - writer.length)),
    );
    writer.uint(this.#at);
    writer.blob(bytes);
    this.#watch?.bytes(bytes);
    this.#at += bytes.length;
    return this.#at === buffer.byteLength;
  }

  #slot(images: ImageWriter, value: unknown): void {
    images.writeSlot(value);
    this.#watch?.slot(value);
  }
}
