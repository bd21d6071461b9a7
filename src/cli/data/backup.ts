/**
 * `maceken backup`: makes a complete copy of a node's data, even while the node is running. The copy is made next to
 * its target under another name and renamed when it is durable, so an interrupted backup is never mistaken for a
 * complete one. The backup contains the node's private key.
 */
import { existsSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import { clearUnfinished, copyDirectory, type Copied } from "../../log/reading/copy-directory.ts";
import { lockDirectory, type DirectoryLock } from "../../log/disk/directory-lock-node.ts";
import { ensureDirectory } from "../../log/disk/data-directory.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import type { Manifest } from "../../log/disk/manifest.ts";
import { callControl } from "../../node/operators/control-socket.ts";
import { readableBytes } from "../../observe/words/readable-bytes.ts";
import { identityName } from "../../transport/identity-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { demandDirectory, whileRunning } from "../../observe/log/read-directory.ts";

export const command: CommandSpec = {
  name: "backup",
  summary: "back up a node's data, also while it is running",
  description: [
    "Creates the directory BACKUP, which must not exist yet. `maceken restore` turns it into a data directory again;",
    "verify, inspect and log can read it as it is. It has everything that was durable when the command started, and the node's",
    "private key: keep it as private as the data directory. While it is incomplete, it is called BACKUP.partial.",
    "A node that is not running cannot be started until its backup is complete.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory" },
    { name: "BACKUP", help: "the directory to create" },
  ],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken backup ./bank-data /backups/bank-monday",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const disk = new NodeDisk();
  const target = resolve(input.arguments["BACKUP"]!);
  const { directory, manifest } = demandDirectory(disk, input.arguments["DIR"]!);
  if (manifest.backup !== undefined)
    throw usage(command, `${directory} is itself a backup: copy it like any other directory`);
  if (!manifest.born)
    throw usage(command, `the node in ${directory} has never been started: there is nothing to back up`);
  if (existsSync(target))
    throw new MaceKenError("MK_DIRECTORY_NOT_EMPTY", `${target} already exists`, {
      remedy: "Name a directory that does not exist yet: a backup never overwrites anything.",
    });
  const lock = await lockUnlessRunning(directory);
  try {
    if (lock === undefined) await takeSnapshot(directory);
    const { turn, bytes } = await make(disk, directory, manifest, target, lock === undefined);
    if (input.flags["json"] === true)
      await printJson({ name: manifest.name, turn, bytes, backup: target, running: lock === undefined });
    else
      await print(
        `${manifest.name} up to turn ${turn}, ${readableBytes(bytes)}, in ${target}\nThe backup includes the node's private key: keep it as private as the data directory.\n`,
      );
  } finally {
    await lock?.release();
  }
  return exitCode.ok;
}

async function lockUnlessRunning(directory: string): Promise<DirectoryLock | undefined> {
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
async function takeSnapshot(directory: string): Promise<void> {
  for (;;) {
    const answer = (await callControl(directory, { command: "snapshot" })) as { readonly done: boolean } | undefined;
    if (answer?.done !== false) return;
  }
}

async function make(disk: Disk, from: string, manifest: Manifest, target: string, isRunning: boolean): Promise<Copied> {
  const partial = `${target}.partial`;
  ensureDirectory(disk, partial);
  // Fails if another backup to the same place is running. Files that an interrupted one has left are removed below.
  const lock = await lockDirectory(partial);
  const also = [identityName];
  try {
    const copy = (): Copied => {
      demandOnlyOurs(disk, partial, also);
      const copied = copyDirectory(disk, {
        from,
        to: partial,
        salt: manifest.salt,
        also,
        manifest: (turn) => ({ ...manifest, backup: { turn, wallMs: Date.now() } }),
      });
      disk.rename(partial, target);
      disk.syncDirectoryNow(dirname(target));
      return copied;
    };
    return await whileRunning(from, copy, async () => isRunning);
  } finally {
    await lock.release();
  }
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
