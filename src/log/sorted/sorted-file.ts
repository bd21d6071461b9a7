/**
 * One sorted file that is being read: its descriptor, and the check of every block that comes from it. It caches nothing.
 * Methods throw MK_LOG_DAMAGED and DiskErrors.
 */
import type { SortedFileId } from "../../base/sorted-files.ts";
import { closeFile, DiskError, pathIn, type Disk, type DiskFile } from "../disk/disk.ts";
import { sortedName } from "../disk/file-names.ts";
import { requireKnownLayout } from "../disk/log-error.ts";
import { getU32 } from "../format/group-format.ts";
import {
  blockChecksum,
  checksumBytes,
  chunksOf,
  damagedSortedFile,
  footerBytes,
  footerMagicAt,
  footerSaltAt,
  missingSortedFile,
  sortedMagic,
  type FilePointer,
} from "./file-format.ts";

export class SortedFile implements SortedFileId {
  readonly number: number;
  readonly salt: number;
  readonly #disk: Disk;
  readonly #path: string;
  #descriptor: DiskFile | undefined;
  #sizeBytes: number | undefined;

  /** With `sizeBytes`, `check` and `footer` need no file on the disk. */
  constructor(disk: Disk, directory: string, { number, salt }: SortedFileId, sizeBytes?: number) {
    this.#sizeBytes = sizeBytes;
    this.number = number;
    this.salt = salt;
    this.#disk = disk;
    this.#path = pathIn(directory, sortedName(number));
  }

  /** Opens the file, unless it is open. It may be opened again after `close`. */
  open(): DiskFile {
    try {
      this.#descriptor ??= this.#disk.open(this.#path, "read");
      return this.#descriptor;
    } catch (error) {
      throw error instanceof DiskError && error.code === "ENOENT" ? missingSortedFile(this.number) : error;
    }
  }

  close(): void {
    const descriptor = this.#descriptor;
    this.#descriptor = undefined;
    if (descriptor !== undefined) closeFile(this.#disk, descriptor);
  }

  get sizeBytes(): number {
    this.#sizeBytes ??= this.#disk.size(this.open());
    return this.#sizeBytes;
  }

  get footer(): FilePointer {
    const position = this.sizeBytes - footerBytes - checksumBytes;
    if (position < 0) throw damagedSortedFile(this.number, 0, "the file ends early");
    return { position, length: footerBytes };
  }

  /** Reads a block and its checksum into the beginning of `buffer`. Returns a view of the block. */
  read(pointer: FilePointer, buffer: Uint8Array = new Uint8Array(pointer.length + checksumBytes)): Uint8Array {
    const into = buffer.subarray(0, pointer.length + checksumBytes);
    const count = this.#disk.read(this.open(), pointer.position, into);
    return this.check(pointer, count === into.length ? into : into.subarray(0, count));
  }

  /** Reads a whole long value into a buffer of its own. */
  readValue(pointer: FilePointer): Uint8Array {
    const buffer = new Uint8Array(pointer.length + checksumBytes);
    let at = 0;
    // Each chunk overwrites the checksum of the one before it.
    for (const chunk of chunksOf(pointer)) at += this.read(chunk, buffer.subarray(at)).length;
    return buffer.subarray(0, pointer.length);
  }

  /** `bytes` were read from the pointer's position. Returns a view of the block if its checksum is right. */
  check({ position, length }: FilePointer, bytes: Uint8Array): Uint8Array {
    if (bytes.length < length + checksumBytes) throw damagedSortedFile(this.number, position, "the file ends early");
    const block = bytes.subarray(0, length);
    const checksum = getU32(bytes, length);
    const isWhole = checksum === blockChecksum(this.#disk, this.salt, position, block);
    if (position === this.footer.position) this.#checkFooter(position, block, checksum, isWhole);
    if (!isWhole) throw damagedSortedFile(this.number, position, "the checksum of a block is wrong");
    return block;
  }

  /** Tells a file of another version, and another file with this name, from a damaged one. */
  #checkFooter(position: number, footer: Uint8Array, checksum: number, isWhole: boolean): void {
    const fits = (salt: number, bytes: Uint8Array): boolean =>
      checksum === blockChecksum(this.#disk, salt, position, bytes);
    requireKnownLayout(sortedName(this.number), footer.subarray(footerMagicAt), sortedMagic, () => {
      const repaired = footer.slice();
      repaired[footerMagicAt + 3] = sortedMagic >>> 24;
      return fits(this.salt, repaired);
    });
    if (isWhole) return;
    const what = fits(getU32(footer, footerSaltAt), footer)
      ? "it is not the file that the node has written under this name"
      : "its footer is wrong, or the file was cut off";
    throw damagedSortedFile(this.number, position, what);
  }
}
