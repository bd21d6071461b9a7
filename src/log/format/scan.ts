/**
 * Reads all segments for the first time: passes every frame to the `Chain` that orders groups (chain.ts), and keeps for
 * each segment the facts that the rest of recovery needs. Changes nothing.
 */
import { pathIn, type Disk, type DiskFile, withFile } from "../disk/disk.ts";
import type { Chain } from "./chain.ts";
import type { LogFiles, NumberedFile } from "../disk/file-names.ts";
import { frameHeaderBytes, frameMagic, getU32 } from "./group-format.ts";
import { requireKnownLayout } from "../disk/log-error.ts";
import { SegmentWalk, type Frame, type SegmentText } from "./segment-walk.ts";

export interface ScannedSegment extends NumberedFile {
  sizeBytes: number;
  /**
   * How far recovery has read it: up to the end of the last frame, or of that frame's header if only the header is
   * whole.
   */
  readonly readBytes: number;
  /** Where the last whole frame ends; 0 when there is none. */
  readonly usedBytes: number;
  /** The highest group in its whole frames with entries; 0 if there is none. */
  readonly lastGroup: number;
  /** How many of its groups are in the chain. */
  readonly chainedGroups: number;
  /** The last of those groups. */
  readonly lastChained: Frame | null;
}

/** A frame, and the offset where bytes that are no frame began before it, or -1. */
type FoundFrame = readonly [frame: Frame, skippedFrom: number];

interface SegmentFrames {
  readonly sizeBytes: number;
  readonly frames: Iterable<FoundFrame>;
}

/**
 * A cache of the frames in segments that are no longer written, so that repeated scans of a log read them only once.
 */
export class KnownSegments {
  /** The number of the first segment that may still be written. */
  open = 0;
  readonly found = new Map<string, SegmentFrames>();
}

export function scanSegments(
  disk: Disk,
  directory: string,
  salt: number,
  files: LogFiles,
  chain: Chain,
  known?: KnownSegments,
): ScannedSegment[] {
  let buffer: Uint8Array | null = null;
  const scanned: ScannedSegment[] = [];
  const read = ({ name, number }: NumberedFile): SegmentFrames => {
    const text = readSegment(disk, pathIn(directory, name), buffer);
    buffer = text.bytes;
    requireSegmentLayout(disk, salt, name, text);
    return { sizeBytes: text.sizeBytes, frames: framesOf(new SegmentWalk(disk, salt, number, text)) };
  };
  for (const file of files.segments) {
    const { name, number } = file;
    let found = known?.found.get(name);
    if (found === undefined) {
      found = read(file);
      if (known !== undefined && number < known.open) {
        found = { ...found, frames: [...found.frames] };
        known.found.set(name, found);
      }
    }
    const { sizeBytes } = found;
    let usedBytes = 0;
    let readBytes = 0;
    let lastGroup = 0;
    let chainedGroups = 0;
    let lastChained: Frame | null = null;
    for (const [frame, skippedFrom] of found.frames) {
      readBytes = Math.min(frame.whole ? frame.end : frame.offset + frameHeaderBytes, sizeBytes);
      if (frame.whole) {
        usedBytes = Math.min(frame.end, sizeBytes);
        if (frame.payloadBytes > 0) lastGroup = Math.max(lastGroup, frame.group);
      }
      if (chain.accept(name, frame, skippedFrom)) {
        chainedGroups++;
        lastChained = frame;
      }
    }
    scanned.push({ name, number, sizeBytes, readBytes, usedBytes, lastGroup, chainedGroups, lastChained });
  }
  return scanned;
}

function* framesOf(walk: SegmentWalk): Generator<FoundFrame, void> {
  for (let frame = walk.next(); frame !== null; frame = walk.next()) yield [frame, walk.skippedFrom];
}

/**
 * Reads the file up to its last byte that is not zero, into `buffer` if that is large enough, otherwise into a new one.
 * A preallocated segment is megabytes of zeros, and a start would spend most of its time allocating memory for them.
 */
export function readSegment(disk: Disk, path: string, buffer: Uint8Array | null): SegmentText {
  return withFile(disk, path, "read", (file) => {
    const sizeBytes = disk.size(file);
    // Read some more, because a header may end in zeros. For payloads that end in zeros, see SegmentWalk.
    const length = Math.min(sizeBytes, withoutTrailingZeros(disk, file, sizeBytes) + frameHeaderBytes);
    const bytes = buffer !== null && buffer.length >= length ? buffer : new Uint8Array(length);
    return { bytes, length: disk.read(file, 0, bytes.subarray(0, length)), sizeBytes };
  });
}

/** Checks the layout version, which is in the frame at the beginning of each segment. Errors: MK_DIRECTORY_FORMAT. */
export function requireSegmentLayout(disk: Disk, salt: number, name: string, { bytes, length }: SegmentText): void {
  if (length < frameHeaderBytes) return;
  requireKnownLayout(name, bytes, frameMagic, () => disk.crc32(bytes, salt, 8, frameHeaderBytes) === getU32(bytes, 4));
}

const windowBytes = 128 * 1024;

function withoutTrailingZeros(disk: Disk, file: DiskFile, sizeBytes: number): number {
  const buffer = new Uint8Array(Math.min(windowBytes, sizeBytes));
  for (let end = sizeBytes; end > 0;) {
    const start = Math.max(0, end - windowBytes);
    const window = buffer.subarray(0, end - start);
    const read = disk.read(file, start, window);
    if (!disk.zeros(window.subarray(0, read))) return start + lastUsed(disk, window, read);
    end = start;
  }
  return 0;
}

/**
 * Where the zeros at the end of `window` begin; not all of `window` is zero. Halves the range at each step, because a
 * loop over single bytes takes 5 ms before it is compiled.
 */
function lastUsed(disk: Disk, window: Uint8Array, end: number): number {
  let used = end;
  for (let start = 0; used - start > 1;) {
    const middle = (start + used) >> 1;
    if (disk.zeros(window.subarray(middle, used))) used = middle;
    else start = middle;
  }
  return used;
}
