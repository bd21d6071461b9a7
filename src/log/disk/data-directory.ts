/**
 * The data directory of one node and its manifest: creates the directory if it is missing, accepts an empty one, and
 * refuses one that belongs to somebody else. Does not lock it (directory-lock-node.ts) and does not open the log.
 *
 * A directory that may hold durable turns never gets a new identity: log files without a manifest count as damage, and
 * so does an empty log once the manifest says `born`.
 */
import { MaceKenError } from "../../base/error.ts";
import { closeFile, DiskError, pathIn, type Disk, readWholeFile, writeWholeFile } from "./disk.ts";
import { isLogFile } from "./file-names.ts";
import { damaged, remedyFor, withLogErrors } from "./log-error.ts";
import {
  decodeManifest,
  encodeManifest,
  manifestFormat,
  oldestManifestFormat,
  manifestName,
  unfinishedName,
  type Manifest,
} from "./manifest.ts";

/** The name of a manifest or a marker while it is written. */
export const temporaryName = `${manifestName}.tmp`;
const probeName = "maceken.probe";
/** This file holds the owner's process id, for people to read. */
export const ownerName = "maceken.owner";
/** The file in which a node writes the address of its control socket (node/operators/control-socket.ts). */
export const controlFileName = "maceken.control";
/** See parent-file-node.ts. */
export const parentFileName = "maceken.parent";
/** A directory with this file is not a data directory: it holds one for each part of a node (node/discovery/parts-directory.ts). */
export const partsName = "maceken.parts";
/** In the working copy of a log in a database: says during which run of the machine its files were written. */
export const bootName = "maceken.boot";
/**
 * Files that a directory may contain and still count as empty: those that we create first, and those that file systems
 * put at their root.
 */
const allowedWhenEmpty = [temporaryName, probeName, ownerName, parentFileName, bootName, ".gitignore", "lost+found"];
/** Sockets of processes that use the directory, or used it when they were killed (shared-lock-node.ts). */
export const lockFilePattern = /^maceken\.lock-(\d+)-(\d+)-[a-z0-9]+(\.new)?$/;

export function isLockFile(name: string): boolean {
  return lockFilePattern.test(name);
}

/** The process that uses a data directory. */
export interface LockOwner {
  /** The process id; null if it is unknown or has no meaning here. */
  readonly pid: number | null;
  /** Set for processes whose ids belong to another container or to the host. */
  readonly where?: "in another container" | "outside of this container";
}

export interface DataDirectoryOptions {
  readonly path: string;
  readonly name: string;
  /** Returns 32 random bits; called when the manifest is created. */
  readonly salt: () => number;
  /** Data of the room `node/` to store when the manifest is created. */
  readonly meta?: Uint8Array;
  /** Names of other rooms' files that a directory may contain and still count as empty. */
  readonly alsoOurs?: readonly string[];
}

/** Creates the directory if it is missing, so that it can be locked. Errors: MK_DIRECTORY_UNUSABLE. */
export function ensureDirectory(disk: Disk, path: string): void {
  withDirectoryErrors(path, () => {
    const kind = disk.kind(path);
    if (kind === null) disk.makeDirectory(path);
    else if (kind !== "directory") throw new MaceKenError("MK_DIRECTORY_UNUSABLE", `${path} is not a directory`);
  });
}

/** The manifest of a directory, or null if it has none. Changes nothing, so it is safe for inspection. */
export function readManifest(disk: Disk, path: string): Manifest | null {
  return withDirectoryErrors(path, () => {
    const manifestPath = pathIn(path, manifestName);
    if (disk.kind(manifestPath) === null) return null;
    const { format, manifest } = decodeManifest(disk, readWholeFile(disk, manifestPath));
    if (manifest !== null) return manifest;
    const isNewer = format > manifestFormat;
    const expected = isNewer ? manifestFormat : oldestManifestFormat;
    const known = isNewer ? `newer than ${expected}, the latest` : `older than ${expected}, the earliest`;
    const what = `${path} has format ${format}, which is ${known} that this version reads`;
    throw new MaceKenError("MK_DIRECTORY_FORMAT", what, { details: { format, expected } });
  });
}

/** Replaces the manifest as a whole, in the newest format; durable on return. Throws DiskErrors. */
export function writeManifest(disk: Disk, path: string, manifest: Manifest): void {
  replaceFile(disk, path, manifestName, encodeManifest(disk, { ...manifest, format: manifestFormat }));
}

/** Replaces a file of the directory atomically; durable on return. Throws DiskErrors. */
export function replaceFile(disk: Disk, path: string, name: string, bytes: Uint8Array, through = temporaryName): void {
  const temporary = pathIn(path, through);
  if (disk.kind(temporary) !== null) disk.unlink(temporary);
  writeWholeFile(disk, temporary, [bytes]);
  disk.rename(temporary, pathIn(path, name));
  disk.syncDirectoryNow(path);
}

/**
 * Opens the directory for a node of this name, writing the manifest first if there is none. Call it when the directory is locked.
 */
export function openDataDirectory(disk: Disk, options: DataDirectoryOptions): DataDirectory {
  const { path, name } = options;
  ensureDirectory(disk, path);
  const manifest = readManifest(disk, path);
  if (manifest === null) {
    refuseForeignFiles(disk, options);
    return withDirectoryErrors(path, () => {
      const { salt, meta = new Uint8Array(0) } = options;
      const fresh: Manifest = { format: manifestFormat, name, salt: salt() >>> 0, born: false, meta };
      writeManifest(disk, path, fresh);
      return new DataDirectory(disk, path, fresh, true);
    });
  }
  if (manifest.backup !== undefined) throw backupError(path, manifest);
  if (manifest.name !== name) {
    throw new MaceKenError(
      "MK_DIRECTORY_OTHER_NODE",
      `${path} belongs to the node "${manifest.name}", not to "${name}"`,
      {
        details: { owner: manifest.name, name },
      },
    );
  }
  withDirectoryErrors(path, () => {
    probe(disk, path);
    // Left by a restore that was interrupted after its last file was complete.
    if (disk.kind(pathIn(path, unfinishedName)) !== null) disk.unlink(pathIn(path, unfinishedName));
  });
  return new DataDirectory(disk, path, manifest, false);
}

/** The error for a backup that is used as a data directory. */
export function backupError(path: string, { name, backup }: Manifest): MaceKenError {
  return new MaceKenError(
    "MK_DIRECTORY_BACKUP",
    `${path} is a backup of the node "${name}", made at its turn ${backup!.turn}`,
  );
}

export class DataDirectory {
  readonly path: string;
  /** True if the manifest did not exist before. */
  readonly created: boolean;
  readonly #disk: Disk;
  manifest: Manifest;

  constructor(disk: Disk, path: string, manifest: Manifest, created: boolean) {
    this.#disk = disk;
    this.path = path;
    this.manifest = manifest;
    this.created = created;
  }

  /**
   * Call this at each start once the first record is durable: from then on an empty log counts as damage, and a restore
   * is complete. Blocks for two syncs, but only at the first start of a new, restored or older directory.
   */
  markBorn(): void {
    const { restoredAs, ...rest } = this.manifest;
    if (!rest.born || restoredAs !== undefined || rest.format < manifestFormat)
      this.#replace({ ...rest, format: manifestFormat, born: true });
  }

  /** Replaces the data that the room `node/` stores in the manifest; durable on return. */
  setMeta(meta: Uint8Array): void {
    this.#replace({ ...this.manifest, meta: meta.slice() });
  }

  #replace(manifest: Manifest): void {
    withLogErrors(() => writeManifest(this.#disk, this.path, manifest));
    this.manifest = manifest;
  }
}

/**
 * Refuses a directory with foreign files. Call it only for a directory without a manifest. Errors:
 * MK_DIRECTORY_FOREIGN, MK_LOG_DAMAGED, MK_COPY_UNFINISHED.
 */
export function refuseForeignFiles(
  disk: Disk,
  { path, alsoOurs = [] }: Pick<DataDirectoryOptions, "path" | "alsoOurs">,
): void {
  const names = withDirectoryErrors(path, () => disk.list(path));
  if (names.includes(unfinishedName)) throw unfinishedCopyError(path);
  const log = names.find(isLogFile);
  if (log !== undefined) throw damaged(manifestName, 0, `it is missing, but ${log} is there`);
  const foreign = names.filter(
    (name) => !allowedWhenEmpty.includes(name) && !isLockFile(name) && !alsoOurs.includes(name),
  );
  if (foreign.length === 0) return;
  const some = foreign.slice(0, 3).join(", ") + (foreign.length > 3 ? ", …" : "");
  throw new MaceKenError(
    "MK_DIRECTORY_FOREIGN",
    `${path} is not empty and was not created by MaceKen: it contains ${some}`,
    {
      details: { names: foreign.slice(0, 20) },
    },
  );
}

/** Whether a directory with these files has neither the data of a node nor an unfinished copy. */
export function isUnused(names: readonly string[]): boolean {
  return !names.some((name) => name === manifestName || name === unfinishedName || isLogFile(name));
}

export function unfinishedCopyError(path: string): MaceKenError {
  return new MaceKenError(
    "MK_COPY_UNFINISHED",
    `${path} contains an incomplete copy: a backup or a restore was interrupted`,
  );
}

/** Finds out now whether the directory can be written, rather than in the middle of the first turn. */
function probe(disk: Disk, path: string): void {
  const probePath = pathIn(path, probeName);
  if (disk.kind(probePath) !== null) disk.unlink(probePath);
  closeFile(disk, disk.create(probePath));
  disk.unlink(probePath);
}

/** Reports a DiskError of the action as MK_DIRECTORY_UNUSABLE. */
function withDirectoryErrors<T>(path: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    const details = { code: error.code, operation: error.operation, path: error.path };
    const what = `${path} cannot be used as a data directory: ${error.message}`;
    throw new MaceKenError("MK_DIRECTORY_UNUSABLE", what, { details, cause: error, ...remedyFor(error.code) });
  }
}
