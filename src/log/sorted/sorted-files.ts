/**
 * Reads the sorted files of a directory: lookups, scans, and prefetching for both. It needs no open log, writes nothing, and
 * does nothing until the first read. Its memory is the block cache, and the top index of each file.
 */
import { MaceKenError } from "../../base/error.ts";
import {
  isDamage,
  lastDamagedKeys,
  type KeyRange,
  type SortedFileId,
  type SortedMerge,
  type SortedRead,
  type SortedReader,
} from "../../base/sorted-files.ts";
import { KeptBytes } from "../../codec/kept-bytes.ts";
import { DiskError, type Disk } from "../disk/disk.ts";
import { logFailure } from "../disk/log-error.ts";
import { entryCount, lowerBound } from "./block-format.ts";
import { mayContain } from "./bloom-filter.ts";
import { CachedFiles, type CachedFile } from "./cached-file.ts";
import { DeadStretches } from "./dead-stretches.ts";
import type { FileCursor } from "./file-cursor.ts";
import { valueChunkBytes } from "./file-format.ts";
import { KeyBytes } from "./key-bytes.ts";
import { covers, lostEntry } from "./lost-marks.ts";
import { RangeScan } from "./range-scan.ts";
import { Prefetcher } from "./prefetcher.ts";

export interface SortedFilesOptions {
  /** The size of the block cache. Default 16 MiB. */
  readonly cacheBytes?: number;
  /** Decides whether a read that may defer does so, when a block is not cached. By default it does while the disk is slow. */
  readonly defers?: () => boolean;
}

const defaultCacheBytes = 16 * 1024 * 1024;

export class SortedFiles implements SortedReader {
  readonly #files: CachedFiles;
  readonly #prefetcher: Prefetcher;
  readonly #stretches = new DeadStretches();
  readonly #key = new KeyBytes();

  constructor(disk: Disk, directory: string, { cacheBytes = defaultCacheBytes, defers }: SortedFilesOptions = {}) {
    this.#files = new CachedFiles(disk, directory, cacheBytes, defers);
    this.#prefetcher = new Prefetcher(this.#files);
  }

  get(files: readonly SortedFileId[], key: string, mayDefer: boolean): Uint8Array | undefined {
    this.#files.mode = mayDefer ? "mayDefer" : "block";
    try {
      const cursor = this.#find(files, key);
      return cursor?.source.valueAt(cursor);
    } catch (error) {
      throw asLogError(error);
    }
  }

  /** Returns a cursor at the key's entry, if it is live. The next lookup may move it. */
  #find(files: readonly SortedFileId[], text: string): FileCursor<CachedFile> | undefined {
    const key = this.#key.encode(text);
    const hash = key.hash();
    for (const id of files) {
      const file = this.#files.fileOf(id, files);
      const top = file.top();
      const slot = lowerBound(top, key);
      if (slot === entryCount(top)) continue;
      if (mayHave(file, slot, hash)) {
        const { cursor } = file;
        cursor.seekInPartition(slot, key);
        if (cursor.key.compare(key) === 0) return cursor.isTombstone ? undefined : cursor;
      }
      for (const mark of file.marks) if (covers(mark, text)) throw lostEntry();
    }
    return undefined;
  }

  *scan(
    files: readonly SortedFileId[],
    range: KeyRange,
    mayDefer: boolean,
  ): Generator<[key: string, value: Uint8Array], void> {
    const scan = this.#beginScan(files, range);
    // A buffer for each value took a tenth of the time of a sum over sleeping keys.
    const slabs = new KeptBytes();
    for (;;) {
      let entry: [string, Uint8Array];
      // Other reads may have run since the last entry.
      this.#files.mode = mayDefer ? "mayDefer" : "block";
      let found: ReturnType<RangeScan["next"]>;
      try {
        found = scan.next();
        if (found === undefined) return;
        const { key, cursor } = found;
        const isBorrowed = range.borrowsValues === true && cursor.longValue === undefined;
        entry = [key, isBorrowed ? cursor.inlineValue : cursor.source.valueAt(cursor, slabs)];
      } catch (error) {
        if (found !== undefined && error instanceof MaceKenError) lastDamagedKeys.set(error, found.key);
        throw asLogError(error);
      }
      yield entry;
    }
  }

  #beginScan(files: readonly SortedFileId[], range: KeyRange): RangeScan {
    const cached = range.from < range.below ? files.map((id) => this.#files.fileOf(id, files)) : [];
    return new RangeScan(cached, range, this.#stretches);
  }

  /** Brings the blocks of these reads into the cache without blocking. Calls `done` once, possibly at once, also after errors. */
  prefetch(files: readonly SortedFileId[], reads: readonly SortedRead[], done: () => void): void {
    let remaining = reads.length;
    const readDone = (): void => {
      remaining--;
      if (remaining === 0) done();
    };
    if (remaining === 0) done();
    for (const read of reads)
      this.#prefetcher.add(
        typeof read === "string" ? () => this.#attemptGet(files, read) : this.#scanAttempts(files, read),
        readDone,
      );
  }

  #attemptGet(files: readonly SortedFileId[], key: string): void {
    this.#files.mode = "defer";
    const cursor = this.#find(files, key);
    if (cursor !== undefined) touchValue(cursor);
  }

  /** Each attempt continues where the last one has missed a block. The scan ends early rather than evict its own blocks. */
  #scanAttempts(files: readonly SortedFileId[], read: Exclude<SortedRead, string>): () => void {
    let range: KeyRange = read;
    let entries = 0;
    let bytes = 0;
    return () => {
      this.#files.mode = "defer";
      const scan = this.#beginScan(files, range);
      while (entries < read.limit && bytes < this.#files.cache.capacityBytes / 2) {
        const found = scan.next();
        if (found === undefined) return;
        bytes += found.key.length + touchValue(found.cursor);
        entries++;
        range = read.reverse === true ? { ...range, below: found.key } : { ...range, from: `${found.key}\0` };
      }
    };
  }

  /** Call it when a merge has succeeded, so that what scans have learned about its sources applies to its result. */
  merged(merge: SortedMerge): void {
    this.#stretches.merged(merge);
  }

  /** Call it before the file is removed or replaced. */
  forget(number: number): void {
    this.#files.forget(number);
  }

  /** Releases the descriptors and the cache, and ends the prefetches. A later read opens its files again. */
  close(): void {
    this.#prefetcher.cancel();
    this.#files.close();
  }
}

/** A Bloom filter only saves reads, so a damaged one fails no lookup. */
function mayHave(file: CachedFile, slot: number, hash: number): boolean {
  try {
    return mayContain(file.filter(slot), hash);
  } catch (error) {
    if (!isDamage(error)) throw error;
    return true;
  }
}

/** Loads a long value into the cache, if a read would look for it there. Returns the bytes that the value takes in the cache. */
function touchValue(cursor: FileCursor<CachedFile>): number {
  const { longValue } = cursor;
  if (longValue === undefined) return cursor.inlineValue.length;
  return longValue.length > valueChunkBytes ? 0 : cursor.source.data(longValue).bytes.length;
}

function asLogError(error: unknown): unknown {
  return error instanceof DiskError ? logFailure(error) : error;
}
