/**
 * The directory that a command fills. With --log it is the working copy of a log in a database, which this process owns
 * until the command is done, and nothing is stored if the command fails.
 */
import { resolve } from "node:path";
import type { Disk } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { ByteProgress } from "./progress-line.ts";

export interface TargetDirectory {
  readonly directory: string;
  /** The location of the directory, as it is shown to the operator. */
  readonly shown: string;
  readonly disk: Disk;
  /** Includes a file that was written without `disk` in what is stored in the database. */
  keep(path: string): void;
  /** Resolves when everything that was written so far is durable. */
  store(): Promise<void>;
}

export type LogTarget = Pick<TargetDirectory, "disk" | "directory" | "store">;

/**
 * `acceptsLoss`: go on even if the database has lost commits of the log, because the action replaces it. Errors: those
 * of the start of a node on this log.
 */
export async function withTarget<T>(
  location: string,
  log: string | undefined,
  action: (target: TargetDirectory) => Promise<T>,
  { acceptsLoss = false } = {},
): Promise<T> {
  if (log === undefined) {
    const directory = resolve(location);
    return action({ directory, shown: directory, disk: new NodeDisk(), keep() {}, async store() {} });
  }
  const { findDatabase, OwnedLog } = await import("../../database/owned-log.ts");
  const found = await findDatabase(log, location, 0);
  const progress = new ByteProgress("fetched from the database");
  const owned = await OwnedLog.open(found, () => {}, acceptsLoss, progress.set).finally(progress.clear);
  const { disk } = owned;
  try {
    const done = await action({
      directory: found.directory,
      shown: `the log of ${location} in ${found.url.shown}`,
      disk,
      keep: (path) => disk.adopt(path),
      store: () => owned.store(),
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

/** Owns the logs of all these nodes in the database `log` at once, so that no node can start on one of them during the action. */
export function withTargets<T>(
  log: string,
  names: readonly string[],
  action: (targets: readonly TargetDirectory[]) => Promise<T>,
  options: { readonly acceptsLoss?: boolean } = {},
): Promise<T> {
  const withRest = (owned: readonly TargetDirectory[]): Promise<T> => {
    const name = names[owned.length];
    if (name === undefined) return action(owned);
    return withTarget(name, log, (target) => withRest([...owned, target]), options);
  };
  return withRest([]);
}
