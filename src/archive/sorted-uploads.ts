/**
 * Copies a node's sorted files into a folder of the archive, each once and in chunks. A file only grows, so the chunks
 * of a long merge are uploaded while it runs, and the log has to wait only for the last ones. An interrupted upload
 * resumes after its last chunk, also in another process.
 */
import { MaceKenError } from "../base/error.ts";
import type { SortedFileId } from "../base/sorted-files.ts";
import { type Disk, DiskError, type DiskFile, closeFile, pathIn } from "../log/disk/disk.ts";
import { listLogFiles, sortedName } from "../log/disk/file-names.ts";
import { peekSortedFile } from "../log/sorted/whole-file.ts";
import { sortedChunkName, sortedLabel } from "./archive-names.ts";
import { type ObjectStore, putChecked } from "./object-store.ts";
import type { ArchivedSorted } from "./sorted-chunks.ts";

export interface UploadPorts {
  readonly directory: string;
  readonly disk: Disk;
  readonly store: ObjectStore;
  /** The size of a chunk. */
  readonly batchBytes: number;
}

/** A file in the node's directory. */
export interface LocalSorted extends SortedFileId {
  /** Identifies the file in the archive, by its number and salt. */
  readonly label: string;
  readonly bytes: number;
  /** False while the file is being written. */
  readonly isComplete: boolean;
}

/** The labels of the files in the node's directory. */
export interface SortedInventory {
  readonly archived: readonly string[];
  readonly others: readonly string[];
}

const storedAtOnce = 4;

export class SortedUploads {
  readonly #ports: UploadPorts;
  readonly #folder: string;
  /** How much of each file is in the archive, by its label. Infinity if all of it is. */
  readonly #stored = new Map<string, number>();

  /** `found`: the files of which the folder has chunks already. */
  constructor(ports: UploadPorts, folder: string, found: ReadonlyMap<string, ArchivedSorted>) {
    this.#ports = ports;
    this.#folder = folder;
    for (const [label, { bytes, isComplete }] of found) this.#stored.set(label, isComplete ? Infinity : bytes);
  }

  /** The complete files that the archive lacks. Any of them may be listed by the turns that are durable now. */
  due(): LocalSorted[] {
    return this.#list().filter((file) => file.isComplete && this.#storedOf(file) < Infinity);
  }

  inventory(): SortedInventory {
    const labels = this.#list().map(({ label }) => label);
    const isArchived = (label: string): boolean => this.#stored.get(label) === Infinity;
    return { archived: labels.filter(isArchived), others: labels.filter((label) => !isArchived(label)) };
  }

  /** `group`: the first group that is not archived yet. Errors: MK_ARCHIVE_UNAVAILABLE; the next call resumes. */
  async store(files: readonly LocalSorted[], group: number): Promise<void> {
    const left = [...files];
    const storeSome = async (): Promise<void> => {
      for (let file = left.shift(); file !== undefined; file = left.shift())
        while (await this.#storeChunk(file, group));
    };
    // All uploads must have ended before a failure is reported, because the retry would otherwise run beside them.
    const results = await Promise.allSettled(Array.from({ length: storedAtOnce }, storeSome));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** Uploads one full chunk ahead of the log. Returns false if there is none. Errors: MK_ARCHIVE_UNAVAILABLE. */
  async storeAhead(group: number): Promise<boolean> {
    const file = this.#list().find((each) => each.bytes - this.#storedOf(each) > this.#ports.batchBytes);
    if (file === undefined) return false;
    await this.#storeChunk(file, group);
    return true;
  }

  #storedOf({ label }: LocalSorted): number {
    return this.#stored.get(label) ?? 0;
  }

  /** Returns whether the file has more chunks. */
  async #storeChunk(local: LocalSorted, group: number): Promise<boolean> {
    const { disk, store, batchBytes } = this.#ports;
    const offset = this.#storedOf(local);
    const chunk = new Uint8Array(Math.min(batchBytes, local.bytes - offset));
    const wasRead = this.#withFile(local.number, (file) => {
      if (peekSortedFile(disk, file)?.salt !== local.salt) return false;
      if (disk.read(file, offset, chunk) === chunk.length) return true;
      throw new MaceKenError("MK_LOG_READ_FAILED", `${sortedName(local.number)} was cut short while it was being read`);
    });
    // The node has given the file up. It keeps every file that a turn has listed until that turn is archived.
    if (wasRead !== true) return false;
    const isLast = offset + chunk.length === local.bytes;
    const name = sortedChunkName({ ...local, offset, fileBytes: isLast ? local.bytes : 0, last: group });
    await putChecked(store, this.#folder, name, chunk);
    this.#stored.set(local.label, isLast ? Infinity : offset + chunk.length);
    return !isLast;
  }

  #list(): LocalSorted[] {
    const { disk, directory } = this.#ports;
    const files = listLogFiles(disk, directory).sorted.flatMap(({ number }) => {
      const found = this.#withFile(number, (file): LocalSorted | undefined => {
        const peeked = peekSortedFile(disk, file);
        if (peeked === undefined) return undefined;
        const { salt, isComplete } = peeked;
        return { number, salt, isComplete, label: sortedLabel({ number, salt }), bytes: disk.size(file) };
      });
      return found ?? [];
    });
    const labels = new Set(files.map(({ label }) => label));
    for (const label of this.#stored.keys()) if (!labels.has(label)) this.#stored.delete(label);
    return files;
  }

  /** Returns undefined if the file is gone. */
  #withFile<T>(number: number, action: (file: DiskFile) => T): T | undefined {
    const { disk, directory } = this.#ports;
    let file: DiskFile;
    try {
      file = disk.open(pathIn(directory, sortedName(number)), "read");
    } catch (error) {
      if (error instanceof DiskError && error.code === "ENOENT") return undefined;
      throw error;
    }
    try {
      return action(file);
    } finally {
      closeFile(disk, file);
    }
  }
}
