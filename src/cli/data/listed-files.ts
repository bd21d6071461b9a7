/**
 * Finds the sorted files that the state of a data directory lists, and checks them. These immutable files (an LSM tree)
 * hold the *sleeping* keys, which were moved from memory to disk. A *pinned* file is kept open, so that it stays
 * readable after a running node has replaced it.
 */
import { MaceKenError } from "../../base/error.ts";
import type { ErrorCode } from "../../base/error-codes.ts";
import { lostMarks, rangeInMarkKey, type SortedFileId } from "../../base/sorted-files.ts";
import { mayListSorted } from "../../observe/log/long-log.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { sortedName } from "../../log/disk/file-names.ts";
import type { SortedView } from "../../log/reading/live-entries.ts";
import { LogFollower } from "../../log/reading/log-follower.ts";
import { checkSortedFile, type SortedDamage } from "../../log/reading/sorted-damage.ts";
import type { FileReport } from "../../log/reading/verify.ts";
import { SortedFiles } from "../../log/sorted/sorted-files.ts";
import { readDirectory, requireDirectory } from "../../observe/log/read-directory.ts";
import { findsExpired } from "../../keys/sleep/expired-entries.ts";
import { ByteProgress } from "../command/progress-line.ts";
import { formatEntries, type LostData, lossOfRange } from "./losses.ts";
import { PinningDisk } from "../../log/disk/pinning-disk-node.ts";

export interface ListedFiles extends SortedView {
  /** The numbers of the files of long answers. */
  readonly answers: readonly number[];
  /** The turn of the state, if it was loaded. */
  readonly turn?: number;
}

export interface ListingOptions {
  readonly upTo?: number;
  readonly pinning?: PinningDisk;
  /** Also loads a state that can have no sorted files, for its files of answers. */
  readonly alwaysLoads?: boolean;
}

/**
 * The files of the state after turn `upTo`. By default the state is loaded only if it may have sorted files, because that needs as
 * much memory as the node. `pinning` gets the files pinned as soon as the log has been read. Errors: those of `readDirectory`.
 */
export function listedFilesOf(
  path: string,
  { upTo = Infinity, pinning, alwaysLoads = false }: ListingOptions = {},
): ListedFiles {
  const disk = pinning ?? new NodeDisk();
  const { directory, manifest } = requireDirectory(disk, path);
  const log = new LogFollower(disk, directory, manifest.salt);
  if (!alwaysLoads && !mayListSorted(log)) return { files: [], deleted: new Set(), answers: [] };
  const read = readDirectory(path, upTo, pinning);
  if (pinning === undefined) read.sorted.close();
  const { state, executed: turn } = read.kernel.view;
  const { sorted } = state;
  // Copies, so that the loaded heap can be collected.
  const files = Array.from(sorted?.files ?? [], ({ number, salt }) => ({ number, salt }));
  const answers = [...(state.answers?.files.keys() ?? [])];
  return { files, answers, turn, deleted: new Set(sorted?.deleted), isExpired: findsExpired(state) };
}

/** Reads all of each file, which `disk` has pinned. There is a problem for each damaged range of keys, and for each missing file. */
export function checkListedFiles(
  disk: PinningDisk,
  directory: string,
  files: readonly SortedFileId[],
): { reports: FileReport[]; problems: MaceKenError[] } {
  const sizes = files.map(({ number }) => disk.pinnedBytes(directory, number) ?? 0);
  const totalBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
  using progress = new ByteProgress("of sorted files checked", totalBytes);
  const problems: MaceKenError[] = [];
  const reports = files.map((id, at): FileReport => {
    const { entries, damage } = checkSortedFile(disk, directory, id, progress.add);
    const own = damage.map(withKeyRange);
    problems.push(...own);
    const report = sortedReport(id.number, sizes[at]!, damage[0]?.error.message ?? null);
    return { ...report, usedBytes: own.length === 0 ? report.sizeBytes : 0, records: entries };
  });
  return { reports, problems };
}

/** The report on a sorted file of which nothing is used. */
export function sortedReport(number: number, sizeBytes: number, remark: string | null): FileReport {
  const name = sortedName(number);
  return { name, kind: "sorted", sizeBytes, usedBytes: 0, groups: 0, marks: 0, records: 0, lastTurn: null, remark };
}

/** What an operator has given up in these files, which must be whole. */
export function lossesIn(disk: PinningDisk, directory: string, files: readonly SortedFileId[]): LostData[] {
  const reader = new SortedFiles(disk, directory, { defers: () => false });
  try {
    return Array.from(reader.scan(files, lostMarks, false), ([key]) => lossOfRange(rangeInMarkKey(key)));
  } finally {
    reader.close();
  }
}

/** For a directory in which no node runs. Errors: the first problem of `checkListedFiles`. */
export function requireIntactFiles(directory: string, files: readonly SortedFileId[]): void {
  if (files.length === 0) return;
  const disk = new PinningDisk();
  try {
    disk.pin(directory);
    const [problem] = checkListedFiles(disk, directory, files).problems;
    if (problem !== undefined) throw problem;
  } finally {
    disk.unpin();
  }
}

/** Adds to the error which entries the damage may concern. */
function withKeyRange({ error, after, last }: SortedDamage): MaceKenError {
  if (last === "") return error;
  return new MaceKenError(error.code as ErrorCode, `${error.message}. This may concern ${formatEntries(after, last)}`, {
    details: { ...(error.details as object | undefined), after: after ?? null, last: last ?? null },
    remedy: error.remedy,
  });
}
