/**
 * Writes and reads a file with a single checksummed record, a *piece* (snapshot-format.ts). It holds a block of
 * messages for a peer, or long answers to requests. When such a file is synced and removed is decided by
 * writing/outbox-blocks.ts and writing/answer-files.ts.
 */
import { closeFile, pathIn, type Disk, type DiskFile, readWholeFile } from "../disk/disk.ts";
import type { DiskWork } from "../disk/disk-work.ts";
import { getU32 } from "./group-format.ts";
import { damaged, withLogErrors } from "../disk/log-error.ts";
import { pieceCrc, pieceHeader, pieceHeaderBytes, pieceKinds, pieceMagic } from "./snapshot-format.ts";

/** Returns the new file, open and not synced. Throws a DiskError, and then leaves no file. */
export function createPieceFile(
  disk: Disk,
  work: DiskWork,
  salt: number,
  path: string,
  number: number,
  content: Uint8Array,
): DiskFile {
  const file = disk.create(path);
  try {
    writePiece(disk, salt, file, number, content);
    return file;
  } catch (error) {
    closeFile(disk, file);
    work.remove(path);
    throw error;
  }
}

export function blockHeader(disk: Disk, salt: number, number: number, content: Uint8Array): Uint8Array {
  return pieceHeader(disk, salt, { sequence: number, index: 0, kind: pieceKinds.block }, content);
}

/** Writes the content into a file, as its only piece. */
export function writePiece(disk: Disk, salt: number, file: DiskFile, number: number, content: Uint8Array): void {
  disk.write(file, 0, blockHeader(disk, salt, number, content), 0, pieceHeaderBytes);
  disk.write(file, pieceHeaderBytes, content, 0, content.length);
}

/** Errors: MK_LOG_DAMAGED, also if the file is missing; MK_LOG_READ_FAILED. */
export function readPiece(disk: Disk, directory: string, salt: number, name: string, number: number): Uint8Array {
  const path = pathIn(directory, name);
  return withLogErrors(() => {
    if (disk.kind(path) !== "file") throw damaged(name, 0, "it is missing");
    return contentOfPiece(disk, salt, name, number, readWholeFile(disk, path));
  });
}

/** `bytes` are the whole file. Errors: MK_LOG_DAMAGED. */
export function contentOfPiece(disk: Disk, salt: number, name: string, number: number, bytes: Uint8Array): Uint8Array {
  if (bytes.length < pieceHeaderBytes) throw damaged(name, 0, "the file ends early");
  const header = bytes.subarray(0, pieceHeaderBytes);
  const content = bytes.subarray(pieceHeaderBytes);
  const fits =
    getU32(header, 0) === pieceMagic &&
    getU32(header, 8) === number &&
    getU32(header, 12) === 0 &&
    getU32(header, 16) === pieceKinds.block;
  if (!fits || getU32(header, 20) !== content.length) throw damaged(name, 0, "it is not the block that its name says");
  if (getU32(header, 4) !== pieceCrc(disk, salt, header, content)) throw damaged(name, 0, "its checksum is wrong");
  return content;
}
