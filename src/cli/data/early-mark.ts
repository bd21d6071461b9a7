/**
 * Marks the empty target of a restore as an unfinished copy, before the source is read. Reading may take hours, and after a kill
 * in that time a node would start there without data. A target with data needs no such mark, because they stay whole until
 * restore-target.ts replaces them.
 */
import { dirname, resolve } from "node:path";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import type { CommandInput } from "../command/command.ts";
import { contentsOf } from "./parts-files.ts";
import { assertWritable } from "./restore-target.ts";
import { existsSync, rmdirSync } from "node:fs";
import { isName } from "../../base/address.ts";
import { type Disk, pathIn, writeWholeFile } from "../../log/disk/disk.ts";
import { unfinishedName } from "../../log/disk/manifest.ts";
import { markFinished } from "../../log/reading/copy-directory.ts";
import { withTarget } from "../command/target-directory.ts";
import { readMarker } from "./move.ts";

/** The content of the marker. `markReplaced` changes it before any data are written. */
const earlyText = "reading the source";

/** If `restore` fails before it has written anything, the target is left as it was. Errors: those of `RestoreTarget`. */
export async function withEarlyMark<T>(input: CommandInput, restore: () => Promise<T>): Promise<T> {
  const location = input.arguments["DIR"]!;
  const { log } = input.values;
  if (!(await (log === undefined ? isEmptyDirectory(resolve(location)) : isEmptyLog(log, location)))) return restore();
  const created = log === undefined ? missingDirectories(resolve(location)) : [];
  const change = (action: (disk: Disk, directory: string) => void): Promise<void> =>
    withTarget(location, log, async ({ disk, directory }) => withLogErrors(() => action(disk, directory)), {
      acceptsLoss: true,
    });
  await change((disk, directory) => {
    disk.makeDirectory(directory);
    writeWholeFile(disk, pathIn(directory, unfinishedName), [Buffer.from(earlyText)]);
    disk.syncDirectoryNow(directory);
  });
  try {
    return await restore();
  } catch (error) {
    try {
      await change((disk, directory) => {
        if (readMarker(directory) === earlyText) markFinished(disk, directory);
      });
      for (const directory of created) rmdirSync(directory);
    } catch {
      // The target stays an unfinished copy, which a start says. The first error is the one to report.
    }
    throw error;
  }
}

function isEmptyDirectory(directory: string): boolean {
  assertWritable(new NodeDisk(), directory);
  return contentsOf(directory).length === 0;
}

async function isEmptyLog(log: string, name: string): Promise<boolean> {
  const { filesInDatabase } = await import("../../node/discovery/parts-table.ts");
  return isName(name) && (await filesInDatabase(log, name)).length === 0;
}

/** The innermost comes first. */
function missingDirectories(path: string): string[] {
  return existsSync(path) || path === dirname(path) ? [] : [path, ...missingDirectories(dirname(path))];
}
