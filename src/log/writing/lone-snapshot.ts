/**
 * Writes a snapshot in one go, into a directory in which no node runs. By default it is the whole log. It then replaces
 * group 1, so that a reader of the history does not mistake the following groups for the beginning of a node.
 */
import { type Disk, pathIn, writeWholeFile } from "../disk/disk.ts";
import { snapshotName } from "../disk/file-names.ts";
import {
  encodeBegin,
  encodeBlocks,
  encodeEnd,
  pieceHeader,
  type PieceKind,
  pieceKinds,
} from "../format/snapshot-format.ts";

export interface LoneSnapshot {
  readonly turn: number;
  readonly chunks: Iterable<Uint8Array>;
  /** The blocks of messages that the snapshot needs. The set is complete after the last chunk. */
  readonly blocks: ReadonlySet<number>;
  /** At the end of an existing log: the number in the snapshot's name, and the last group of that log. */
  readonly sequence?: number;
  readonly lastGroup?: number;
}

/** Throws DiskErrors. */
export function writeLoneSnapshot(disk: Disk, directory: string, salt: number, snapshot: LoneSnapshot): void {
  const { turn, blocks, sequence = 1, lastGroup = 1 } = snapshot;
  let index = 0;
  const piece = (kind: PieceKind, payload: Uint8Array): Uint8Array[] => [
    pieceHeader(disk, salt, { sequence, index: index++, kind, payloadBytes: payload.length }, payload),
    payload,
  ];
  function* pieces(): Iterable<Uint8Array> {
    yield* piece(pieceKinds.begin, encodeBegin({ atTurn: turn, group: lastGroup + 1, skip: 0 }));
    let totalBytes = 0;
    for (const chunk of snapshot.chunks) {
      totalBytes += chunk.length;
      yield* piece(pieceKinds.chunk, chunk);
    }
    const chunks = index - 1;
    if (blocks.size > 0) yield* piece(pieceKinds.blocks, encodeBlocks(blocks));
    yield* piece(pieceKinds.end, encodeEnd({ chunks, totalBytes, durableGroup: lastGroup, durableTurn: turn }));
  }
  writeWholeFile(disk, pathIn(directory, snapshotName(sequence)), pieces());
}
