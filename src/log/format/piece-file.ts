/**
 * Writes and reads a file with a single checksummed record, a *piece* (snapshot-format.ts). It holds a block of
 * messages for a peer, or long answers to requests. When such a file is synced and removed is decided by
 * writing/outbox-blocks.ts and writing/answer-files.ts.
 */
import { closeFile, pathIn, type Disk, type DiskFile, withFile } from "../disk/disk.ts";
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

/** Writes the content into a file, as its only piece. */
export function writePiece(disk: Disk, salt: number, file: DiskFile, number: number, content: Uint8Array): void {
  const about = { sequence: number, index: 0, kind: pieceKinds.block, payloadBytes: content.length };
  disk.write(file, 0, pieceHeader(disk, salt, about, content), 0, pieceHeaderBytes);
  disk.write(file, pieceHeaderBytes, content, 0, content.length);
}

/** Errors: MK_LOG_DAMAGED, also if the file is missing; MK_LOG_READ_FAILED. */
export function readPiece(disk: Disk, directory: string, salt: number, name: string, number: number): Uint8Array {
  const path = pathIn(directory, name);
  return withLogErrors(() => {
    if (disk.kind(path) !== "file") throw damaged(name, 0, "it is missing");
    return withFile(disk, path, "read", (file) => {
      const bytes = new Uint8Array(disk.size(file));
      return contentOfPiece(disk, salt, name, number, bytes.subarray(0, disk.read(file, 0, bytes)));
    });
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
