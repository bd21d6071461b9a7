/**
 * Copies a node's sorted files into a folder of the archive, each once and in chunks. A file only grows, so the chunks
 * of a long merge are uploaded while it runs, and the log has to wait only for the last ones. An interrupted upload
 * resumes after its last chunk, also in another process.
 *
 * Blocks can be found only from a file's end, so a file is checked after its upload: its blocks, and that the archive has
 * exactly these bytes. A damaged file is archived all the same and reported, because its other keys, and all later turns,
 * would otherwise have no copy.
 */
import { MaceKenError } from "../base/error.ts";
import type { SortedFileId } from "../base/sorted-files.ts";
import { type Disk, DiskError, type DiskFile, pathIn, withFile } from "../log/disk/disk.ts";
import { listLogFiles, sortedName } from "../log/disk/file-names.ts";
import type { SortedCheckSteps } from "../log/reading/sorted-damage.ts";
import { peekSortedFile } from "../log/sorted/whole-file.ts";
import { type SortedChunk, sortedChunkName, sortedIdOf, sortedLabel } from "./archive-names.ts";
import { isContentOf, type ObjectStore, putChecked } from "./object-store.ts";
import type { FileListing } from "./restore-needs.ts";
import { addChunk, type ArchivedSorted, assembleSorted, checkChunks } from "./sorted-chunks.ts";

export interface UploadPorts {
  readonly directory: string;
  readonly disk: Disk;
  readonly store: ObjectStore;
  /** The size of a chunk. */
  readonly batchBytes: number;
  /** Files that the node's state has listed lately. Such a file is complete, even if its header or its footer is damaged. */
  listedSorted(): readonly SortedFileId[];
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

/** A file of the node, as far as the archive has it. */
interface Upload extends ArchivedSorted {
  /** Whether this process has uploaded a chunk of it. */
  isNew: boolean;
  isChecked: boolean;
  check?:
    | { readonly steps: SortedCheckSteps<SortedChunk>; step: ReturnType<SortedCheckSteps<SortedChunk>["next"]> }
    | undefined;
  /** Whether the check has read other bytes than the archive has. */
  differs?: boolean;
  hasOtherSize?: boolean;
  damage?: MaceKenError | undefined;
}

export class SortedUploads {
  readonly #ports: UploadPorts;
  readonly #folder: string;
  /** By label. */
  readonly #uploads = new Map<string, Upload>();

  constructor(ports: UploadPorts, folder: string) {
    this.#ports = ports;
    this.#folder = folder;
  }

  /** Takes over what the archive really has. Returns the names of the files that it had, and has lost. */
  adopt({ sorted }: FileListing): string[] {
    const lost: string[] = [];
    for (const { label, number } of this.#list()) {
      const known = this.#uploads.get(label);
      const found = assembleSorted(sorted.get(label));
      if (known !== undefined && found.bytes >= known.bytes) continue;
      if (known !== undefined) lost.push(sortedName(number));
      this.#uploads.set(label, { ...found, isNew: false, isChecked: false });
    }
    return lost;
  }

  /** The damage of a file that the node still has, and that was archived with it. */
  get damage(): MaceKenError | undefined {
    return [...this.#uploads.values()].find(({ damage }) => damage !== undefined)?.damage;
  }

  /** The complete files that the archive lacks. Any of them may be listed by the turns that are durable now. */
  due(): LocalSorted[] {
    return this.#list().filter((file) => file.isComplete && !this.#uploadOf(file).isComplete);
  }

  inventory(): SortedInventory {
    const labels = this.#list().map(({ label }) => label);
    const isArchived = (label: string): boolean => this.#uploads.get(label)?.isComplete === true;
    return { archived: labels.filter(isArchived), others: labels.filter((label) => !isArchived(label)) };
  }

  /** `group`: the first group that is not archived yet. Errors: MK_ARCHIVE_UNAVAILABLE; the next call resumes. */
  async store(files: readonly LocalSorted[], group: number): Promise<void> {
    const left = files.values();
    const storeSome = async (): Promise<void> => {
      for (const file of left) while (await this.#storeChunk(file, group));
    };
    // All uploads must have ended before a failure is reported, because the retry would otherwise run beside them.
    const results = await Promise.allSettled(Array.from({ length: storedAtOnce }, storeSome));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** Uploads one chunk ahead of the log. Returns false if there is none. Errors: MK_ARCHIVE_UNAVAILABLE. */
  async storeAhead(group: number): Promise<boolean> {
    const file = this.#list().find((each) => {
      const { bytes, isComplete, differs } = this.#uploadOf(each);
      return !isComplete && (differs === true || each.bytes - bytes > this.#ports.batchBytes);
    });
    if (file === undefined) return false;
    await this.#storeChunk(file, group);
    return true;
  }

  #uploadOf({ label }: LocalSorted): Upload {
    return this.#uploads.getOrInsertComputed(label, () => ({ ...assembleSorted(), isNew: false, isChecked: false }));
  }

  /** Returns whether the file has more chunks. */
  async #storeChunk(local: LocalSorted, group: number): Promise<boolean> {
    const { store, batchBytes } = this.#ports;
    const upload = this.#uploadOf(local);
    const offset = upload.bytes;
    if (offset >= local.bytes) {
      // The file has been cut short. The archive keeps what it has of it, and the check reports the damage.
      upload.isComplete = true;
      return false;
    }
    const bytes = Math.min(batchBytes, local.bytes - offset);
    const content = this.#read(local, offset, bytes);
    // The node has given the file up. It keeps every file that a turn has listed until that turn is archived.
    if (content === undefined) return false;
    if (content.length < bytes)
      throw new MaceKenError("MK_LOG_READ_FAILED", `${sortedName(local.number)} was cut short while it was being read`);
    const { number, salt } = local;
    const chunk = { number, salt, offset, fileBytes: offset + bytes === local.bytes ? local.bytes : 0, last: group };
    const name = await putChecked(store, this.#folder, sortedChunkName(chunk), content);
    addChunk(upload, { ...chunk, name, bytes });
    upload.isNew = true;
    return !upload.isComplete;
  }

  /**
   * Checks one more chunk of an uploaded file. Returns true if more should follow at once. Files that an earlier process has
   * uploaded get only one chunk for each poll, so that a start does not read all data in a hurry.
   */
  checkChunk(): boolean {
    const unchecked = [...this.#uploads].filter(([, { isComplete, isChecked }]) => isComplete && !isChecked);
    // A check that has begun goes on, because it has chunks in memory.
    const urgent = unchecked.filter(([, { isNew }]) => isNew);
    const candidates = urgent.length > 0 ? urgent : unchecked;
    const next = candidates.find(([, { check }]) => check !== undefined) ?? candidates[0];
    if (next === undefined) return false;
    const [label, upload] = next;
    if (upload.check === undefined) {
      // A file of another size is no repaired one. It may come from a backup, which has only some of the entries.
      upload.hasOtherSize =
        this.#withFile(sortedIdOf(label).number, (file) => this.#ports.disk.size(file)) !== upload.bytes;
      const steps = checkChunks(this.#ports.disk, label, upload);
      upload.check = { steps, step: steps.next() };
      upload.differs = false;
    }
    const { check } = upload;
    if (check.step.done !== true) {
      const { name, offset, bytes } = check.step.value;
      const content = this.#read(sortedIdOf(label), offset, bytes);
      if (content === undefined) return this.#uploads.delete(label);
      upload.differs ||= !isContentOf(name, content);
      check.step = check.steps.next(content);
    }
    if (check.step.done !== true) return upload.isNew;
    this.#endCheck(label, upload, check.step.value.damage[0]?.error);
    return true;
  }

  #endCheck(label: string, upload: Upload, damage: MaceKenError | undefined): void {
    upload.check = undefined;
    upload.isChecked = true;
    // If the node's file is damaged and differs from the archive's, the damage came after the upload.
    if (upload.differs !== true) upload.damage = damage;
    // The node's file is whole, for instance after a repair, so it replaces the archive's.
    else if (damage === undefined && upload.hasOtherSize !== true)
      this.#uploads.set(label, { ...assembleSorted(), isNew: true, isChecked: false, differs: true });
  }

  /** Returns undefined if the file is gone. */
  #read(id: SortedFileId, offset: number, bytes: number): Uint8Array | undefined {
    return this.#withFile(id.number, (file) => {
      if (this.#identify(id.number, file)?.salt !== id.salt) return undefined;
      const content = new Uint8Array(bytes);
      return content.subarray(0, this.#ports.disk.read(file, offset, content));
    });
  }

  #identify(number: number, file: DiskFile): ReturnType<typeof peekSortedFile> {
    const listed = this.#ports.listedSorted().find((each) => each.number === number);
    return listed === undefined ? peekSortedFile(this.#ports.disk, file) : { salt: listed.salt, isComplete: true };
  }

  #list(): LocalSorted[] {
    const { disk, directory } = this.#ports;
    const files = listLogFiles(disk, directory).sorted.flatMap(({ number }) => {
      const found = this.#withFile(number, (file): LocalSorted | undefined => {
        const identity = this.#identify(number, file);
        if (identity === undefined) return undefined;
        const { salt, isComplete } = identity;
        return { number, salt, isComplete, label: sortedLabel({ number, salt }), bytes: disk.size(file) };
      });
      return found ?? [];
    });
    const labels = new Set(files.map(({ label }) => label));
    for (const label of this.#uploads.keys()) if (!labels.has(label)) this.#uploads.delete(label);
    return files;
  }

  /** Returns undefined if the file is gone. */
  #withFile<T>(number: number, action: (file: DiskFile) => T): T | undefined {
    const { disk, directory } = this.#ports;
    try {
      return withFile(disk, pathIn(directory, sortedName(number)), "read", action);
    } catch (error) {
      if (error instanceof DiskError && error.code === "ENOENT") return undefined;
      throw error;
    }
  }
}
