/**
 * A position in one sorted file, which moves forwards or backwards through the two levels of the index. Blocks come from a
 * `BlockSource`: the cache for lookups (cached-file.ts), or a read-ahead buffer for whole files (sequential-file.ts).
 */
import { MaceKenError } from "../../base/error.ts";
import { lastDamagedKeys } from "../../base/sorted-files.ts";
import type { KeptBytes } from "../../codec/kept-bytes.ts";
import { BlockEntry, entryCount, entryKinds, lowerBound } from "./block-format.ts";
import { readPointer, type FilePointer } from "./file-format.ts";
import { KeyBytes } from "./key-bytes.ts";

export interface BlockView {
  readonly bytes: Uint8Array;
  /** The source has reused the memory, so the block must be loaded again. */
  readonly isEvicted: boolean;
}

export interface BlockSource {
  /** The top index. It is never evicted. */
  top(): Uint8Array;
  index(pointer: FilePointer): BlockView;
  data(pointer: FilePointer): BlockView;
}

const notLoaded: BlockView = { bytes: new Uint8Array(0), isEvicted: true };
const nowhere: FilePointer = { position: 0, length: 0 };
const indexEntry = new BlockEntry();

/** The pointer in an entry of an index. In the top index, the pointer to the filter follows at `skipBytes`. */
export function pointerAt(block: Uint8Array, index: number, skipBytes = 0): FilePointer {
  return readPointer(block, indexEntry.locate(block, index).valueStart + skipBytes);
}

/** After a method has thrown, only a seek makes the cursor usable again. */
export class FileCursor<Source extends BlockSource = BlockSource> {
  readonly source: Source;
  readonly key = new KeyBytes();
  /** False before the first seek, and after the last entry. */
  isValid = false;
  readonly #entry = new BlockEntry();
  #indexPointer = nowhere;
  #dataPointer = nowhere;
  #indexBlock = notLoaded;
  #dataBlock = notLoaded;
  #topSlot = 0;
  #indexSlot = 0;
  #dataSlot = 0;

  constructor(source: Source) {
    this.source = source;
  }

  get isTombstone(): boolean {
    return this.#entry.kind === entryKinds.tombstone;
  }

  /** Where the value is, if it is stored outside its block. */
  get longValue(): FilePointer | undefined {
    return this.#entry.kind === entryKinds.pointer ? readPointer(this.#data(), this.#entry.valueStart) : undefined;
  }

  /** A view of a value in its block. It is valid until the source loads another block. */
  get inlineValue(): Uint8Array {
    return this.#data().subarray(this.#entry.valueStart, this.#entry.end);
  }

  copyInlineValue(slabs?: KeptBytes): Uint8Array {
    const { valueStart, end } = this.#entry;
    return slabs === undefined ? this.#data().slice(valueStart, end) : slabs.copy(this.#data(), valueStart, end);
  }

  /** Moves to the first entry whose key is not less than `key`. */
  seek(key: KeyBytes): void {
    const top = this.source.top();
    const slot = lowerBound(top, key);
    this.isValid = slot < entryCount(top);
    if (this.isValid) this.seekInPartition(slot, key);
  }

  /** Like `seek`, for a caller that has found the key's slot in the top index. */
  seekInPartition(slot: number, key: KeyBytes): void {
    this.isValid = true;
    // An index has the last key of each block, so the searches below always find an entry.
    this.#enterPartition(slot);
    this.#enterBlock(lowerBound(this.#index(), key));
    this.#enterEntry(lowerBound(this.#data(), key));
  }

  /** Moves to the last entry whose key is less than `key`. */
  seekBelow(key: KeyBytes): void {
    this.seek(key);
    if (this.isValid) this.step(-1);
    else this.#stepToPartition(entryCount(this.source.top()) - 1, -1);
  }

  step(direction: 1 | -1): void {
    if (hasSlot(this.#data(), this.#dataSlot + direction)) this.#enterEntry(this.#dataSlot + direction);
    else if (hasSlot(this.#index(), this.#indexSlot + direction))
      this.#stepToBlock(this.#indexSlot + direction, direction);
    else this.#stepToPartition(this.#topSlot + direction, direction);
  }

  #stepToPartition(slot: number, direction: 1 | -1): void {
    this.isValid = hasSlot(this.source.top(), slot);
    if (!this.isValid) return;
    this.#enterPartition(slot);
    this.#stepToBlock(direction === 1 ? 0 : entryCount(this.#index()) - 1, direction);
  }

  #stepToBlock(slot: number, direction: 1 | -1): void {
    this.#enterBlock(slot);
    this.#enterEntry(direction === 1 ? 0 : entryCount(this.#data()) - 1);
  }

  #enterPartition(slot: number): void {
    this.#topSlot = slot;
    this.#indexPointer = pointerAt(this.source.top(), slot);
    this.#indexBlock = notLoaded;
  }

  #enterBlock(slot: number): void {
    this.#indexSlot = slot;
    this.#dataPointer = pointerAt(this.#index(), slot);
    this.#dataBlock = notLoaded;
  }

  #enterEntry(slot: number): void {
    const block = this.#data();
    this.#dataSlot = slot;
    this.#entry.locate(block, slot).readKey(block, this.key);
  }

  #index(): Uint8Array {
    try {
      if (this.#indexBlock.isEvicted) this.#indexBlock = this.source.index(this.#indexPointer);
    } catch (error) {
      if (error instanceof MaceKenError) lastDamagedKeys.set(error, keyAt(this.source.top(), this.#topSlot));
      throw error;
    }
    return this.#indexBlock.bytes;
  }

  #data(): Uint8Array {
    try {
      if (this.#dataBlock.isEvicted) this.#dataBlock = this.source.data(this.#dataPointer);
    } catch (error) {
      if (error instanceof MaceKenError) lastDamagedKeys.set(error, keyAt(this.#index(), this.#indexSlot));
      throw error;
    }
    return this.#dataBlock.bytes;
  }
}

export function keyAt(index: Uint8Array, slot: number): string {
  const key = new KeyBytes();
  indexEntry.locate(index, slot).readKey(index, key);
  return key.decode();
}

function hasSlot(block: Uint8Array, slot: number): boolean {
  return slot >= 0 && slot < entryCount(block);
}
