/** The backup that `maceken restore` makes of the data that it replaces: where it goes, and how it is written. */
import { accessSync, constants, existsSync } from "node:fs";
import { dirname, resolve, sep } from "node:path";
import { MaceKenError, messageOf } from "../../base/error.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { copyAsItIs, isUnfinished, markUnfinished } from "../../log/reading/copy-directory.ts";
import { partDirectory, readParts } from "../../node/discovery/parts-directory.ts";
import { identityName } from "../../transport/identity-node.ts";
import type { CommandInput } from "../command/command.ts";
import { ByteProgress } from "../command/progress-line.ts";
import { finishParts } from "./parts-files.ts";
import { ignoreInGit } from "../../system/files.ts";

/** Returns the path of --keep-old, or its default. Errors: MK_USAGE, MK_DIRECTORY_NOT_EMPTY, MK_DIRECTORY_UNUSABLE. */
export function pathOfReplaced({ values, arguments: given }: CommandInput, name: string, disk: Disk): string {
  const path = resolve(values["keep-old"] ?? `${name}-old-${new Date().toISOString().replace(/[-:.]/g, "")}`);
  const remedy = "Give --keep-old a directory that does not exist yet, outside of DIR, where this user may write.";
  if (values["log"] === undefined && path.startsWith(resolve(given["DIR"]!) + sep))
    throw new MaceKenError("MK_USAGE", `${path} is within the directory that is replaced`, { remedy });
  if (existsSync(path) && !withLogErrors(() => isInterrupted(disk, path)))
    throw new MaceKenError("MK_DIRECTORY_NOT_EMPTY", `${path} already exists`, { remedy });
  assertWritable(disk, path, remedy);
  return path;
}

function isInterrupted(disk: Disk, path: string): boolean {
  return disk.kind(path) === "directory" && isUnfinished(disk, path) && readParts(path) === undefined;
}

/** Checks the directory, or the nearest one above it in which it would be created. Errors: MK_DIRECTORY_UNUSABLE. */
export function assertWritable(disk: Disk, path: string, remedy?: string): void {
  let nearest = path;
  while (!existsSync(nearest) && nearest !== dirname(nearest)) nearest = dirname(nearest);
  try {
    if (disk.kind(nearest) !== "directory") throw new Error(`${nearest} is not a directory`);
    accessSync(nearest, constants.W_OK | constants.X_OK);
  } catch (error) {
    const what = `${path} cannot be written: ${messageOf(error)}`;
    throw new MaceKenError("MK_DIRECTORY_UNUSABLE", what, {
      cause: error,
      ...(remedy === undefined ? {} : { remedy }),
    });
  }
}

/** Copies the logs in the directories `old`, one for each part, into a backup at `path`. The backup is durable on return. */
export function keepReplaced(name: string, old: readonly string[], path: string): void {
  const disk = new NodeDisk();
  const progress = new ByteProgress("of the old data saved");
  const copy = (from: string, to: string): void => {
    copyAsItIs(disk, { from, to, also: [identityName], wallMs: Date.now() }, progress.add);
    progress.clear();
    disk.syncDirectoryNow(dirname(to));
  };
  withLogErrors(() => {
    markUnfinished(disk, path);
    ignoreInGit(path);
    if (old.length === 1) return copy(old[0]!, path);
    for (const [index, from] of old.entries()) if (existsSync(from)) copy(from, partDirectory(path, index));
    finishParts(disk, path, name, old.length);
    disk.syncDirectoryNow(dirname(path));
  });
}
