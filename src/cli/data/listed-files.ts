/**
 * Finds the sorted files that the state of a data directory lists, and checks them. These immutable files (an LSM tree)
 * hold the *sleeping* keys, which were moved from memory to disk. A *pinned* file is kept open, so that it stays
 * readable after a running node has replaced it.
 */
import { MaceKenError } from "../../base/error.ts";
import type { ErrorCode } from "../../base/error-codes.ts";
import { formatName } from "../../base/service-key.ts";
import type { SortedFileId } from "../../base/sorted-files.ts";
import { mayListSorted } from "../../kernel/kernel-loader.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { sortedName } from "../../log/disk/file-names.ts";
import type { SortedView } from "../../log/reading/live-entries.ts";
import { LogFollower } from "../../log/reading/log-follower.ts";
import { checkSortedFile, type SortedDamage } from "../../log/reading/sorted-damage.ts";
import type { FileReport } from "../../log/reading/verify.ts";
import { readDirectory, requireDirectory } from "../../observe/log/read-directory.ts";
import { findsExpired } from "../../turn/expired-entries.ts";
import { nameInSleeperKey } from "../../turn/sorted/sleeper-format.ts";
import { ByteProgress } from "../command/byte-progress.ts";
import { PinningDisk } from "../../log/disk/pinning-disk-node.ts";

/**
 * The sorted files of the state after turn `upTo`. The state is loaded only if its format allows any, because that needs as
 * much memory as the node. `pinning` gets the files pinned as soon as the log has been read. Errors: those of `readDirectory`.
 */
export function sortedViewOf(path: string, upTo = Infinity, pinning?: PinningDisk): SortedView {
  const disk = new NodeDisk();
  const { directory, manifest } = requireDirectory(disk, path);
  const log = new LogFollower(disk, directory, manifest.salt);
  const [firstChunk] = log.chunks();
  if (!mayListSorted(firstChunk, log.entries())) return { files: [], deleted: new Set() };
  const read = readDirectory(path, upTo, pinning);
  if (pinning === undefined) read.sorted.close();
  const { state } = read.kernel.view;
  const { sorted } = state;
  // Copies, so that the loaded heap can be collected.
  const files = Array.from(sorted?.files ?? [], ({ number, salt }) => ({ number, salt }));
  return { files, deleted: new Set(sorted?.deleted), isExpired: findsExpired(state) };
}

export interface CheckedFiles {
  readonly reports: readonly FileReport[];
  /** One for each damaged range of keys, and for each missing file. */
  readonly problems: readonly MaceKenError[];
}

/** Reads all of each file, and shows the progress. `disk` has pinned the files. */
export function checkListedFiles(disk: PinningDisk, directory: string, files: readonly SortedFileId[]): CheckedFiles {
  const sizes = files.map(({ number }) => disk.pinnedBytes(directory, number) ?? 0);
  const progress = new ByteProgress(
    "of sorted files checked",
    sizes.reduce((sum, bytes) => sum + bytes, 0),
  );
  const problems: MaceKenError[] = [];
  const reports = files.map((id, at): FileReport => {
    const { entries, damage } = checkSortedFile(disk, directory, id, (bytes) => progress.add(bytes));
    const own = damage.map(withKeyRange);
    problems.push(...own);
    const sizeBytes = sizes[at]!;
    return {
      name: sortedName(id.number),
      kind: "sorted",
      sizeBytes,
      usedBytes: own.length === 0 ? sizeBytes : 0,
      groups: 0,
      marks: 0,
      records: entries,
      lastTurn: null,
      remark: damage[0]?.error.message ?? null,
    };
  });
  progress.end();
  return { reports, problems };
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
  const from = after === undefined ? "from the first" : `after ${formatEntryKey(after)}`;
  const range = last === undefined ? "any sleeping key" : `the entries ${from}, up to ${formatEntryKey(last)}`;
  return new MaceKenError(error.code as ErrorCode, `${error.message}. This may concern ${range}`, {
    details: { ...(error.details as object | undefined), after: after ?? null, last: last ?? null },
    remedy: error.remedy,
  });
}

/** By the first letter of an entry's key. The rest of such a key would mean nothing to an operator. */
const entryKinds: Readonly<Record<string, string>> = {
  a: "an idempotency key",
  c: "a waiting call",
  i: "an idempotency key",
  o: "a row of a list",
  p: "an idempotency key",
  r: "a row of a list",
  t: "a timer",
};

function formatEntryKey(key: string): string {
  if (key.startsWith("k")) return `the key ${formatName(nameInSleeperKey(key))}`;
  return entryKinds[key[0]!] ?? JSON.stringify(key);
}
