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
  type SnapshotEnd,
  type SnapshotPosition,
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

/** The snapshot gets its name when it is whole. Throws DiskErrors. */
export function writeLoneSnapshot(disk: Disk, directory: string, salt: number, snapshot: LoneSnapshot): void {
  const { turn, chunks, blocks, sequence = 1, lastGroup = 1 } = snapshot;
  const position = { atTurn: turn, group: lastGroup + 1, skip: 0 };
  const end = { durableGroup: lastGroup, durableTurn: turn };
  const path = pathIn(directory, snapshotName(sequence));
  writeSnapshotFile(disk, `${path}.tmp`, salt, { sequence, position, chunks, blocks, end });
  disk.rename(`${path}.tmp`, path);
}

interface SnapshotFile extends Pick<LoneSnapshot, "chunks" | "blocks"> {
  readonly sequence: number;
  readonly position: SnapshotPosition;
  readonly end: Pick<SnapshotEnd, "durableGroup" | "durableTurn">;
}

/** The content is durable on return, but the name is not. Throws DiskErrors. */
export function writeSnapshotFile(disk: Disk, path: string, salt: number, snapshot: SnapshotFile): void {
  const { sequence, position, blocks, end } = snapshot;
  let index = 0;
  const piece = (kind: PieceKind, payload: Uint8Array): Uint8Array[] => [
    pieceHeader(disk, salt, { sequence, index: index++, kind }, payload),
    payload,
  ];
  function* pieces(): Iterable<Uint8Array> {
    yield* piece(pieceKinds.begin, encodeBegin(position));
    let totalBytes = 0;
    for (const chunk of snapshot.chunks) {
      totalBytes += chunk.length;
      yield* piece(pieceKinds.chunk, chunk);
    }
    const chunks = index - 1;
    if (blocks.size > 0) yield* piece(pieceKinds.blocks, encodeBlocks(blocks));
    yield* piece(pieceKinds.end, encodeEnd({ ...end, chunks, totalBytes }));
  }
  writeWholeFile(disk, path, pieces());
}
