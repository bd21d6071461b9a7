/**
 * A map for tools that may outgrow memory (an external merge sort). It is filled first and read afterwards. Its files are in a
 * directory of its own, which the caller removes. Errors: those of a disk, as MK_LOG_… errors.
 */
import type { SortedEntry, SortedFileId } from "../../base/sorted-files.ts";
import { pathIn, type Disk } from "../disk/disk.ts";
import { sortedName } from "../disk/file-names.ts";
import { withLogErrors } from "../disk/log-error.ts";
import { SortedFiles } from "./sorted-files.ts";
import { mergeSortedFiles, writeSortedFile } from "./whole-file.ts";

const defaultMemoryEntries = 50_000;
const fanIn = 16;

export class SpillingMap {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #memoryEntries: number;
  readonly #reader: SortedFiles;
  readonly #latest = new Map<string, Uint8Array>();
  /** The newest first. A file of level N + 1 is the merge of `fanIn` files of level N. */
  readonly #files: (SortedFileId & { readonly level: number })[] = [];
  #lastFile = 0;

  constructor(disk: Disk, directory: string, memoryEntries = defaultMemoryEntries) {
    this.#disk = disk;
    this.#directory = directory;
    this.#memoryEntries = memoryEntries;
    this.#reader = new SortedFiles(disk, directory);
  }

  set(key: string, value: Uint8Array): void {
    this.#latest.set(key, value);
    if (this.#latest.size >= this.#memoryEntries) withLogErrors(() => this.#spill());
  }

  get(key: string): Uint8Array | undefined {
    return this.#latest.get(key) ?? this.#reader.get(this.#files, key, false);
  }

  close(): void {
    this.#reader.close();
  }

  #spill(): void {
    const entries = [...this.#latest.keys()].sort().map((key): SortedEntry => [key, this.#latest.get(key)!]);
    this.#disk.makeDirectory(this.#directory);
    writeSortedFile(this.#disk, this.#directory, this.#addFile(0), entries);
    this.#latest.clear();
    for (let level = 0; this.#files[fanIn - 1]?.level === level; level++) {
      const files = this.#files.splice(0, fanIn);
      mergeSortedFiles(this.#disk, this.#directory, { files, into: this.#addFile(level + 1), dropsTombstones: false });
      for (const { number } of files) this.#disk.unlink(pathIn(this.#directory, sortedName(number)));
    }
  }

  #addFile(level: number): SortedFileId {
    this.#lastFile++;
    this.#files.unshift({ number: this.#lastFile, salt: this.#lastFile, level });
    return this.#files[0]!;
  }
}
