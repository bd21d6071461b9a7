/**
 * The directory on this machine in which a node works whose log is in a database. It is only a copy: the next start, here
 * or elsewhere, makes it anew. Commands on this machine find the node by its name.
 */
import { lstatSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { MaceKenError, messageOf } from "../base/error.ts";
import { isLockFile } from "../log/disk/data-directory.ts";

/** More processes than this on one machine cannot have or follow a node. */
export const mostWorkingDirectories = 16;

/** All names that a user's working directories for this log may have. */
export function workingNames(logId: string, user = process.getuid?.()): string[] {
  const first = `maceken-${user ?? "log"}-${logId}`;
  return Array.from({ length: mostWorkingDirectories }, (_, number) => (number === 0 ? first : `${first}-${number}`));
}

/**
 * Creates it if it is missing. Standbys on the machine of the node have others, with higher numbers.
 * It holds the node's state and key, so it must be this user's alone. Errors: MK_DIRECTORY_UNUSABLE.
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

/** Call it when the directory is locked. */
export function clearWorkingDirectory(path: string): void {
  for (const name of readdirSync(path)) if (!isLockFile(name)) rmSync(join(path, name), { recursive: true });
}
