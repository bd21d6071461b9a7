/**
 * The layout of a sorted file (an SSTable with a partitioned index). docs/internals/sorted-files.md describes it.
 *
 *     the header: "MKT1", u32 salt
 *     for each partition: data blocks and long values, then the partition's Bloom filter, then its index block
 *     the top index
 *     the footer: pointer to the top index, u48 entries, u48 tombstones, u32 salt, "MKT1"
 *
 * Each of these is followed by its CRC-32, which begins with the salt and the position. So every byte is covered, and a block
 * from another file or another position is not accepted.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Writer } from "../../codec/writer.ts";
import type { Disk } from "../disk/disk.ts";
import { sortedName } from "../disk/file-names.ts";
import { getU32, getU48 } from "../format/group-format.ts";

export const checksumBytes = 4;
/** A long value is stored in chunks of this size, each with its checksum, so that a merge can copy it piece by piece. */
export const valueChunkBytes = 1024 * 1024;
/** A u48 position and a u32 length. */
export const pointerBytes = 10;
/** Lookups do not read the header. It identifies a file that is still being written. */
export const sortedHeader: FilePointer = { position: 0, length: 8 };
export const footerBytes = pointerBytes + 20;
export const footerSaltAt = footerBytes - 8;
/** Later formats must keep these four bytes at the same distance from the end of the file. */
export const footerMagicAt = footerBytes - 4;
/** "MKT1". The digit is the version of the format. */
export const sortedMagic = 0x31544b4d;

/** Where a block or a long value is. The length does not include checksums. */
export interface FilePointer {
  readonly position: number;
  readonly length: number;
}

export interface SortedFooter {
  readonly top: FilePointer;
  readonly entries: number;
  readonly tombstones: number;
  readonly salt: number;
}

export function blockChecksum(disk: Disk, salt: number, position: number, block: Uint8Array): number {
  return disk.crc32(block, (salt + position) >>> 0, 0, block.length);
}

function writeU48(out: Writer, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  out.u32(value >>> 0);
  out.u8(high & 0xff);
  out.u8(high >>> 8);
}

export function writePointer(out: Writer, { position, length }: FilePointer): void {
  writeU48(out, position);
  out.u32(length);
}

export function readPointer(bytes: Uint8Array, at: number): FilePointer {
  return { position: getU48(bytes, at), length: getU32(bytes, at + 6) };
}

export function writeHeader(out: Writer, salt: number): void {
  out.u32(sortedMagic);
  out.u32(salt);
}

export function writeFooter(out: Writer, { top, entries, tombstones, salt }: SortedFooter): void {
  writePointer(out, top);
  writeU48(out, entries);
  writeU48(out, tombstones);
  out.u32(salt);
  out.u32(sortedMagic);
}

export function readFooter(bytes: Uint8Array): SortedFooter {
  return {
    top: readPointer(bytes, 0),
    entries: getU48(bytes, pointerBytes),
    tombstones: getU48(bytes, pointerBytes + 6),
    salt: getU32(bytes, footerSaltAt),
  };
}

/** The chunks of a long value. */
export function* chunksOf({ position, length }: FilePointer): Generator<FilePointer, void> {
  for (let index = 0; index * valueChunkBytes < length; index++)
    yield {
      position: position + index * (valueChunkBytes + checksumBytes),
      length: Math.min(valueChunkBytes, length - index * valueChunkBytes),
    };
}

/** A backup's copy lacks the tombstones, so beside the node's own older files it would bring deleted keys back. */
const remedy =
  "Stop the node, and replace this file by the same one from a standby, or from a directory that `maceken restore` has made from the archive, but never from a backup. With --log, remove the file from its folder in TMPDIR, and start the node. Otherwise restore the node, or give the damaged keys up with --skip-damaged of compact, backup or restore. `maceken verify` names the keys that are affected.";

export function damagedSortedFile(number: number, offset: number, what: string): MaceKenError {
  return sortedFileError(number, offset, `is damaged at byte ${offset}: ${what}`);
}

export function missingSortedFile(number: number): MaceKenError {
  return sortedFileError(number, 0, "is missing, and it holds a part of the node's state");
}

function sortedFileError(number: number, offset: number, what: string): MaceKenError {
  const file = sortedName(number);
  return new MaceKenError("MK_LOG_DAMAGED", `${file} ${what}`, {
    details: { file, offset, sortedFile: number },
    remedy,
  });
}
