/**
 * The directory that a command fills. With --log it is the working copy of a log in a database, which this process owns
 * until the command is done, and nothing is stored if the command fails.
 */
import { resolve } from "node:path";
import type { Disk } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import type { CommandInput } from "./command.ts";

export interface TargetDirectory {
  readonly directory: string;
  /** Where the directory is, in words. */
  readonly shown: string;
  readonly disk: Disk;
  /** Call it for files that were written without `disk`. */
  keep(path: string): void;
}

/** `acceptsLoss`: the action replaces the log, so the database may have lost commits of it. Errors: those of the start of a node on this log. */
export async function withTarget<T>(
  input: CommandInput,
  action: (target: TargetDirectory) => Promise<T>,
  { acceptsLoss = false } = {},
): Promise<T> {
  const place = input.arguments["DIR"]!;
  const { log } = input.values;
  if (log === undefined) {
    const directory = resolve(place);
    return action({ directory, shown: directory, disk: new NodeDisk(), keep() {} });
  }
  const { findDatabase, OwnedLog } = await import("../../database/owned-log.ts");
  const found = await findDatabase(log, place, 0);
  const owned = await OwnedLog.open(found, () => {}, acceptsLoss);
  const { disk } = owned;
  try {
    const done = await action({
      directory: found.directory,
      shown: `the log of ${place} in ${found.url.shown}`,
      disk,
      keep: (path) => disk.adopt(path),
    });
    await owned.store();
    if (acceptsLoss) await owned.acceptLoss();
    return done;
  } catch (error) {
    disk.abandon();
    throw error;
  } finally {
    await owned.release();
  }
}
