/**
 * An entry of the undo log: the old content of one object, as far as it was announced to change before the next
 * savepoint began or ended. The entry also marks the turn's own record of the object, so that a rollback leaves nothing
 * in the patch. K1.
 */
import { ArrayChanges } from "../changes/array-changes.ts";
import { ByteChanges } from "../changes/byte-changes.ts";
import { DictionaryChanges } from "../changes/dictionary-changes.ts";
import { turnRecordOf } from "../changes/dirty-list.ts";
import { KeyedChanges } from "../changes/keyed-changes.ts";
import { OwnBefore } from "../objects/own-before.ts";
import { type OwnImage, takeImage } from "./own-image.ts";
import { SavedElements } from "./saved-elements.ts";
import { SavedKeys } from "./saved-keys.ts";

export class UndoEntry {
  readonly object: object;
  /** The service that was called back, if its code has made these changes. */
  readonly reentered: object | undefined;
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

  constructor(object: object, reentered: object | undefined) {
    this.object = object;
    this.reentered = reentered;
    const record = turnRecordOf(object);
    this.rewind = record instanceof KeyedChanges || record instanceof ArrayChanges ? record.mark() : undefined;
  }

  beforeAnything(): void {
    this.#image ??= takeImage(this.object);
  }

  /** For a plain object. Undefined if it is kept whole already. */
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

  get hasLostRefusal(): boolean {
    return this.#image?.hasLostRefusal === true;
  }

  /** Restores all but the order of a Map or Set. Returns false if that is impossible. */
  undo(): boolean {
    if (this.#image?.restore() === false) return false;
    if (this.#bytes !== undefined && this.#bytes.bytes.length !== this.#byteLength) return false;
    this.#bytes?.undo();
    this.#elements?.undo();
    this.entries?.undo();
    const properties = this.#properties;
    properties?.undo();
    if (properties?.order !== undefined) properties.access.putInOrder(properties.order());
    return true;
  }
}
