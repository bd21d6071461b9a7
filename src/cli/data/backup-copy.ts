/**
 * The steps of a backup. The copy is made next to its target under another name and renamed when it is durable, so an
 * interrupted backup is never mistaken for a complete one.
 */
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import { clearUnfinished, copyDirectory, type Copied } from "../../log/reading/copy-directory.ts";
import { lockDirectory, type DirectoryLock } from "../../log/disk/directory-lock-node.ts";
import { ensureDirectory } from "../../log/disk/data-directory.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { listPastFiles } from "../../log/disk/file-names.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import type { Manifest } from "../../log/disk/manifest.ts";
import { callControl } from "../../node/operators/control-socket.ts";
import { identityName } from "../../transport/identity-node.ts";
import type { CommandSpec } from "../command/command.ts";
import { usage } from "../command/parse.ts";
import { demandDirectory, whileRunning } from "../../observe/log/read-directory.ts";

export interface Original {
  readonly directory: string;
  readonly manifest: Manifest;
}

/** Errors: MK_USAGE, and those of `demandDirectory`. */
export function demandOriginal(command: CommandSpec, disk: Disk, path: string): Original {
  const { directory, manifest } = demandDirectory(disk, path);
  if (manifest.backup !== undefined)
    throw usage(command, `${directory} is itself a backup: copy it like any other directory`);
  if (!manifest.born)
    throw usage(command, `the node in ${directory} has never been started: there is nothing to back up`);
  return { directory, manifest };
}

/** Errors: MK_DIRECTORY_NOT_EMPTY. */
export function demandNew(target: string): void {
  if (existsSync(target))
    throw new MaceKenError("MK_DIRECTORY_NOT_EMPTY", `${target} already exists`, {
      remedy: "Name a directory that does not exist yet: a backup never overwrites anything.",
    });
}

export async function lockUnlessRunning(directory: string): Promise<DirectoryLock | undefined> {
  try {
    return await lockDirectory(directory);
  } catch (error) {
    if (error instanceof MaceKenError && error.code === "MK_DIRECTORY_LOCKED") return undefined;
    throw error;
  }
}

/**
 * Makes the node take a snapshot. It contains everything that peers have acknowledged (records may lack the latest
 * acknowledgements), and it keeps the log that follows short. Without it, the backup is just as valid but larger, and a
 * restore gives up more messages.
 */
export async function takeSnapshot(directory: string): Promise<SnapshotAnswer | undefined> {
  for (;;) {
    const answer = (await callControl(directory, { command: "snapshot" })) as SnapshotAnswer | undefined;
    if (answer?.done !== false) return answer;
  }
}

export interface SnapshotAnswer {
  readonly done: boolean;
  /** Earlier versions do not say. */
  readonly keepsHistory?: boolean;
}

/**
 * Whether the node keeps turns that a snapshot has replaced. `answer`: that of the snapshot for this backup, if it took one. The files do not
 * always show it, because a segment becomes history only when it is closed and an archive has read it.
 */
export function hasHistory(disk: Disk, directory: string, answer: SnapshotAnswer | undefined): boolean {
  return answer?.keepsHistory === true || withLogErrors(() => listPastFiles(disk, directory)).length > 0;
}

/** Operators take a backup to get deleted data out of the log, and must learn that this was not enough. */
export const historyNotice =
  "The node's history still has older turns, with any data that were deleted since. To purge them, restart the node with --history-quota 0 and back it up again.";

/** The directory that `fill` gets becomes `target` afterwards. It may have files that an interrupted backup has left. */
export async function withPartial<T>(disk: Disk, target: string, fill: (partial: string) => Promise<T>): Promise<T> {
  const partial = `${target}.partial`;
  ensureDirectory(disk, partial);
  // Fails if another backup to the same place is running.
  const lock = await lockDirectory(partial);
  try {
    const filled = await fill(partial);
    withLogErrors(() => {
      disk.rename(partial, target);
      disk.syncDirectoryNow(dirname(target));
    });
    return filled;
  } finally {
    await lock.release();
  }
}

export function copyLog(
  disk: Disk,
  { directory: from, manifest }: Original,
  to: string,
  isRunning: boolean,
): Promise<Copied> {
  // A part that a restore has made gets its key at its first start.
  const also = manifest.meta.length > 0 || existsSync(join(from, identityName)) ? [identityName] : [];
  const copy = (): Copied => {
    demandOnlyOurs(disk, to, [identityName]);
    const made = (turn: number): Manifest => ({ ...manifest, backup: { turn, wallMs: Date.now() } });
    return copyDirectory(disk, { from, to, salt: manifest.salt, also, manifest: made });
  };
  return whileRunning(from, copy, async () => isRunning);
}

/**
 * Removes the files that an interrupted backup has left, and refuses a directory that contains files from elsewhere.
 */
function demandOnlyOurs(disk: Disk, partial: string, also: readonly string[]): void {
  withLogErrors(() => clearUnfinished(disk, partial, also));
  const left = withLogErrors(() => disk.list(partial)).filter((name) => !name.startsWith("maceken."));
  if (left.length > 0)
    throw new MaceKenError(
      "MK_DIRECTORY_NOT_EMPTY",
      `${basename(partial)} contains ${left[0]!}, which does not come from a backup`,
    );
}
