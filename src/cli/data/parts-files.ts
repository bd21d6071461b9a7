/** The files, locks and logs of a node in parts, for the commands that read or fill its directories themselves. */
import { existsSync } from "node:fs";
import { lockDirectory } from "../../log/disk/directory-lock-node.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { partsName, replaceFile, isLockFile } from "../../log/disk/data-directory.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { markFinished } from "../../log/reading/copy-directory.ts";
import { partDirectory, readParts, textOfParts, versionName } from "../../node/discovery/parts-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { gitIgnoreName } from "../../system/files.ts";
import { inPart, type NodeLogs } from "../command/each-part.ts";
import { withDirectory } from "../command/log-option.ts";

/** Whether an entry of such a directory is there because the node has parts. */
export function isOfParts(entry: string): boolean {
  return /^(?:part-\d+|places)$/.test(entry) || entry.startsWith(partsName) || entry === versionName;
}

/** The entries of a directory that may be missing, without those that an empty target of a restore may have. */
export function contentsOf(directory: string): string[] {
  const names = existsSync(directory) ? withLogErrors(() => new NodeDisk().list(directory)) : [];
  return names.filter((name) => name !== "lost+found" && name !== gitIgnoreName && !isLockFile(name));
}

/** Call this when all parts are complete. The file is durable on return. */
export function writePartsFile(disk: Disk, directory: string, name: string, count: number): void {
  const bytes = Buffer.from(textOfParts({ name, count }));
  withLogErrors(() => replaceFile(disk, directory, partsName, bytes, `${partsName}.copy.tmp`));
}

/** Turns an unfinished copy whose parts are all complete into the directory of a node in parts. */
export function finishParts(disk: Disk, directory: string, name: string, count: number): void {
  writePartsFile(disk, directory, name, count);
  withLogErrors(() => markFinished(disk, directory));
}

/** The directory of each part's log. A node in one piece has its log in the directory itself. */
export function logDirectories(directory: string, count = readParts(directory)?.count ?? 1): string[] {
  return count === 1 ? [directory] : Array.from({ length: count }, (_, index) => partDirectory(directory, index));
}

/** Locks the directories one after the other, until the result is disposed. Errors: MK_DIRECTORY_LOCKED. */
export async function lockAll(directories: readonly string[]): Promise<AsyncDisposableStack> {
  await using locks = new AsyncDisposableStack();
  for (const directory of directories) locks.adopt(await lockDirectory(directory), (lock) => lock.release());
  return locks.move();
}

/** Takes the parts one after the other. Stops at the first error, which names its part if the node has several. */
export async function inEachPart<Part, T>(
  parts: readonly Part[],
  action: (part: Part, index: number) => T | Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (const [index, part] of parts.entries())
    try {
      results.push(await action(part, index));
    } catch (error) {
      throw inPart(parts.length > 1 ? index : undefined, error);
    }
  return results;
}

/** The same for the directory of each log. Only one log at a time is copied from a database. */
export function mapParts<T>(
  { parts, log }: NodeLogs,
  action: (directory: string, index: number | undefined) => Promise<T>,
): Promise<T[]> {
  return inEachPart(parts, ({ index, place }) => withDirectory(place, log, (directory) => action(directory, index)));
}
