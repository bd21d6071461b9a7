/**
 * The steps of a backup (backup-copy.ts) that only a node with sorted files needs. These immutable files (an LSM tree)
 * hold the keys that were moved from memory to disk, and the node's state lists the current ones. A *pinned* file is
 * kept open, so that it stays readable after the node has replaced it.
 */
import { MaceKenError } from "../../base/error.ts";
import type { LostRange } from "../../base/sorted-files.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { isSortedFile } from "../../log/disk/file-names.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { emptyIfDamaged } from "../../log/reading/copy-directory.ts";
import { copyLiveEntries } from "../../log/reading/live-entries.ts";
import { requireAnswerFiles } from "../../log/writing/answer-files.ts";
import type { SortedAnswer } from "../../node/operators/sorted-commands.ts";
import { askRunning } from "../command/ask-running.ts";
import type { NodeLogs } from "../command/each-part.ts";
import { ByteProgress } from "../command/progress-line.ts";
import { type ListedFiles, listedFilesOf } from "./listed-files.ts";
import { type LostData, lossOfAnswers, lossOfRange } from "./losses.ts";
import type { PinningDisk } from "../../log/disk/pinning-disk-node.ts";
import { inEachPart } from "./parts-files.ts";

/**
 * Has the running parts write their pending tombstones. Until then their states have the names of erased keys, and so would
 * the snapshots for the backup. Returns false if a part could not do it, as on a full disk: the backup is valid all the same.
 */
export async function flushSorted(disk: Disk, directories: readonly string[]): Promise<boolean> {
  const flush = async (directory: string): Promise<boolean> => {
    const status = await askRunning(directory, { command: "status" });
    if (status === undefined) return true;
    // Any other node has nothing to flush.
    if (status.kinds === undefined && !withLogErrors(() => disk.list(directory)).some(isSortedFile)) return true;
    try {
      for (let job: string | undefined; ;) {
        const answer: SortedAnswer | undefined = await askRunning(directory, { command: "sorted flush", job });
        // A node with a full disk needs its backup most.
        if (answer?.shortage !== undefined) return false;
        job = answer?.job;
        if (job === undefined) return true;
      }
    } catch (error) {
      if (error instanceof MaceKenError && error.code !== "MK_NODE_SILENT") return false;
      throw error;
    }
  };
  return (await Promise.all(directories.map(flush))).every(Boolean);
}

/**
 * Calls `action` with the node. If some of its parts have to be fetched from a database, and it has sorted files, the action
 * gets copies of all parts instead. `local`: the directories of the parts that run on this machine.
 */
export async function atOneInstant<T>(
  node: NodeLogs,
  local: readonly string[],
  action: (source: NodeLogs) => Promise<T>,
): Promise<T> {
  const { log, parts } = node;
  if (log === undefined || local.length === parts.length) return action(node);
  const { copiesAtOneInstant } = await import("../../database/read-copy.ts");
  const progress = new ByteProgress("fetched from the database");
  const names = parts.map(({ place }) => place);
  const copies = await copiesAtOneInstant(log, names, progress.set).finally(progress.clear);
  if (copies === undefined) return action(node);
  try {
    const copied = copies.directories.map((place, index) => ({ index, place }));
    return await action({ ...node, log: undefined, parts: copied });
  } finally {
    copies.remove();
  }
}

/** A log that has been copied. */
export interface CopiedLog {
  readonly from: string;
  readonly to: string;
  readonly lastTurn: number;
  readonly salt: number;
  /** Given if damage is skipped. What is lost is added to it. */
  readonly lost: LostData[] | undefined;
}

interface PlannedLog extends CopiedLog {
  readonly views: readonly ListedFiles[];
  /** The size of each listed file, or undefined if it is not pinned. */
  readonly sizes: readonly (number | undefined)[];
}

/**
 * Reads from a copied log which files it lists. A restore uses the state at `cutTurn`, where the parts fit together, and other
 * commands use the last one. Errors: those of reading a log.
 */
export function planSorted(disk: PinningDisk, log: CopiedLog, cutTurn: number): PlannedLog {
  const alwaysLoads = log.lost !== undefined;
  const views = [listedFilesOf(log.to, { alwaysLoads })];
  if (cutTurn !== log.lastTurn) views.push(listedFilesOf(log.to, { upTo: cutTurn, alwaysLoads }));
  const numbers = new Set(views.flatMap(({ files }) => files.map(({ number }) => number)));
  return { ...log, views, sizes: Array.from(numbers, (number) => disk.pinnedBytes(log.from, number)) };
}

/** Returns the bytes that each log's copy has gained. Errors: MK_LOG_DAMAGED, and those of a disk. */
export async function copySorted(disk: Disk, logs: readonly PlannedLog[]): Promise<number[]> {
  const totalBytes = logs.flatMap(({ sizes }) => sizes).reduce((sum: number, bytes = 0) => sum + bytes, 0);
  using progress = new ByteProgress("of sorted files read", totalBytes);
  return await inEachPart(logs, (log) => copyListed(disk, log, log.views, progress.add));
}

/** Completes a copied log with the sorted files of these states, and returns their size. Errors: MK_LOG_DAMAGED, and those of a disk. */
export function copyListed(
  disk: Disk,
  { from, to, salt, lastTurn: turn, lost }: CopiedLog,
  views: readonly ListedFiles[],
  onRead: (bytes: number) => void,
): number {
  const answers = new Set(views.flatMap((view) => view.answers));
  if (lost === undefined) requireAnswerFiles(disk, to, answers);
  else
    for (const number of answers)
      if (withLogErrors(() => emptyIfDamaged(disk, to, salt, number))) lost.push(lossOfAnswers(number));
  if (views.every(({ files }) => files.length === 0)) return 0;
  const onLost = lost && ((range: LostRange): number => lost.push(lossOfRange(range)));
  return copyLiveEntries(disk, { from, to, views, turn, onRead, onLost });
}
