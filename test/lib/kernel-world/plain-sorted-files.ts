/**
 * The sorted files of a node with the plain disk. They have the real format, but each is written in one go. A file is
 * durable when the kernel is told so, and a crash before that leaves half of it. Tests can make the disk busy, full or slow.
 */
import { assert } from "#maceken/base/assert.js";
import { MaceKenError } from "#maceken/base/error.js";
import { NotCached, type SortedFileSize, type SortedRead, type SortedReader } from "#maceken/base/sorted-files.js";
import type { KernelInput } from "#maceken/kernel/contract/kernel-input.js";
import { SortedFiles } from "#maceken/log/sorted/sorted-files.js";
import { mergeSortedFiles, writeSortedFile } from "#maceken/log/sorted/whole-file.js";
import { TestDisk } from "../test-disk.ts";
import {
  cacheBytes,
  directory,
  sortedFileNumbers,
  sortedPath,
  type SortedEffect,
  type SortedStorage,
  type SortedStoragePorts,
} from "./sorted-storage.ts";

export class PlainSortedFiles implements SortedStorage {
  readonly disk = new TestDisk();
  /** While this is set, new files and prefetches are not reported. `reportHeld` does that afterwards. */
  isBusy = false;
  isFull = false;
  isSlow = false;
  deferredScans = 0;
  scannedEntries = 0;
  #ports!: SortedStoragePorts;
  #files!: SortedFiles;
  #held: KernelInput[] = [];
  readonly #unreported = new Set<number>();
  #prefetching: SortedRead[] = [];
  readonly #prefetched = new Set<SortedRead>();

  constructor() {
    this.disk.makeDirectory(directory);
  }

  readonly reader: SortedReader = {
    get: (files, key, mayDefer) => {
      if (mayDefer && this.isSlow && !this.#prefetched.has(key)) throw new NotCached();
      return this.#files.get(files, key, false);
    },
    scan: (files, range, mayDefer) => this.#scan(files, range, mayDefer),
  };

  *#scan(...[files, range, mayDefer]: Parameters<SortedReader["scan"]>): ReturnType<SortedReader["scan"]> {
    const isSameRange = (read: SortedRead): boolean =>
      typeof read === "object" && read.from === range.from && read.below === range.below;
    if (mayDefer && this.isSlow && ![...this.#prefetched].some(isSameRange)) {
      this.deferredScans++;
      throw new NotCached();
    }
    for (const entry of this.#files.scan(files, range, false)) {
      this.scannedEntries++;
      yield entry;
    }
  }

  open(ports: SortedStoragePorts): void {
    this.#ports = ports;
    this.#files = new SortedFiles(this.disk, directory, { cacheBytes });
  }

  perform(effect: SortedEffect): void {
    switch (effect.kind) {
      case "writeSorted":
        return this.#write(effect.file.number, () =>
          writeSortedFile(this.disk, directory, effect.file, effect.entries),
        );
      case "mergeSorted":
        return this.#write(effect.merge.into.number, () => mergeSortedFiles(this.disk, directory, effect.merge));
      case "keepSorted":
        return this.#keepOnly(effect.last, effect.needed);
      case "prefetch":
        this.#prefetching.push(...effect.reads);
        return this.#report({ kind: "prefetched" });
    }
  }

  #write(file: number, write: () => SortedFileSize): void {
    const result = this.isFull ? new MaceKenError("MK_LOG_WRITE_FAILED", "the disk is full") : resultOf(write);
    if (!(result instanceof MaceKenError)) this.#unreported.add(file);
    this.#report({ kind: "sortedWritten", file, result });
  }

  #keepOnly(last: number, needed: ReadonlySet<number>): void {
    for (const number of sortedFileNumbers(this.disk)) {
      if (number > last || needed.has(number)) continue;
      assert(!this.#ports.isDurablyListed(number), "no sorted file is removed that a recovery would need (K8)");
      this.#files.forget(number);
      this.disk.unlink(sortedPath(number));
    }
  }

  #report(input: KernelInput): void {
    if (this.isBusy) this.#held.push(input);
    else this.#ports.report(input);
  }

  /** Reports what has ended while the disk was busy, unless it still is. */
  reportHeld(): void {
    for (const input of this.#held.splice(0)) this.#report(input);
  }

  beforeStep(input: KernelInput): void {
    if (input.kind === "sortedWritten") this.#unreported.delete(input.file);
    else if (input.kind === "prefetched") for (const read of this.#prefetching.splice(0)) this.#prefetched.add(read);
  }

  crash(): void {
    for (const number of this.#unreported) {
      const file = this.disk.open(sortedPath(number), "write");
      this.disk.truncate(file, this.disk.size(file) >> 1);
      this.disk.close(file);
    }
    this.#unreported.clear();
    this.#held = [];
    this.#prefetching = [];
    this.#prefetched.clear();
  }
}

function resultOf(write: () => SortedFileSize): SortedFileSize | MaceKenError {
  try {
    return write();
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return error;
  }
}
