/**
 * Reads a *piece* of the log from an archive: an object with consecutive whole frames, exactly as the node wrote them.
 */
import type { Disk } from "../log/disk/disk.ts";
import { frameHeaderBytes, getU32 } from "../log/format/group-format.ts";
import { type Frame, SegmentWalk } from "../log/format/segment-walk.ts";
import { archiveDamaged } from "./object-store.ts";

export interface PieceFrame {
  readonly frame: Frame;
  readonly walk: SegmentWalk;
}

/** Yields the frames of a piece. Errors: MK_ARCHIVE_DAMAGED if it contains anything else. */
export function* framesOfPiece(disk: Disk, salt: number, name: string, bytes: Uint8Array): Generator<PieceFrame, void> {
  const text = { bytes, length: bytes.length, sizeBytes: bytes.length };
  for (let at = 0; at < bytes.length;) {
    // The frames of one piece may come from several segments, so the segment's number (`use`) is read from each header.
    const use = at + frameHeaderBytes > bytes.length ? 0 : getU32(bytes, at + 16);
    const walk = new SegmentWalk(disk, salt, use, text);
    walk.position = at;
    const frame = walk.next();
    if (frame === null || frame.offset !== at || !frame.whole)
      throw archiveDamaged(`${name} is not a piece of this node's log: no group begins at byte ${at}`);
    yield { frame, walk };
    at = frame.end;
  }
}
