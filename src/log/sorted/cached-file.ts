/**
 * Reads the blocks of sorted files through the cache, and bounds the descriptors that this needs. A block that is not cached is
 * read at once, or reported as a `MissingBlock`, which prefetcher.ts can read without blocking.
 */
import { NotCached, type SortedFileId } from "../../base/sorted-files.ts";
import type { KeptBytes } from "../../codec/kept-bytes.ts";
import { DiskError, isExhausted, type Disk } from "../disk/disk.ts";
import { type BlockSource, type BlockView, FileCursor, pointerAt } from "./file-cursor.ts";
import { checksumBytes, pointerBytes, readFooter, valueChunkBytes, type FilePointer } from "./file-format.ts";
import { type LostMark, marksIn } from "./lost-marks.ts";
import { SortedFile } from "./sorted-file.ts";
import { type BlocksOfFile, type CachedBlock, BlockCache } from "./block-cache.ts";

const maxDescriptors = 64;
/** With more files than this, those that the present list does not have are forgotten. */
const maxKnownFiles = 128;
/** A read that takes less came from the page cache. Deferring it would cost more than it does. */
const quickReadMs = 0.05;
/** The token bucket for slower reads: they may block for this long in a row, and for this share of the time. */
const blockingBurstMs = 2;
const blockingShare = 0.2;
/** So one very slow read does not make all reads defer for long. */
const maxDebtMs = 20;

/** What a read does when a block is not cached: wait for the disk, wait if the disk is quick, or never wait. */
export type ReadMode = "block" | "mayDefer" | "defer";

export class MissingBlock extends NotCached {
  readonly file: CachedFile;
  readonly pointer: FilePointer;

  constructor(file: CachedFile, pointer: FilePointer) {
    super();
    this.file = file;
    this.pointer = pointer;
  }
}

export class CachedFile extends SortedFile implements BlockSource {
  readonly blocks: BlocksOfFile = new Map();
  /** Reads in the background. The descriptor must stay open while there are any. */
  pendingReads = 0;
  /** When the descriptor was last used, as a number that rises with each use of any file. */
  lastUse = 0;
  /** The cursor that all lookups share. */
  readonly cursor: FileCursor<CachedFile> = new FileCursor(this);
  readonly #files: CachedFiles;
  /** The Bloom filter of each partition, where it was last cached. */
  readonly #filters: (CachedBlock | undefined)[] = [];
  #footer: FilePointer | undefined;
  #top: Uint8Array | undefined;
  #marks: readonly LostMark[] | undefined;

  constructor(files: CachedFiles, disk: Disk, directory: string, id: SortedFileId) {
    super(disk, directory, id);
    this.#files = files;
  }

  top(): Uint8Array {
    if (this.#top !== undefined) return this.#top;
    if (this.#footer === undefined) {
      this.#files.open(this);
      this.#footer = this.footer;
    }
    this.#top = this.data(readFooter(this.data(this.#footer).bytes).top).bytes.slice();
    return this.#top;
  }

  get marks(): readonly LostMark[] {
    this.#marks ??= marksIn(this, (pointer) => this.data(pointer).bytes.slice());
    return this.#marks;
  }

  /** The Bloom filter of the partition at this slot of the top index. */
  filter(slot: number): Uint8Array {
    const known = this.#filters[slot];
    if (known !== undefined && this.#files.cache.isRecent(known)) return known.bytes;
    const pointer = pointerAt(this.top(), slot, pointerBytes);
    const { bytes } = this.index(pointer);
    this.#filters[slot] = this.blocks.get(pointer.position);
    return bytes;
  }

  index(pointer: FilePointer): BlockView {
    return this.#files.load(this, pointer);
  }

  data(pointer: FilePointer): BlockView {
    return this.#files.load(this, pointer);
  }

  /** A copy of the value at the cursor. A value of several chunks always blocks: decoding it will take longer anyway. */
  valueAt(cursor: FileCursor, slabs?: KeptBytes): Uint8Array {
    const { longValue } = cursor;
    if (longValue === undefined) return cursor.copyInlineValue(slabs);
    if (longValue.length <= valueChunkBytes) return this.data(longValue).bytes.slice();
    this.#files.open(this);
    return this.readValue(longValue);
  }
}

export class CachedFiles {
  readonly cache: BlockCache;
  /** Applies to all reads until it is set again. */
  mode: ReadMode = "block";
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #defers: () => boolean;
  readonly #known = new Map<number, CachedFile>();
  /** The files that have a descriptor. */
  readonly #open = new Set<CachedFile>();
  /** Files to close when their pending reads have ended. */
  readonly #closing = new Set<CachedFile>();
  #buffer = new Uint8Array(0);
  #useCount = 0;
  #debtMs = 0;
  #debtAtMs = 0;

  constructor(disk: Disk, directory: string, cacheBytes: number, defers: (() => boolean) | undefined) {
    this.cache = new BlockCache(cacheBytes);
    this.#disk = disk;
    this.#directory = directory;
    this.#defers = defers ?? (() => this.#debtAt(disk.nowMs()) > blockingBurstMs);
  }

  /** `list` is the list of files that has `id`. */
  fileOf(id: SortedFileId, list: readonly SortedFileId[]): CachedFile {
    const known = this.#known.get(id.number);
    if (known?.salt === id.salt) return known;
    // A new file may have replaced others. Their descriptors would keep their space in use after they are removed.
    const listed = new Set(list.map(({ number }) => number));
    for (const file of this.#open) if (!listed.has(file.number) || file === known) this.#close(file);
    if (this.#known.size >= maxKnownFiles)
      for (const number of this.#known.keys()) if (!listed.has(number)) this.#known.delete(number);
    const file = new CachedFile(this, this.#disk, this.#directory, id);
    this.#known.set(id.number, file);
    return file;
  }

  load(file: CachedFile, pointer: FilePointer): BlockView {
    const { cache } = this;
    const cached = cache.get(file.blocks, pointer.position);
    if (cached !== undefined) return cached;
    if (!cache.accepts(pointer.length)) {
      this.open(file);
      return { bytes: file.read(pointer), isEvicted: false };
    }
    if (this.mode === "defer" || (this.mode === "mayDefer" && this.#defers())) throw new MissingBlock(file, pointer);
    const length = pointer.length + checksumBytes;
    if (this.#buffer.length < length) this.#buffer = new Uint8Array(2 * length);
    const beganMs = this.#disk.nowMs();
    this.open(file);
    const bytes = file.read(pointer, this.#buffer);
    this.#charge(beganMs, this.#disk.nowMs());
    return cache.add(file.blocks, pointer.position, bytes);
  }

  /** Reads the block into the cache without blocking. Calls back later, with the error if there is one; or throws it. */
  loadLater({ file, pointer }: MissingBlock, callback: (error: unknown) => void): void {
    const buffer = new Uint8Array(pointer.length + checksumBytes);
    this.open(file);
    this.#disk.readLater(file.open(), pointer.position, buffer, (diskError, count) => {
      let failure: unknown = diskError;
      try {
        if (diskError === null)
          this.cache.add(file.blocks, pointer.position, file.check(pointer, buffer.subarray(0, count)));
      } catch (error) {
        failure = error;
      }
      file.pendingReads--;
      if (this.#closing.has(file)) this.#close(file);
      callback(failure);
    });
    file.pendingReads++;
  }

  #debtAt(nowMs: number): number {
    return Math.max(0, this.#debtMs - blockingShare * (nowMs - this.#debtAtMs));
  }

  #charge(beganMs: number, nowMs: number): void {
    if (nowMs - beganMs < quickReadMs) return;
    this.#debtMs = Math.min(maxDebtMs, this.#debtAt(beganMs) + nowMs - beganMs);
    this.#debtAtMs = nowMs;
  }

  /** Gives the file a descriptor. If the process has none left, the other files give up theirs. */
  open(file: CachedFile): void {
    this.#useCount++;
    file.lastUse = this.#useCount;
    if (this.#open.has(file)) return;
    if (this.#open.size >= maxDescriptors)
      this.#close([...this.#open].reduce((a, b) => (a.lastUse < b.lastUse ? a : b)));
    try {
      file.open();
    } catch (error) {
      if (!(error instanceof DiskError && isExhausted(error.code)) || this.#open.size === 0) throw error;
      for (const other of this.#open) this.#close(other);
      file.open();
    }
    this.#closing.delete(file);
    this.#open.add(file);
  }

  #close(file: CachedFile): void {
    this.#open.delete(file);
    if (file.pendingReads > 0) this.#closing.add(file);
    else {
      this.#closing.delete(file);
      file.close();
    }
  }

  forget(number: number): void {
    this.#known.delete(number);
    for (const file of this.#open) if (file.number === number) this.#close(file);
  }

  close(): void {
    for (const file of this.#open) this.#close(file);
    this.#known.clear();
    this.cache.clear();
  }
}
