/** The files in the directory of a node in parts, for the commands that fill such a directory themselves. */
import { type Disk, pathIn, writeWholeFile } from "../../log/disk/disk.ts";
import { partsName } from "../../log/disk/data-directory.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { markFinished } from "../../log/reading/copy-directory.ts";
import { textOfParts, versionName } from "../../node/discovery/parts-directory.ts";

/** Whether an entry of such a directory is there because the node has parts. */
export function isOfParts(entry: string): boolean {
  return /^(?:part-\d+|places)$/.test(entry) || entry.startsWith(partsName) || entry === versionName;
}

/** Call this when all parts are complete. The file is durable on return. */
export function writePartsFile(disk: Disk, directory: string, name: string, count: number): void {
  const temporary = pathIn(directory, `${partsName}.copy.tmp`);
  withLogErrors(() => {
    if (disk.kind(temporary) !== null) disk.unlink(temporary);
    writeWholeFile(disk, temporary, [Buffer.from(textOfParts({ name, count }))]);
    disk.rename(temporary, pathIn(directory, partsName));
    disk.syncDirectoryNow(directory);
  });
}

/** Turns an unfinished copy whose parts are all complete into the directory of a node in parts. */
export function finishParts(disk: Disk, directory: string, name: string, count: number): void {
  writePartsFile(disk, directory, name, count);
  withLogErrors(() => markFinished(disk, directory));
}
