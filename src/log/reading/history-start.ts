/**
 * Finds where to begin reading for a turn that the newest snapshot has replaced: at an older snapshot, or at the node's
 * birth (writing/history.ts). A history may have gaps, for instance from a version that keeps none; only files that
 * connect to the present log without a gap count.
 */
import { isDamage } from "../../base/sorted-files.ts";
import type { Disk } from "../disk/disk.ts";
import { listLogFiles, listPastFiles, type NumberedFile } from "../disk/file-names.ts";
import { hasVanished, withLogErrors } from "../disk/log-error.ts";
import { LogFollower } from "./log-follower.ts";
import { anchorOf } from "./recover.ts";
import { newestSnapshot, SnapshotReader } from "./snapshot-reader.ts";

/**
 * Reads the log from the latest state at or before `turn`, or from the earliest that there is. A running node may rename the segments
 * at any time. If it removes one that is still needed, the reader throws, and never just ends. Errors: MK_LOG_READ_FAILED, and
 * MK_LOG_DAMAGED for the newest snapshot.
 */
export function followFrom(disk: Disk, directory: string, salt: number, turn: number): LogFollower {
  const present = withLogErrors(() => listLogFiles(disk, directory));
  const newest = withLogErrors(() => newestSnapshot(disk, directory, salt, present));
  const filesOf = (kind: "segment" | "snapshot"): NumberedFile[] =>
    withLogErrors(() => [
      ...listLogFiles(disk, directory)[`${kind}s`],
      ...listPastFiles(disk, directory).filter((file) => file.kind === kind),
    ]).sort((a, b) => a.number - b.number);
  const from = (snapshot: SnapshotReader | null, firstSegment = 0): LogFollower => {
    const segments = (): NumberedFile[] => filesOf("segment").filter(({ number }) => number >= firstSegment);
    return new LogFollower(disk, directory, salt, { snapshot, segments });
  };
  if (newest === null || newest.atTurn <= turn) return from(newest, present.segments[0]?.number ?? Infinity);

  let start: SnapshotReader | null = newest;
  const older = filesOf("snapshot").filter(({ number }) => number < newest.sequence);
  for (const file of [...older.reverse(), null]) {
    if (start === null || start.atTurn <= turn) break;
    try {
      const snapshot = file && withLogErrors(() => new SnapshotReader(disk, directory, file.number, salt, file.name));
      if (!leadsTo(from(snapshot), snapshot, start)) break;
      for (const _ of snapshot?.chunks() ?? []);
      start = snapshot;
    } catch (error) {
      // If this snapshot is damaged, or the node has just removed it, try the one before it.
      if (!isDamage(error) && !hasVanished(error)) throw error;
    }
  }
  return from(start);
}

function leadsTo(log: LogFollower, earlier: SnapshotReader | null, later: SnapshotReader): boolean {
  const wanted = anchorOf(later).group;
  if (anchorOf(earlier).group >= wanted) return true;
  for (const { frame } of log.groups()) if (frame.group === wanted) return true;
  return false;
}
