/**
 * Writes a sorted file from front to back (file-format.ts). It holds one partition and the top index in memory. Creating and
 * syncing the file is left to the caller: sorted-jobs.ts in a running node, whole-file.ts in tools.
 */
import { assert } from "../../base/assert.ts";
import type { SortedEntry, SortedFileSize } from "../../base/sorted-files.ts";
import { Writer } from "../../codec/writer.ts";
import type { Disk, DiskFile } from "../disk/disk.ts";
import { BlockBuilder, entryKinds, type EntryKind } from "./block-format.ts";
import { buildFilter } from "./bloom-filter.ts";
import {
  blockChecksum,
  valueChunkBytes,
  writeFooter,
  writeHeader,
  writePointer,
  type FilePointer,
} from "./file-format.ts";
import { KeyBytes } from "./key-bytes.ts";

const blockBytes = 4096;
/** A longer value is stored outside the data blocks, so that a search for its neighbours does not read it. */
const maxInlineBytes = 4096;
/** The filter of this many keys is as long as a block. */
const maxPartitionKeys = 2700;
/** Keeps the top index small when keys are long. */
const minPartitionBlocks = 16;
const bufferBytes = 120 * 1024;
/** Writing and merging yield after about this much work. Each entry counts as its bytes plus `entryCostBytes`. */
export const stepBytes = 32 * 1024;
export const entryCostBytes = 128;
const noBytes = new Uint8Array(0);

/** Work that can be paused at each `yield`. */
export type WritingSteps = Generator<void, void>;

/** A file, or a function that takes its bytes in order and does not keep them. */
type WriterTarget = DiskFile | ((bytes: Uint8Array) => void);

/** All methods throw DiskErrors. */
export class SortedFileWriter {
  /** The bytes that were passed to the disk so far. */
  writtenBytes = 0;
  readonly #disk: Disk;
  readonly #target: WriterTarget;
  readonly #salt: number;
  readonly #out = new Writer();
  readonly #pointers = new Writer(32);
  readonly #data = new BlockBuilder();
  readonly #index = new BlockBuilder();
  readonly #top = new BlockBuilder();
  #hashes: number[] = [];
  #entries = 0;
  #tombstones = 0;

  constructor(disk: Disk, target: WriterTarget, salt: number) {
    this.#disk = disk;
    this.#target = target;
    this.#salt = salt;
    writeHeader(this.#out, salt);
    this.#seal(0);
  }

  get #position(): number {
    return this.writtenBytes + this.#out.length;
  }

  /** Keys must ascend. A value of more than `valueChunkBytes` needs `addChunks`. */
  add(key: KeyBytes, value: Uint8Array | null): void {
    if (value === null) {
      this.#tombstones++;
      this.#addEntry(key, entryKinds.tombstone, noBytes);
    } else if (value.length <= maxInlineBytes) this.#addEntry(key, entryKinds.inline, value);
    else this.#addEntry(key, entryKinds.pointer, this.#encode(this.#writeBytes(value)));
  }

  /** Adds a long value. All chunks but the last must have `valueChunkBytes`. */
  *addChunks(key: KeyBytes, chunks: Iterable<Uint8Array>): WritingSteps {
    const position = this.#position;
    let length = 0;
    for (const chunk of chunks) {
      this.#writeBytes(chunk);
      length += chunk.length;
      yield;
    }
    assert(length < 2 ** 32, "a value is shorter than 4 GiB");
    this.#addEntry(key, entryKinds.pointer, this.#encode({ position, length }));
  }

  *addAll(entries: Iterable<SortedEntry>): WritingSteps {
    const key = new KeyBytes();
    let work = 0;
    for (const [text, value] of entries) {
      key.encode(text);
      if (value !== null && value.length > valueChunkBytes) yield* this.addChunks(key, split(value));
      else this.add(key, value);
      work += entryCostBytes + key.length + (value?.length ?? 0);
      if (work < stepBytes) continue;
      work = 0;
      yield;
    }
  }

  /** Writes the remainder of the file. */
  finish(): SortedFileSize {
    if (this.#data.count > 0) this.#endBlock();
    if (this.#index.count > 0) this.#endPartition();
    const top = this.#writeBlock(this.#top);
    const counts = { entries: this.#entries, tombstones: this.#tombstones };
    const start = this.#out.length;
    writeFooter(this.#out, { top, ...counts, salt: this.#salt });
    this.#seal(start);
    this.#flush();
    return { bytes: this.writtenBytes, ...counts };
  }

  #addEntry(key: KeyBytes, kind: EntryKind, value: Uint8Array): void {
    assert(this.#entries === 0 || this.#data.lastKey.compare(key) < 0, "the keys of a sorted file ascend");
    this.#entries++;
    this.#data.add(key, kind, value);
    this.#hashes.push(key.hash());
    if (this.#data.sizeBytes < blockBytes) return;
    this.#endBlock();
    const isIndexFull = this.#index.sizeBytes >= blockBytes && this.#index.count >= minPartitionBlocks;
    if (isIndexFull || this.#hashes.length >= maxPartitionKeys) this.#endPartition();
  }

  #endBlock(): void {
    const block = this.#writeBlock(this.#data);
    this.#index.add(this.#data.lastKey, entryKinds.pointer, this.#encode(block));
  }

  #endPartition(): void {
    const filter = this.#writeBytes(buildFilter(this.#hashes));
    const index = this.#writeBlock(this.#index);
    this.#hashes = [];
    this.#top.add(this.#index.lastKey, entryKinds.pointer, this.#encode(index, filter));
  }

  #encode(...pointers: FilePointer[]): Uint8Array {
    this.#pointers.reset();
    for (const pointer of pointers) writePointer(this.#pointers, pointer);
    return this.#pointers.view();
  }

  #writeBlock(builder: BlockBuilder): FilePointer {
    const start = this.#out.length;
    builder.finish(this.#out);
    return this.#seal(start);
  }

  #writeBytes(bytes: Uint8Array): FilePointer {
    const start = this.#out.length;
    this.#out.raw(bytes);
    return this.#seal(start);
  }

  /** Appends the checksum of the buffer's bytes from `start` on, and returns where they are in the file. */
  #seal(start: number): FilePointer {
    const out = this.#out;
    const pointer = { position: this.writtenBytes + start, length: out.length - start };
    out.u32(blockChecksum(this.#disk, this.#salt, pointer.position, out.bytes.subarray(start, out.length)));
    if (out.length >= bufferBytes) this.#flush();
    return pointer;
  }

  #flush(): void {
    const out = this.#out;
    if (out.length === 0) return;
    if (typeof this.#target === "function") this.#target(out.view());
    else this.#disk.write(this.#target, this.writtenBytes, out.bytes, 0, out.length);
    this.writtenBytes += out.length;
    out.reset();
  }
}

function* split(value: Uint8Array): Generator<Uint8Array, void> {
  for (let at = 0; at < value.length; at += valueChunkBytes) yield value.subarray(at, at + valueChunkBytes);
}
