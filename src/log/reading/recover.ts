/**
 * Opens a turn log: reads it, distinguishes a torn write at its end from damage, makes its last group durable again,
 * and returns the newest snapshot, the appends after it, and a log that continues from there.
 *
 * The last group may exist only in the page cache. It is copied into a new segment and synced with the directory before
 * this returns. Syncing the old segment would not be enough: after an earlier failed sync its pages count as clean, so
 * a second sync could succeed without writing them. Nothing is cut off or removed before that. Every step leaves
 * everything that the next recovery needs, so a crash during recovery, however often, changes nothing (K8).
 *
 * The log is read twice: once here to find its end, and once by the caller, segment by segment. It is never in memory
 * as a whole.
 */
import { pathIn, type Disk, closeFile, type DiskFile, withFile } from "../disk/disk.ts";
import { Chain, type ChainAnchor } from "../format/chain.ts";
import { listLogFiles, type LogFiles, freeName, listPastFiles, segmentName } from "../disk/file-names.ts";
import { damaged, withLogErrors, emptyAfterBirth, isExhaustion } from "../disk/log-error.ts";
import { blockSizes } from "../writing/outbox-blocks.ts";
import { type KnownSegments, readSegment, scanSegments, type ScannedSegment } from "../format/scan.ts";
import { SegmentWalk, type LogEntry, type Frame } from "../format/segment-walk.ts";
import { type SnapshotReader, newestSnapshot } from "./snapshot-reader.ts";
import { TurnLog } from "../writing/turn-log.ts";
import { type TurnLogOptions, defaultFirstSegmentBytes, defaultSegmentBytes } from "../writing/turn-log-options.ts";
import type { BegunSegment, ClosedSegment, CurrentSegment } from "../writing/segments.ts";
import { assert } from "../../base/assert.ts";
import { alignFrame, frameHeaderBytes, getU32, sealFrame } from "../format/group-format.ts";

type LateOptions = Pick<TurnLogOptions, "history">;

export interface OpenLogOptions extends TurnLogOptions {
  /**
   * True if the data directory says that durable turns exist: an empty log is then damaged, and not the log of a new
   * node.
   */
  readonly born?: boolean;
  /**
   * Blocks of outbox messages to keep beside those that the snapshot names: a process that keeps its state in memory
   * still refers to them.
   */
  readonly blocks?: Iterable<number>;
  /** A cache, for a log that is examined repeatedly. */
  readonly known?: KnownSegments | undefined;
}

/** A log that was read and not yet changed. If the start is refused because of its content, the log stays as it was. */
export interface ExaminedLog {
  readonly snapshot: SnapshotReader | null;
  /** The appends after the snapshot, in order. Read them before you append anything. */
  readonly records: Iterable<LogEntry>;
  /** About how many bytes the snapshot and the records have. */
  readonly bytes: number;
  /** The last turn. All turns up to it are durable once `begin` returns. */
  readonly lastTurn: number;
  /** Nothing was ever made durable here: this is a new node. */
  readonly empty: boolean;
  /** The writing half of recovery; call it once. The callbacks in `options` may be called from now on. `late`: options that depend on the recovered state. */
  begin(late?: LateOptions): TurnLog;
}

/** Reads the log and checks it for damage. Changes nothing. */
export function examineTurnLog(disk: Disk, options: OpenLogOptions): ExaminedLog {
  return withLogErrors(() => examine(disk, options));
}

function examine(disk: Disk, options: OpenLogOptions): ExaminedLog {
  const { directory, salt } = options;
  const files = listLogFiles(disk, directory);
  const snapshot = newestSnapshot(disk, directory, salt, files);
  const anchor = anchorOf(snapshot);
  const chain = new Chain(anchor, files.segments[0]?.name ?? "log");
  const segments = scanSegments(disk, directory, salt, files, chain, options.known);
  const damage = chain.damage();
  if (damage !== null) throw damage;
  const empty = snapshot === null && chain.lastGroup === 0;
  if (empty && options.born === true) throw emptyAfterBirth();
  const lastTurn = Math.max(chain.lastTurn, snapshot?.atTurn ?? 0);

  const blocks = blockSizes(disk, directory, new Set([...(snapshot?.blocks ?? []), ...(options.blocks ?? [])]));

  const begin = (late?: LateOptions): TurnLog => {
    const releaseDirectory = disk.claimDirectory(directory);
    let begun: BegunSegment;
    try {
      // Blocks that no snapshot names are not needed: the log contains their messages.
      const superfluous = [...files.unfinished, ...files.blocks.filter(({ number }) => !blocks.has(number))];
      const names = superfluous.map(({ name }) => name);
      begun = beginSegment(disk, options, files, segments, chain, names);
    } catch (error) {
      releaseDirectory();
      throw error;
    }
    const log = new TurnLog(
      disk,
      { ...options, ...late },
      {
        ...begun,
        releaseDirectory,
        lastGroup: chain.lastGroup,
        lastTurn,
        snapshots: files.snapshots.map((file) => file.name),
        snapshotSequence: lastSequence(files),
        snapshotBytes: snapshot?.end.totalBytes ?? 0,
        blocks,
      },
    );
    log.markDurable();
    if (log.failure !== null) throw log.failure;
    return log;
  };
  const last = chain.lastGroup;
  const records: Iterable<LogEntry> = {
    [Symbol.iterator]: () => replay(disk, directory, salt, segments, anchor, last, snapshot?.position.skip ?? 0),
  };
  const chained = segments.filter(({ chainedGroups }) => chainedGroups > 0);
  const bytes = chained.reduce((sum, { usedBytes }) => sum + usedBytes, snapshot?.end.totalBytes ?? 0);
  return { snapshot, records, bytes, lastTurn, empty, begin: (late) => withLogErrors(() => begin(late)) };
}

export function anchorOf(snapshot: SnapshotReader | null): ChainAnchor {
  if (snapshot === null) return { group: 0, turn: 0, durableGroup: 0 };
  return {
    group: snapshot.position.group - 1,
    turn: snapshot.end.durableTurn,
    durableGroup: snapshot.end.durableGroup,
  };
}

function lastSequence(files: LogFiles): number {
  return Math.max(0, files.snapshots.at(-1)?.number ?? 0, files.unfinished.at(-1)?.number ?? 0);
}

/** The appends of groups (anchor, last], read segment by segment. */
function* replay(
  disk: Disk,
  directory: string,
  salt: number,
  segments: readonly ScannedSegment[],
  anchor: ChainAnchor,
  last: number,
  skip: number,
): Generator<LogEntry, void> {
  let group = anchor.group;
  for (const segment of segments) {
    if (segment.chainedGroups === 0 || group === last) continue;
    const text = withLogErrors(() => readSegment(disk, pathIn(directory, segment.name), null));
    const walk = new SegmentWalk(disk, salt, segment.number, text);
    for (let frame = walk.next(); frame !== null && group < last; frame = walk.next()) {
      if (!frame.whole || frame.payloadBytes === 0 || frame.group !== group + 1) continue;
      group++;
      yield* walk.entries(segment.name, frame, group === anchor.group + 1 ? skip : 0);
    }
  }
  if (group === last) return;
  throw damaged(segments.at(-1)!.name, 0, `group ${group + 1} was there a moment ago and is no more`);
}

// The writing half of recovery. Begins a segment with a new use number (the sequence number in its name and frames) and
// a new recovery epoch, makes its name durable, copies into it the one group that nothing proves durable, and syncs it.
// Only then does it remove old files (K8); on a full disk it first removes data that no recovery reads. Whether the log
// is damaged has been decided before (chain.ts).

/** Begins the segment in which the log continues. `superfluous` are files that no recovery reads; they are removed. */
function beginSegment(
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
