/**
 * The folder that an export fills. The files are written into a folder `UNFINISHED-…` within it, get their names only when all are on
 * disk, and that folder goes last. So an export that was interrupted in any way does not look complete.
 */
import { join, dirname, resolve } from "node:path";
import { attempt, MaceKenError } from "../../base/error.ts";
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
} from "node:fs";
import { readManifest } from "../../log/disk/data-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { readParts } from "../../node/discovery/parts-directory.ts";
import { syncDirectory } from "../../system/files.ts";

const unfinishedPrefix = "UNFINISHED-";
const unfinishedName = new RegExp(`^${unfinishedPrefix}[A-Za-z0-9]{6}$`);
const partialEnding = ".partial";

/**
 * The folder that an export fills. The files are written into a folder `UNFINISHED-…` within it, get their names only when all are on
 * disk, and that folder goes last. So an export that was interrupted in any way does not look complete.
 */
export class ExportFolder {
  readonly path: string;
  /** The folder of the unfinished files. Temporary files belong there too. */
  readonly unfinished: string;
  readonly #isNew: boolean;
  readonly #files: string[] = [];

  /** Removes what an interrupted export has left. Errors: MK_USAGE, MK_DIRECTORY_NOT_EMPTY, and those of the file system. */
  constructor(given: string) {
    this.path = resolve(given);
    requireOutsideOfData(this.path, given);
    this.#isNew = mkdirSync(this.path, { recursive: true, mode: 0o700 }) !== undefined;
    const entries = readdirSync(this.path).filter((name) => name !== "lost+found");
    const other = entries.find((name) => !unfinishedName.test(name));
    if (other !== undefined) throw new MaceKenError("MK_DIRECTORY_NOT_EMPTY", `${given} is not empty: it has ${other}`);
    for (const name of entries) rmSync(join(this.path, name), { recursive: true });
    this.unfinished = mkdtempSync(join(this.path, unfinishedPrefix));
  }

  /** Returns the path at which to write the file of this name. */
  add(name: string): string {
    this.#files.push(name);
    return this.#partialPath(name);
  }

  #partialPath(name: string): string {
    return join(this.unfinished, name + partialEnding);
  }

  finish(): void {
    for (const name of this.#files) syncFile(this.#partialPath(name));
    for (const name of this.#files) renameSync(this.#partialPath(name), join(this.path, name));
    syncDirectory(this.path);
    rmSync(this.unfinished, { recursive: true });
    syncDirectory(this.path);
  }

  /** Removes what this export has made. It never throws: what it cannot remove still says that it is unfinished. */
  abandon(): void {
    try {
      // Without this folder, another export has taken over, and the files are its own.
      if (!existsSync(this.unfinished)) return;
      for (const name of this.#files) rmSync(join(this.path, name), { force: true });
      rmSync(this.unfinished, { recursive: true });
      if (this.#isNew) rmdirSync(this.path);
    } catch {
      // The error that has ended the export is the one to report.
    }
  }
}

function syncFile(path: string): void {
  const file = openSync(path, "r+");
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** An export changes no data directory, neither the one that it reads nor another. */
function requireOutsideOfData(path: string, given: string): void {
  let existing = path;
  while (!existsSync(existing) && existing !== dirname(existing)) existing = dirname(existing);
  for (let at = realpathSync(existing); at !== dirname(at); at = dirname(at))
    if (isDataDirectory(at))
      throw new MaceKenError("MK_USAGE", `${given} lies in the data directory ${at}`, {
        remedy: "Name a folder outside of it.",
      });
}

function isDataDirectory(path: string): boolean {
  // The folder may be unreadable, or another program's file may have the name of a manifest.
  return Boolean(attempt(() => readParts(path) ?? readManifest(new NodeDisk(), path)));
}
