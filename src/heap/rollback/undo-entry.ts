/**
 * An entry of the undo log: the old content of one object, as far as it was announced to change under one
 * savepoint, or under those that were released into it. The entry also marks the turn's own record of the object, so that a rollback leaves nothing
 * in the patch. K1.
 */
import { assert } from "../../base/assert.ts";
import { ArrayChanges } from "../changes/array-changes.ts";
import { ByteChanges } from "../changes/byte-changes.ts";
import { DictionaryChanges } from "../changes/dictionary-changes.ts";
import { turnRecordOf } from "../changes/dirty-list.ts";
import { KeyedChanges } from "../changes/keyed-changes.ts";
import { OwnBefore } from "../objects/own-before.ts";
import type { KeyOrders } from "./key-orders.ts";
import { type OwnImage, takeImage } from "./own-image.ts";
import { SavedElements } from "./saved-elements.ts";
import { SavedKeys } from "./saved-keys.ts";

export class UndoEntry {
  readonly object: object;
  /** The services that were called back, and whose code has deleted from this Map or Set. */
  reentered: Set<object> | undefined;
  /** Makes the turn's record forget the changes since this entry was made. */
  readonly rewind: (() => void) | undefined;
  /** The content of a Map or Set. */
  entries: SavedKeys | undefined;
  #properties: SavedKeys | undefined;
  #elements: SavedElements | undefined;
  #bytes: ByteChanges | undefined;
  #byteLength = 0;
  /** Once this exists, properties and elements are no longer kept one by one. So it is restored before those. */
  #image: OwnImage | undefined;

  constructor(object: object) {
    this.object = object;
    const record = turnRecordOf(object);
    this.rewind = record instanceof KeyedChanges || record instanceof ArrayChanges ? record.mark() : undefined;
  }

  noteReentered(service: object): void {
    this.reentered ??= new Set();
    this.reentered.add(service);
  }

  beforeAnything(): OwnImage {
    this.#image ??= takeImage(this.object);
    return this.#image;
  }

  beforeAllElements(): void {
    if (this.elements()?.keepAll() === false) this.beforeAnything();
  }

  /** For a plain object or an instance. Undefined if it is kept whole already. */
  properties(): SavedKeys | undefined {
    if (this.#image !== undefined) return undefined;
    this.#properties ??= new SavedKeys(new DictionaryChanges(this.object, true));
    return this.#properties;
  }

  /** For an array. Undefined if it is kept whole already. */
  elements(): SavedElements | undefined {
    if (this.#image !== undefined) return undefined;
    this.#elements ??= new SavedElements(this.object as unknown[]);
    return this.#elements;
  }

  beforeBytes(start: number, end: number): void {
    const buffer = this.object as ArrayBuffer;
    // A buffer that was transferred away can have no view.
    if (buffer.byteLength === 0) return;
    if (this.#bytes === undefined) {
      this.#bytes = new ByteChanges(buffer, new OwnBefore(buffer, [], undefined));
      this.#byteLength = this.#bytes.bytes.length;
    }
    this.#bytes.beforeBytes(start, end);
  }

  /** Takes from the entry of a released savepoint the old content that this one lacks. */
  absorb(later: UndoEntry): void {
    assert(later.object === this.object && later !== this, "two entries of one object are merged");
    for (const service of later.reentered ?? []) this.noteReentered(service);
    this.entries = merged(this.entries, later.entries);
    if (this.#bytes === undefined) this.#byteLength = later.#byteLength;
    this.#bytes = merged(this.#bytes, later.#bytes);
    if (this.#image !== undefined) return;
    this.#properties = merged(this.#properties, later.#properties);
    this.#elements = merged(this.#elements, later.#elements);
    this.#image = later.#image;
    if (this.#elements?.isFull === true) this.beforeAllElements();
  }

  get hasLostRefusal(): boolean {
    return this.#image?.hasLostRefusal === true;
  }

  /** Restores all but the order of a Map or Set. Returns false if that is impossible. */
  undo(orders: KeyOrders): boolean {
    if (this.#image?.restore() === false) return false;
    if (this.#bytes !== undefined && this.#bytes.bytes.length !== this.#byteLength) return false;
    this.#bytes?.undo();
    this.#elements?.undo();
    this.entries?.undo();
    this.#properties?.undo();
    if (this.#image !== undefined) orders.forgetProperties(this.object);
    if (this.#properties !== undefined) orders.restore(this.#properties);
    return true;
  }
}

function merged<T extends { absorb(later: T): void }>(earlier: T | undefined, later: T | undefined): T | undefined {
  if (later !== undefined) earlier?.absorb(later);
  return earlier ?? later;
}
