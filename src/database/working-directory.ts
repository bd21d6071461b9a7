/**
 * The local working directory of a node whose log is in a database. It is only a copy, which the next start makes
 * again, here or elsewhere. Commands on this machine find the node by the directory's name.
 */
import { lstatSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { MaceKenError, messageOf } from "../base/error.ts";
import { isLockFile } from "../log/disk/data-directory.ts";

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

/** The caller must have locked the directory. */
export function clearWorkingDirectory(path: string): void {
  for (const name of readdirSync(path)) if (!isLockFile(name)) rmSync(join(path, name), { recursive: true });
}
