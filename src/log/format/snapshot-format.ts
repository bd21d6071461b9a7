/**
 * The bytes of a snapshot file: a beginning, chunks, the list of blocks it needs, and an end. Each of these pieces has
 * its own header and checksum. A *block* is a separate file with messages that wait for a peer, and consists of one
 * such piece. The layout is specified in docs/internals/log.md. The checksum covers snapshot number, piece number and
 * kind, so a piece in the wrong position is noticed like a flipped bit.
 */
import type { Disk } from "../disk/disk.ts";
import { getU32, getU48, putU32, putU48 } from "./group-format.ts";

/** The bytes "MKS1". */
export const pieceMagic = 0x31534b4d;
export const pieceHeaderBytes = 24;
export const beginBytes = 16;
export const endBytes = 22;

export const pieceKinds = { begin: 1, chunk: 2, end: 3, blocks: 4, block: 5 } as const;
export type PieceKind = (typeof pieceKinds)[keyof typeof pieceKinds];

/** The position of a snapshot in the log: before the append number `skip` (counted from 0) of `group`. */
export interface SnapshotPosition {
  readonly atTurn: number;
  readonly group: number;
  readonly skip: number;
}

/** The content of a snapshot's end: facts about the snapshot, and up to where the log was durable at that time. */
export interface SnapshotEnd {
  readonly chunks: number;
  readonly totalBytes: number;
  readonly durableGroup: number;
  readonly durableTurn: number;
}

export interface PieceHeader {
  readonly sequence: number;
  readonly index: number;
  readonly kind: number;
}

/** The header of a piece. Its checksum covers the rest of the header and then the payload. */
export function pieceHeader(disk: Disk, salt: number, header: PieceHeader, payload: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(pieceHeaderBytes);
  putU32(bytes, 0, pieceMagic);
  putU32(bytes, 8, header.sequence);
  putU32(bytes, 12, header.index);
  putU32(bytes, 16, header.kind);
  putU32(bytes, 20, payload.length);
  putU32(bytes, 4, pieceCrc(disk, salt, bytes, payload));
  return bytes;
}

export function pieceCrc(disk: Disk, salt: number, header: Uint8Array, payload: Uint8Array): number {
  return disk.crc32(payload, disk.crc32(header, salt, 8, pieceHeaderBytes), 0, payload.length);
}

export function encodeBegin(position: SnapshotPosition): Uint8Array {
  const bytes = new Uint8Array(beginBytes);
  putU48(bytes, 0, position.atTurn);
  putU48(bytes, 6, position.group);
  putU32(bytes, 12, position.skip);
  return bytes;
}

export function decodeBegin(bytes: Uint8Array): SnapshotPosition {
  return { atTurn: getU48(bytes, 0), group: getU48(bytes, 6), skip: getU32(bytes, 12) };
}

export function encodeEnd(end: SnapshotEnd): Uint8Array {
  const bytes = new Uint8Array(endBytes);
  putU32(bytes, 0, end.chunks);
  putU48(bytes, 4, end.totalBytes);
  putU48(bytes, 10, end.durableGroup);
  putU48(bytes, 16, end.durableTurn);
  return bytes;
}

export function decodeEnd(bytes: Uint8Array): SnapshotEnd {
  return {
    chunks: getU32(bytes, 0),
    totalBytes: getU48(bytes, 4),
    durableGroup: getU48(bytes, 10),
    durableTurn: getU48(bytes, 16),
  };
}

/** The numbers of the blocks that a snapshot needs; their count comes last, so that the piece can be found from its end. */
export function encodeBlocks(blocks: ReadonlySet<number>): Uint8Array {
  const bytes = new Uint8Array(blocksBytes(blocks.size));
  [...blocks].forEach((block, index) => putU48(bytes, 6 * index, block));
  putU32(bytes, 6 * blocks.size, blocks.size);
  return bytes;
}

export const blocksTailBytes = 4;

export function blocksBytes(count: number): number {
  return count * 6 + blocksTailBytes;
}

export function decodeBlocks(bytes: Uint8Array): number[] {
  return Array.from({ length: Math.floor(bytes.length / 6) }, (_, index) => getU48(bytes, 6 * index));
}
