/**
 * Reads the entries of a damaged file that are still whole, from front to back, and reports the ranges of keys that are lost.
 * A range is reported before the cursor reaches any key behind its beginning.
 *
 * Where an index, the top index or the footer is damaged, the blocks are found by searching: a block states its own length,
 * and its checksum covers its position. Blocks and their long values follow each other without a gap, so the search also shows
 * whether one is missing.
 */
import { isDamage, lostMarks } from "../../base/sorted-files.ts";
import { DiskError, type Disk } from "../disk/disk.ts";
import { getU32 } from "../format/group-format.ts";
import { BlockEntry, entryCount, entryKinds, lengthOfBlock } from "./block-format.ts";
import { FileCursor, keyAt, pointerAt } from "./file-cursor.ts";
import { checksumBytes, chunksOf, type FilePointer, pointerBytes, readFooter, sortedHeader } from "./file-format.ts";
import type { LostMark } from "./lost-marks.ts";
import type { SequentialFile } from "./sequential-file.ts";
import type { SortedFile } from "./sorted-file.ts";

const searchBytes = 256 * 1024;

/** It moves only forwards, and `seek` goes to the first entry. */
export class SalvageCursor extends FileCursor<SequentialFile> {
  readonly #blocks: Iterator<Uint8Array, void>;
  readonly #onLost: (mark: LostMark) => void;
  readonly #entry = new BlockEntry();
  #block: Uint8Array | undefined;
  #slot = 0;

  constructor(disk: Disk, source: SequentialFile, onLost: (mark: LostMark) => void) {
    super(source);
    this.#onLost = onLost;
    this.#blocks = new BlockSalvage(disk, source.file, onLost).blocks();
  }

  override get isTombstone(): boolean {
    return this.#entry.kind === entryKinds.tombstone;
  }

  override get longValue(): FilePointer | undefined {
    return this.#entry.kind === entryKinds.pointer ? pointerAt(this.#block!, this.#slot) : undefined;
  }

  override get inlineValue(): Uint8Array {
    return this.#block!.subarray(this.#entry.valueStart, this.#entry.end);
  }

  override seek(): void {
    this.step();
  }

  override step(): void {
    for (;;) {
      this.#slot++;
      if (this.#block === undefined || this.#slot === entryCount(this.#block)) {
        this.#block = this.#blocks.next().value ?? undefined;
        this.#slot = 0;
      }
      this.isValid = this.#block !== undefined;
      if (this.#block === undefined) return;
      this.#entry.locate(this.#block, this.#slot).readKey(this.#block, this.key);
      if (this.#hasWholeValue()) return;
      const key = this.key.decode();
      if (key < lostMarks.from) this.#onLost({ from: key, below: `${key}\0`, filter: undefined });
    }
  }

  #hasWholeValue(): boolean {
    const { longValue } = this;
    if (longValue === undefined) return true;
    return [...chunksOf(longValue)].every((chunk) => unlessDamaged(() => this.source.file.read(chunk)) !== undefined);
  }
}

/** A sector that the disk cannot read counts as damage. Other errors of the disk may pass. */
function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (isDamage(error) || (error instanceof DiskError && error.code === "EIO")) return undefined;
    throw error;
  }
}

function endOf(pointer: FilePointer): number {
  const last = [...chunksOf(pointer)].at(-1)!;
  return last.position + last.length + checksumBytes;
}

function lastKeyOf(block: Uint8Array): string {
  return keyAt(block, entryCount(block) - 1);
}

const entry = new BlockEntry();

class BlockSalvage {
  readonly #disk: Disk;
  readonly #file: SortedFile;
  readonly #onLost: (mark: LostMark) => void;
  /** All keys before this one have been read, or reported as lost. */
  #from = "";
  /** The filter of the partition that is being read, if it is known. */
  #filter: Uint8Array | undefined;
  #window = { position: 0, bytes: new Uint8Array(0) };

  constructor(disk: Disk, file: SortedFile, onLost: (mark: LostMark) => void) {
    this.#disk = disk;
    this.#file = file;
    this.#onLost = onLost;
  }

  /** Yields the data blocks that are whole. */
  *blocks(): Generator<Uint8Array, void> {
    const file = this.#file;
    let start = endOf(sortedHeader);
    const footer = unlessDamaged(() => readFooter(file.read(file.footer)));
    const top = footer && this.#read(footer.top);
    if (top === undefined) {
      const end = footer?.top.position ?? unlessDamaged(() => file.sizeBytes) ?? 0;
      const reached = yield* this.#search(start, end);
      // Without a footer, only the top index shows that the file has not been cut short.
      if (footer === undefined ? reached < Infinity : reached < end) this.#lose(lostMarks.from);
      return;
    }
    for (let partition = 0; partition < entryCount(top); partition++) {
      const filter = pointerAt(top, partition, pointerBytes);
      this.#filter = this.#read(filter);
      const index = this.#read(pointerAt(top, partition));
      if (index === undefined) yield* this.#search(start, filter.position);
      for (let slot = 0; index !== undefined && slot < entryCount(index); slot++) {
        const block = this.#read(pointerAt(index, slot));
        if (block === undefined) this.#lose(`${keyAt(index, slot)}\0`);
        else yield* this.#found(block);
      }
      this.#lose(`${keyAt(top, partition)}\0`);
      start = endOf(pointerAt(top, partition));
    }
  }

  #read(pointer: FilePointer): Uint8Array | undefined {
    return unlessDamaged(() => this.#file.read(pointer));
  }

  *#found(block: Uint8Array): Generator<Uint8Array, void> {
    this.#from = `${lastKeyOf(block)}\0`;
    yield block;
  }

  /** Reports the keys up to this bound as lost, unless they have been read. */
  #lose(bound: string): void {
    const below = bound < lostMarks.from ? bound : lostMarks.from;
    if (below <= this.#from) return;
    this.#onLost({ from: this.#from, below, filter: this.#filter });
    this.#from = below;
  }

  /** Returns the end of the last block that it has found, or Infinity if that is the top index. */
  *#search(start: number, end: number): Generator<Uint8Array, number> {
    let reached = start;
    for (let position = start; position < end; position++) {
      const block = this.#blockAt(position, end);
      if (block === undefined) continue;
      const slots = Array.from({ length: entryCount(block) }, (_, slot) => slot);
      const pointers = slots.flatMap((slot) =>
        entry.locate(block, slot).kind === entryKinds.pointer ? [pointerAt(block, slot)] : [],
      );
      // Only the top index can be empty, and only its entries have two pointers.
      const isTop =
        slots.length === 0 ||
        (pointers.length > 0 && entry.kind === entryKinds.pointer && entry.end - entry.valueStart > pointerBytes);
      // The long values of a data block end right before it, whereas a filter lies between an index and its last block.
      const isData = !isTop && (pointers.length === 0 || endOf(pointers.at(-1)!) === position);
      if (!isData && slots.length > 0) this.#lose(`${lastKeyOf(block)}\0`);
      if (isTop) return Infinity;
      if (isData && (pointers[0]?.position ?? position) > reached) this.#lose(keyAt(block, 0));
      if (isData) yield* this.#found(block);
      reached = position + block.length + checksumBytes;
      position = reached - 1;
    }
    return reached;
  }

  #blockAt(position: number, end: number): Uint8Array | undefined {
    const { bytes } = this.#windowAt(position);
    const at = position - this.#window.position;
    // Counts and the lengths of prefixes are small, which rules out nearly all positions.
    if (bytes[at + 3] !== 0 || bytes[at + 6] !== 0 || bytes[at + 7] !== 0) return undefined;
    const length = lengthOfBlock((offset) => (position + offset + 4 > end ? 0 : this.#u32At(position + offset)));
    return length === undefined || position + length + checksumBytes > end
      ? undefined
      : this.#read({ position, length });
  }

  #windowAt(position: number): { readonly bytes: Uint8Array } {
    const { position: start, bytes } = this.#window;
    if (position < start || position + 8 > start + bytes.length)
      this.#window = { position, bytes: this.#bytesAt(position, searchBytes) };
    return this.#window;
  }

  #u32At(position: number): number {
    const { position: start, bytes } = this.#window;
    return position + 4 <= start + bytes.length
      ? getU32(bytes, position - start)
      : getU32(this.#bytesAt(position, 4), 0);
  }

  /** Bytes that cannot be read are zero. */
  #bytesAt(position: number, length: number): Uint8Array<ArrayBuffer> {
    const bytes = new Uint8Array(length);
    unlessDamaged(() => this.#disk.read(this.#file.open(), position, bytes));
    return bytes;
  }
}
