/**
 * The writing half of recovery. Begins a segment with a new use number (the sequence number in its name and frames) and
 * a new recovery epoch, makes its name durable, copies into it the one group that nothing proves durable, and syncs it.
 * Only then does it remove old files (K8); on a full disk it first removes data that no recovery reads. Whether the log
 * is damaged has been decided before (chain.ts).
 */
import { pathIn, type Disk, closeFile, type DiskFile, withFile } from "../disk/disk.ts";
import { Chain } from "../format/chain.ts";
import { type LogFiles, freeName, listPastFiles, segmentName } from "../disk/file-names.ts";
import { damaged, isExhaustion } from "../disk/log-error.ts";
import type { ScannedSegment } from "../format/scan.ts";
import type { Frame } from "../format/segment-walk.ts";
import { type TurnLogOptions, defaultFirstSegmentBytes, defaultSegmentBytes } from "../writing/turn-log-options.ts";
import type { BegunSegment, ClosedSegment, CurrentSegment } from "../writing/segments.ts";
import { assert } from "../../base/assert.ts";
import { alignFrame, frameHeaderBytes, getU32, sealFrame } from "../format/group-format.ts";

/** Begins the segment in which the log continues. `superfluous` are files that no recovery reads; they are removed. */
export function beginSegment(
  disk: Disk,
  options: TurnLogOptions,
  files: LogFiles,
  segments: readonly ScannedSegment[],
  chain: Chain,
  superfluous: string[],
): BegunSegment {
  const { directory, salt } = options;
  const segmentBytes = options.segmentBytes ?? defaultSegmentBytes;
  const firstBytes = Math.min(options.firstSegmentBytes ?? defaultFirstSegmentBytes, segmentBytes);
  // Never use a number twice: fragments that a crash has left under an older number then never count as frames of this
  // one.
  const use = Math.max(0, segments.at(-1)?.number ?? 0, files.free.at(-1)?.number ?? 0) + 1;
  const epoch = chain.epoch + 1;

  const reusable = reusableFiles(directory, files, segments);
  const path = pathIn(directory, segmentName(use));
  const makeRoom = (): void => {
    for (const name of superfluous.splice(0)) disk.unlink(pathIn(directory, name));
    for (const { name } of listPastFiles(disk, directory)) disk.unlink(pathIn(directory, name));
    for (const segment of segments) if (segment.lastGroup > 0) cut(disk, directory, segment, segment.readBytes);
  };
  const file = openFresh(disk, reusable.shift(), path);
  try {
    const current: CurrentSegment = {
      use,
      file,
      capacityBytes: fill(disk, file, firstBytes, chain.lastTurn === 0, makeRoom),
      position: 0,
      lastGroup: 0,
    };
    // Sync the name first. If a crash lost the name but kept the copy, the next start would use this number again and
    // find the frames that are written now.
    disk.syncDirectoryNow(directory);
    const tail = segments.findLast((segment) => segment.lastChained !== null);
    if (tail !== undefined && chain.lastGroup > chain.durableGroup) {
      assert(
        chain.lastGroup === chain.durableGroup + 1,
        "groups are written one at a time, so only one can be in doubt",
      );
      const copy = (): void => copyGroup(disk, salt, epoch, current, pathIn(directory, tail.name), tail.lastChained!);
      try {
        copy();
      } catch (error) {
        if (!isExhaustion(error)) throw error;
        makeRoom();
        copy();
      }
    }
    disk.syncNow(file);

    const closed = segments
      .filter((segment) => segment.lastGroup > 0)
      .map((segment) => close(disk, directory, segment));
    for (const name of superfluous) disk.unlink(pathIn(directory, name));
    // One file waits to become the next segment; more than that would only take space.
    for (const recycled of reusable.splice(1)) disk.unlink(recycled);
    return { epoch, current, closed, free: reusable.map((from) => setFree(disk, directory, from)) };
  } catch (error) {
    closeFile(disk, file);
    throw error;
  }
}

/**
 * Files without needed content, the largest first: segments that were in reserve when the node stopped, and free ones.
 */
function reusableFiles(directory: string, files: LogFiles, segments: readonly ScannedSegment[]): string[] {
  const empty = segments.filter((segment) => segment.usedBytes === 0 || segment.lastGroup === 0);
  empty.sort((a, b) => b.sizeBytes - a.sizeBytes);
  return [...empty, ...files.free].map(({ name }) => pathIn(directory, name));
}

function openFresh(disk: Disk, reuse: string | undefined, path: string): DiskFile {
  if (reuse === undefined) return disk.create(path);
  disk.rename(reuse, path);
  return disk.open(path, "write");
}

/**
 * Makes the file at least `wanted` bytes long, because syncing is fast only for writes inside a file. Returns the
 * file's size. It can be smaller for a node that already has a log, if the disk is full even after `makeRoom`: the log
 * then waits for space as soon as it needs more.
 */
function fill(disk: Disk, file: DiskFile, wanted: number, isBirth: boolean, makeRoom: () => void): number {
  for (let tries = 1; ; tries++) {
    const size = disk.size(file);
    if (size >= wanted) return size;
    try {
      disk.write(file, size, new Uint8Array(wanted - size), 0, wanted - size);
    } catch (error) {
      if (isBirth || !isExhaustion(error)) throw error;
      if (tries === 2) return disk.size(file);
      makeRoom();
    }
  }
}

function copyGroup(disk: Disk, salt: number, epoch: number, to: CurrentSegment, fromPath: string, frame: Frame): void {
  const length = frameHeaderBytes + frame.payloadBytes;
  const bytes = new Uint8Array(length);
  const count = withFile(disk, fromPath, "read", (from) => disk.read(from, frame.offset, bytes));
  if (count !== length) throw damaged(fromPath, frame.offset, "it was longer a moment ago");
  sealFrame(disk, salt, bytes, { ...frame, use: to.use, epoch });
  // If the disk returns other bytes than at the first reading, they must not get a valid checksum.
  if (getU32(bytes, 8) !== frame.payloadCrc)
    throw damaged(fromPath, frame.offset, "it was whole a moment ago and is no more");
  disk.write(to.file, 0, bytes, 0, length);
  to.position = alignFrame(length);
  to.lastGroup = frame.group;
}

/**
 * Cuts off the unused end of a segment that is mostly empty: otherwise each short run of the process would leave a
 * large file. The tail that is cut off contains no whole frame.
 */
function close(disk: Disk, directory: string, segment: ScannedSegment): ClosedSegment {
  if (segment.usedBytes * 2 < segment.sizeBytes) cut(disk, directory, segment, segment.usedBytes);
  return { name: segment.name, use: segment.number, lastGroup: segment.lastGroup, sizeBytes: segment.sizeBytes };
}

function cut(disk: Disk, directory: string, segment: ScannedSegment, sizeBytes: number): void {
  if (segment.sizeBytes <= sizeBytes) return;
  withFile(disk, pathIn(directory, segment.name), "write", (file) => disk.truncate(file, sizeBytes));
  segment.sizeBytes = sizeBytes;
}

/** Renames an empty segment to a free file: it gets a new use number when it is used again. */
function setFree(disk: Disk, directory: string, path: string): string {
  const name = path.slice(path.lastIndexOf("/") + 1);
  if (!name.startsWith("log-")) return path;
  const free = pathIn(directory, freeName(Number(name.slice(4))));
  disk.rename(path, free);
  return free;
}
