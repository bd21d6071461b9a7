/**
 * The local working directory of a node whose log is in a database. It is only a copy: the next start, here or
 * elsewhere, fetches the files again, and reuses only the sorted files that it finds. Commands on this machine find the
 * node by the directory's name.
 */
import { lstatSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir, uptime } from "node:os";
import { join, resolve } from "node:path";
import { attempt, MaceKenError, messageOf } from "../base/error.ts";
import { wallMs } from "../base/timers-node.ts";
import { bootName, isLockFile } from "../log/disk/data-directory.ts";
import { isSortedFile } from "../log/disk/file-names.ts";
import { textIfReadable } from "../system/files.ts";

/** At most this many processes on one machine can own or follow a node. */
export const maxWorkingDirectories = 16;

/** Returns all names that a user's working directories for this log may have. */
export function workingNames(logId: string, user = process.getuid?.()): string[] {
  const first = `maceken-${user ?? "log"}-${logId}`;
  return Array.from({ length: maxWorkingDirectories }, (_, number) => (number === 0 ? first : `${first}-${number}`));
}

/**
 * Returns the working directory, and creates it if it is missing. Standbys on the same machine use higher numbers. The
 * directory holds the node's state and key, so no other user may have access. Errors: MK_DIRECTORY_UNUSABLE.
 */
export function workingDirectory(logId: string, number = 0): string {
  const user = process.getuid?.();
  const path = resolve(tmpdir(), workingNames(logId)[number]!);
  try {
    mkdirSync(path, { mode: 0o700, recursive: true });
    const found = lstatSync(path);
    if (found.isDirectory() && (user === undefined || (found.uid === user && (found.mode & 0o077) === 0))) return path;
  } catch (error) {
    throw unusable(path, messageOf(error), error);
  }
  throw unusable(path, "it belongs to another user, or others may read it");
}

export function unusable(path: string, why: string, cause?: unknown): MaceKenError {
  return new MaceKenError("MK_DIRECTORY_UNUSABLE", `the node cannot work in ${path}: ${why}`, {
    cause,
    remedy: "Name another directory for temporary files in the variable TMPDIR.",
  });
}

/**
 * The caller must have locked the directory. With `keepsSorted`, sorted files stay if they were written since the machine has
 * started. The working copy is never synced, so older ones may have holes.
 */
export function clearWorkingDirectory(path: string, keepsSorted: boolean): void {
  const boot = keepsSorted ? currentBoot() : undefined;
  const marker = join(path, bootName);
  const isSameBoot = boot !== undefined && textIfReadable(marker) === boot;
  const stays = (name: string): boolean =>
    isLockFile(name) || (isSameBoot && (isSortedFile(name) || name === bootName));
  for (const name of readdirSync(path)) if (!stays(name)) rmSync(join(path, name), { recursive: true });
  if (boot === undefined || isSameBoot) return;
  // Without the marker, the next start fetches all files.
  attempt(() => writeFileSync(marker, boot));
}

/** Identifies this run of the operating system. Outside Linux it is the time of the boot, which changes when the clock is set. */
function currentBoot(): string {
  return textIfReadable("/proc/sys/kernel/random/boot_id") ?? String(Math.round((wallMs() / 1_000 - uptime()) / 10));
}
