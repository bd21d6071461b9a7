/**
 * The place to which `maceken restore` writes: whether it may, which a dry run finds out too, and what becomes of the data that are
 * there. These are replaced only when a copy of them is durable, and a replacement that was interrupted counts as an unfinished copy.
 */
import { accessSync, constants, existsSync } from "node:fs";
import { dirname, resolve, sep } from "node:path";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { ensureDirectory, isLockFile, readManifest } from "../../log/disk/data-directory.ts";
import { demandUnlocked, lockDirectory } from "../../log/disk/directory-lock-node.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { isLogFile } from "../../log/disk/file-names.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { type Manifest, manifestName, unfinishedName } from "../../log/disk/manifest.ts";
import {
  clearUnfinished,
  copyAsItIs,
  copyDirectory,
  isUnfinished,
  markUnfinished,
} from "../../log/reading/copy-directory.ts";
import { crashNoteName } from "../../node/process/crash-note-file.ts";
import { newIncarnation } from "../../node/process/random-name.ts";
import { readParts } from "../../node/places/parts-directory.ts";
import { identityName } from "../../transport/identity-node.ts";
import type { CommandInput } from "../command/command.ts";
import { withTarget } from "../command/target-directory.ts";

export interface TargetReport {
  readonly directory?: string;
  readonly bytes?: number;
  readonly incarnation?: string;
  /** The backup of what the target had, or would have had. */
  readonly replaced?: string;
}

/** A log that is ready to be copied to its place. */
export interface ReadyLog {
  readonly directory: string;
  readonly manifest: Manifest;
  /** The files of its key. */
  readonly also: readonly string[];
  /** The incarnation in its state, if it keeps that. Otherwise its first start gives it a new one. */
  readonly incarnation?: string;
}

/** Errors: MK_DIRECTORY_LOCKED, MK_DIRECTORY_NOT_EMPTY, MK_DIRECTORY_UNUSABLE, and those of a database. */
export async function writeTarget(input: CommandInput, log: ReadyLog): Promise<TargetReport> {
  return withTarget(
    input,
    async ({ directory: to, shown, disk }) => {
      ensureDirectory(disk, to);
      const lock = await lockDirectory(to);
      try {
        const replaced = planFor(input, log.manifest.name, disk, to, shown);
        return withLogErrors(() => {
          if (replaced !== undefined) keepReplaced(to, replaced);
          clearTarget(disk, to);
          return { directory: shown, ...fillTarget(disk, to, log), ...(replaced === undefined ? {} : { replaced }) };
        });
      } finally {
        await lock.release();
      }
    },
    { acceptsLoss: true },
  );
}

/** Leaves an unfinished copy without a log. Throws DiskErrors. */
export function clearTarget(disk: Disk, directory: string): void {
  markUnfinished(disk, directory);
  clearUnfinished(disk, directory, [identityName, crashNoteName]);
}

/** Throws DiskErrors. */
export function fillTarget(
  disk: Disk,
  to: string,
  log: ReadyLog,
): { readonly bytes: number; readonly incarnation: string } {
  const { backup: _, ...manifest } = log.manifest;
  const restoredAs = log.incarnation ?? newIncarnation();
  const made = (): Manifest => ({ ...manifest, born: true, restoredAs });
  const { bytes } = copyDirectory(disk, {
    from: log.directory,
    to,
    salt: manifest.salt,
    also: log.also,
    manifest: made,
  });
  return { bytes, incarnation: restoredAs };
}

/** Changes nothing. Errors: those of `writeTarget`. */
export async function tryTarget(input: CommandInput, { name }: Manifest): Promise<TargetReport> {
  const disk = new NodeDisk();
  const { log } = input.values;
  let replaced: string | undefined;
  if (log === undefined) {
    const directory = resolve(input.arguments["DIR"]!);
    demandWritable(disk, directory);
    if (!existsSync(directory)) return {};
    await demandUnlocked(directory);
    replaced = planFor(input, name, disk, directory, directory);
  } else {
    const { tryClaim } = await import("../../database/try-claim.ts");
    const files = await tryClaim(log, name);
    if (hasNode(files)) replaced = placeOfReplaced(input, name, disk);
  }
  return replaced === undefined ? {} : { replaced };
}

/** Where to keep what the target has; undefined if it has nothing worth keeping. */
function planFor(input: CommandInput, name: string, disk: Disk, target: string, shown: string): string | undefined {
  const files = withLogErrors(() => disk.list(target));
  if (input.values["log"] !== undefined) return hasNode(files) ? placeOfReplaced(input, name, disk) : undefined;
  const found = files.filter((file) => file !== "lost+found" && !isLockFile(file));
  if (found.length === 0 || isUnfinished(disk, target)) return undefined;
  const isOwn = isDirectoryOf(disk, target, name);
  if (isOwn && input.values["keep-old"] !== undefined) return placeOfReplaced(input, name, disk);
  throw notEmpty(shown, found, isOwn ? name : undefined);
}

/** `owner`: the node, if these are its data. */
export function notEmpty(shown: string, found: readonly string[], owner: string | undefined): MaceKenError {
  return new MaceKenError(
    "MK_DIRECTORY_NOT_EMPTY",
    `${shown} is not empty: it contains ${found.slice(0, 3).join(", ")}${found.length > 3 ? ", …" : ""}`,
    owner === undefined
      ? {}
      : { remedy: `To replace these data of ${owner}, add --keep-old PATH: they are saved there first.` },
  );
}

/** By the names of a log's files. A key alone counts, because peers may have been given it. */
export function hasNode(files: readonly string[]): boolean {
  const isInterrupted = files.includes(unfinishedName) && !files.includes(manifestName);
  return !isInterrupted && files.some((file) => isLogFile(file) || file === manifestName || file === identityName);
}

export function isDirectoryOf(disk: Disk, directory: string, name: string): boolean {
  try {
    const manifest = readManifest(disk, directory);
    return manifest?.name === name && manifest.backup === undefined;
  } catch (error) {
    if (error instanceof MaceKenError) return false;
    throw error;
  }
}

export function placeOfReplaced({ values, arguments: given }: CommandInput, name: string, disk: Disk): string {
  const place = resolve(values["keep-old"] ?? `${name}-old-${new Date().toISOString().replace(/[-:.]/g, "")}`);
  const remedy = "Give --keep-old a directory that does not exist yet, outside of DIR, where this user may write.";
  if (values["log"] === undefined && place.startsWith(resolve(given["DIR"]!) + sep))
    throw new MaceKenError("MK_USAGE", `${place} is within the directory that is replaced`, { remedy });
  if (existsSync(place) && !withLogErrors(() => isInterrupted(disk, place)))
    throw new MaceKenError("MK_DIRECTORY_NOT_EMPTY", `${place} already exists`, { remedy });
  demandWritable(disk, place, remedy);
  return place;
}

function isInterrupted(disk: Disk, place: string): boolean {
  return disk.kind(place) === "directory" && isUnfinished(disk, place) && readParts(place) === undefined;
}

/** The directory, or the nearest one above it in which it would be created. */
export function demandWritable(disk: Disk, path: string, remedy?: string): void {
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

export function keepReplaced(from: string, to: string): void {
  const disk = new NodeDisk();
  copyAsItIs(disk, { from, to, also: [identityName], wallMs: Date.now() });
  disk.syncDirectoryNow(dirname(to));
}
