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
import { pathIn, type Disk } from "../disk/disk.ts";
import { Chain, type ChainAnchor } from "../format/chain.ts";
import { listLogFiles, type LogFiles } from "../disk/file-names.ts";
import { damaged, withLogErrors, emptyAfterBirth } from "../disk/log-error.ts";
import { blockSizes } from "../writing/outbox-blocks.ts";
import { type KnownSegments, readSegment, scanSegments, type ScannedSegment } from "../format/scan.ts";
import { SegmentWalk, type LogEntry } from "../format/segment-walk.ts";
import { type SnapshotReader, newestSnapshot } from "./snapshot-reader.ts";
import { TurnLog } from "../writing/turn-log.ts";
import type { TurnLogOptions } from "../writing/turn-log-options.ts";
import type { BegunSegment } from "../writing/segments.ts";
import { beginSegment } from "../writing/fresh-segment.ts";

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
