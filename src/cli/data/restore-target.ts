/**
 * The directory or database to which `maceken restore` writes a node of one or more parts. Old data are replaced only when a
 * copy of all their parts is durable. From the first change until the last part is complete, the target counts
 * as an unfinished copy, on which no node starts.
 *
 * When one log replaces one log, taking its lock is the only check that is needed. When there are several, all are checked
 * before the first is locked.
 *
 * An *incarnation* is the ID by which peers know a node's data. A restored node gets a new one, unless it only *moves*,
 * to another place or into more parts, without losing a turn (move.ts).
 */
import { existsSync, mkdirSync, accessSync, constants } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve, sep } from "node:path";
import { MaceKenError, unlessThrown, messageOf } from "../../base/error.ts";
import { nameOfPart } from "../../base/part.ts";
import { ensureDirectory, partsName, readManifest } from "../../log/disk/data-directory.ts";
import { requireUnlocked } from "../../log/disk/directory-lock-node.ts";
import { type Disk, DiskError, pathIn, sizeOfFile } from "../../log/disk/disk.ts";
import { NodeDisk, removeTree } from "../../log/disk/disk-node.ts";
import { isLogFile, listLogFiles, sortedName } from "../../log/disk/file-names.ts";
import { logFailure, withLogErrors } from "../../log/disk/log-error.ts";
import { type Manifest, manifestName, unfinishedName } from "../../log/disk/manifest.ts";
import { makeTemporaryDirectory } from "../../log/disk/temporary-directory-node.ts";
import {
  clearUnfinished,
  copyDirectory,
  copyInSteps,
  isUnfinished,
  markFinished,
  markUnfinished,
  copyAsItIs,
} from "../../log/reading/copy-directory.ts";
import { partDirectory, readParts } from "../../node/discovery/parts-directory.ts";
import { crashNoteName } from "../../node/process/crash-note-file.ts";
import { newIncarnation } from "../../node/process/random-name.ts";
import { identityName } from "../../transport/identity-node.ts";
import type { CommandInput } from "../command/command.ts";
import { ByteProgress } from "../command/progress-line.ts";
import { type LogTarget, type TargetDirectory, withTarget, withTargets } from "../command/target-directory.ts";
import { type MovePlan, markReplaced, movedAlready } from "./move.ts";
import { finishParts, isOfParts, lockAll, logDirectories, contentsOf } from "./parts-files.ts";
import { ignoreInGit } from "../../system/files.ts";

/** Errors of both methods: MK_DIRECTORY_LOCKED, MK_DIRECTORY_NOT_EMPTY, MK_DIRECTORY_UNUSABLE, MK_USAGE, and those of a database. */
export abstract class RestoreTarget {
  protected readonly input: CommandInput;
  protected readonly name: string;
  protected readonly count: number;
  #checked: Promise<string | undefined> | undefined;

  /** The target that DIR and --log name, for a node that gets `count` parts. */
  static of(input: CommandInput, name: string, count: number): RestoreTarget {
    return new (input.values["log"] === undefined ? DirectoryTarget : DatabaseTarget)(input, name, count);
  }

  constructor(input: CommandInput, name: string, count: number) {
    this.input = input;
    this.name = name;
    this.count = count;
  }

  /**
   * Throws if `write` would be refused, and changes nothing. Returns the path at which the old data would be kept, or undefined
   * if there are none. Later calls return the first result.
   */
  check(): Promise<string | undefined> {
    this.#checked ??= this.checkNow();
    return this.#checked;
  }

  protected abstract checkNow(): Promise<string | undefined>;
  /** `logs` has one log for each part. `move` is given if the node keeps its incarnation. */
  abstract write(logs: readonly ReadyLog[], move: MovePlan | undefined): Promise<WrittenNode>;
}

/** A log that is ready to be copied to the target. */
export interface ReadyLog {
  readonly directory: string;
  readonly manifest: Manifest;
  /** The names of further files to copy, such as those with the node's key. */
  readonly also: readonly string[];
  /** The sorted files that the state lists. Default: all in the directory. */
  readonly sorted?: readonly { readonly number: number }[];
  /** The incarnation in the log's state, if the node keeps it. Otherwise the first start applies a new one. */
  readonly incarnation?: string;
  /** Adds files to the copy, before it becomes a node's directory. Throws DiskErrors. */
  amend?(disk: Disk, copy: string, lastGroup: number): void;
}

export interface WrittenNode {
  /** The target, as it is shown to the operator. */
  readonly directory: string;
  readonly parts: readonly WrittenLog[];
  /** The path at which the old data were kept; undefined if there were none. */
  readonly replaced: string | undefined;
}

export interface WrittenLog {
  readonly bytes: number;
  readonly incarnation: string;
}

/** The directory is beside the target, where there is room for the state. Only its owner may read it, because it gets the node's key. */
export function temporaryDirectory(input: CommandInput): Disposable & { readonly path: string } {
  const isBeside = input.values["log"] === undefined && input.flags["dry-run"] !== true;
  const parent = isBeside ? dirname(resolve(input.arguments["DIR"]!)) : tmpdir();
  mkdirSync(parent, { recursive: true });
  return temporaryDirectoryIn(parent);
}

export function temporaryDirectoryIn(parent: string): Disposable & { readonly path: string } {
  const path = makeTemporaryDirectory(parent, "restore");
  return { path, [Symbol.dispose]: () => withLogErrors(() => removeTree(path)) };
}

class DirectoryTarget extends RestoreTarget {
  readonly #disk = new NodeDisk();
  readonly #directory = resolve(this.input.arguments["DIR"]!);

  protected async checkNow(): Promise<string | undefined> {
    assertWritable(this.#disk, this.#directory);
    for (const each of this.#lockableDirectories()) await requireUnlocked(each);
    return this.#pathOfReplaced();
  }

  async write(logs: readonly ReadyLog[], move: MovePlan | undefined): Promise<WrittenNode> {
    const disk = this.#disk;
    const directory = this.#directory;
    // An interrupted restore may have left the folders of parts without the file that counts them.
    const hasParts = existsSync(partDirectory(directory, 0)) || readParts(directory) !== undefined;
    const involvesParts = hasParts || this.count > 1;
    if (involvesParts) await this.check();
    ensureDirectory(disk, directory);
    const folders = this.#lockableDirectories().slice(1);
    await using _ = await lockAll([directory]);
    await using locksOfParts = await lockAll(folders);
    const replaced = this.#pathOfReplaced();
    const old = logDirectories(directory);
    await move?.confirm({ disk, directory, store: async () => {} }, replaced === undefined ? [] : old);
    if (replaced !== undefined) keepReplaced(this.name, old, replaced);
    ignoreInGit(directory);
    withLogErrors(() => {
      markReplaced(disk, directory, move);
      removeTree(join(directory, partsName));
      disk.syncDirectoryNow(directory);
      clearLog(disk, directory);
    });
    // A lock is named after an inode. Where it cannot keep its directory open, the next new directory may get that inode.
    await locksOfParts.disposeAsync();
    if (involvesParts)
      for (const entry of contentsOf(directory).filter(isOfParts))
        withLogErrors(() => removeTree(join(directory, entry)));
    const parts: WrittenLog[] = [];
    for (const [index, to] of logDirectories(directory, this.count).entries())
      parts.push(await writeLog({ disk, directory: to, store: async () => {} }, logs[index]!));
    if (this.count > 1) finishParts(disk, directory, this.name, this.count);
    return { directory, parts, replaced };
  }

  /** The directory itself comes first, and then the folders of its parts. */
  #lockableDirectories(): string[] {
    const folders = contentsOf(this.#directory).filter((entry) => /^part-\d+$/.test(entry));
    return ["", ...folders].map((entry) => join(this.#directory, entry)).filter(existsSync);
  }

  /** Returns undefined if the directory has nothing worth keeping, and refuses contents that may not be replaced. */
  #pathOfReplaced(): string | undefined {
    const disk = this.#disk;
    const directory = this.#directory;
    const found = contentsOf(directory);
    const parts = readParts(directory);
    if (found.length === 0 || (parts === undefined && isUnfinished(disk, directory))) return undefined;
    const first = parts === undefined ? directory : partDirectory(directory, 0);
    const manifest = unlessThrown(MaceKenError, () => readManifest(disk, first));
    const isOwn = (parts ?? manifest)?.name === this.name && manifest?.backup === undefined;
    if (isOwn && this.input.values["keep-old"] !== undefined) return pathOfReplaced(this.input, this.name, disk);
    const remedy =
      this.input.values["retire"] === undefined
        ? `To replace these data of ${this.name}, add --keep-old PATH: they are saved there first.`
        : movedAlready;
    throw new MaceKenError(
      "MK_DIRECTORY_NOT_EMPTY",
      `${directory} is not empty: it contains ${found.slice(0, 3).join(", ")}${found.length > 3 ? ", …" : ""}`,
      isOwn ? { remedy } : {},
    );
  }
}

/** The log of part 0 is claimed throughout. It is cleared first and written last, so it shows whether the restore is complete. */
class DatabaseTarget extends RestoreTarget {
  readonly #log = this.input.values["log"]!;

  protected async checkNow(): Promise<string | undefined> {
    const { tryClaim } = await import("../../database/try-claim.ts");
    const oldCount = await this.#oldCount();
    const names = this.#logNames(Math.max(oldCount, this.count));
    const files: string[][] = [];
    for (const each of names) files.push(await tryClaim(this.#log, each));
    const taken = names.find((_, index) => index >= oldCount && hasData(files[index]!));
    const message = `the database has a node ${taken}, and a part of ${this.name} needs this name`;
    if (taken !== undefined) throw new MaceKenError("MK_USAGE", message, { remedy: "Restore into another database." });
    return this.#pathOfReplaced(files);
  }

  async write(logs: readonly ReadyLog[], move: MovePlan | undefined): Promise<WrittenNode> {
    const oldCount = await this.#oldCount();
    const involvesParts = oldCount > 1 || this.count > 1;
    if (involvesParts) await this.check();
    // A node that grows in place keeps its incarnation, so its old logs must not have lost commits.
    const options = { acceptsLoss: move?.isInPlace !== true };
    const replace = async (first: TargetDirectory): Promise<WrittenNode> => {
      ensureDirectory(first.disk, first.directory);
      await using _ = await lockAll([first.directory]);
      const clear = (others: readonly TargetDirectory[]) => this.#clearOld([first, ...others], move, involvesParts);
      const replaced = await withTargets(this.#log, this.#logNames(oldCount).slice(1), clear, options);
      const parts = involvesParts ? await this.#writeOtherParts(oldCount, logs) : [];
      parts[0] = await writeLog(first, logs[0]!);
      return { directory: first.shown, parts, replaced };
    };
    return withTarget(this.name, this.#log, replace, options);
  }

  /**
   * Keeps a copy of the old logs and clears them. Returns the path of the copy. `storesEach` makes each cleared log durable
   * before the next is touched. A lone log needs no such order, and stays as it was if its replacement fails.
   */
  async #clearOld(
    targets: readonly TargetDirectory[],
    move: MovePlan | undefined,
    storesEach: boolean,
  ): Promise<string | undefined> {
    const first = targets[0]!;
    const old = targets.map(({ directory }) => directory);
    const replaced = this.#pathOfReplaced(
      targets.map(({ disk, directory }) => withLogErrors(() => disk.list(directory))),
    );
    await move?.confirm(first, replaced === undefined ? [] : old);
    if (replaced !== undefined) keepReplaced(this.name, old, replaced);
    withLogErrors(() => markReplaced(first.disk, first.directory, move));
    for (const [index, { disk, directory, store }] of targets.entries()) {
      withLogErrors(() => {
        clearLog(disk, directory);
        // The node no longer has this part, so its log is left empty.
        if (index >= this.count) markFinished(disk, directory);
      });
      if (storesEach) await store();
    }
    return replaced;
  }

  /** Stores the new number of parts, and writes all logs but that of part 0. Returns them by the index of their part. */
  async #writeOtherParts(oldCount: number, logs: readonly ReadyLog[]): Promise<WrittenLog[]> {
    const { replacePartsInDatabase } = await import("../../node/discovery/parts-table.ts");
    for (let index = oldCount; index < this.count; index++)
      await this.#withPart(index, async ({ disk, directory }) => withLogErrors(() => clearLog(disk, directory)));
    await replacePartsInDatabase(this.#log, this.name, this.count);
    const parts: WrittenLog[] = [];
    for (let index = this.count - 1; index > 0; index--)
      parts[index] = await this.#withPart(index, (target) => writeLog(target, logs[index]!));
    return parts;
  }

  #withPart<T>(index: number, action: (target: TargetDirectory) => Promise<T>): Promise<T> {
    const run = async (target: TargetDirectory): Promise<T> => {
      ensureDirectory(target.disk, target.directory);
      return action(target);
    };
    return withTarget(nameOfPart(this.name, index), this.#log, run, { acceptsLoss: true });
  }

  #logNames(count: number): string[] {
    return Array.from({ length: count }, (_, index) => nameOfPart(this.name, index));
  }

  async #oldCount(): Promise<number> {
    const { partsInDatabase } = await import("../../node/discovery/parts-table.ts");
    return (await partsInDatabase(this.#log, this.name)) ?? 1;
  }

  /** `files` has the file names in each part's log. Returns undefined if they have nothing worth keeping. */
  #pathOfReplaced(files: readonly (readonly string[])[]): string | undefined {
    if (isInterrupted(files[0]!) || !files.some(hasData)) return undefined;
    return pathOfReplaced(this.input, this.name, new NodeDisk());
  }
}

function isInterrupted(files: readonly string[]): boolean {
  return files.includes(unfinishedName) && !files.includes(manifestName);
}

/** Judges a log by the names of its files. A key alone counts as data, because peers may have been given it. */
function hasData(files: readonly string[]): boolean {
  return (
    !isInterrupted(files) && files.some((file) => isLogFile(file) || file === manifestName || file === identityName)
  );
}

/** Leaves an unfinished copy without a log. Throws DiskErrors. */
function clearLog(disk: Disk, directory: string): void {
  markUnfinished(disk, directory);
  clearUnfinished(disk, directory, [identityName, crashNoteName]);
}

/** Copies a log into a directory that is missing or has been cleared, and gives it the manifest of a restored node. */
async function writeLog(target: LogTarget, log: ReadyLog): Promise<WrittenLog> {
  const { disk, directory: to } = target;
  const { directory: from, manifest, also, incarnation } = log;
  const sortedBytes = await writeSortedFiles(target, log);
  const { backup: _, ...kept } = manifest;
  const restoredAs = incarnation ?? newIncarnation();
  const restored = (): Manifest => ({ ...kept, born: true, restoredAs });
  const amend = ({ lastGroup }: { readonly lastGroup: number }): void => log.amend?.(disk, to, lastGroup);
  const { bytes } = withLogErrors(() =>
    copyDirectory(disk, { from, to, salt: kept.salt, also, amend, manifest: restored }),
  );
  return { bytes: bytes + sortedBytes, incarnation: restoredAs };
}

/** Changes for a database wait in memory until they are stored. */
const maxUnstoredBytes = 8 * 1024 * 1024;

/** Copies the sorted files, which hold the keys that are not in memory, and returns their total size. */
async function writeSortedFiles({ disk, directory: to, store }: LogTarget, log: ReadyLog): Promise<number> {
  const from = log.directory;
  const files = log.sorted ?? withLogErrors(() => listLogFiles(disk, from).sorted);
  const names = files.map(({ number }) => sortedName(number));
  const totalBytes = withLogErrors(() => names.reduce((sum, name) => sum + sizeOfFile(disk, pathIn(from, name)), 0));
  using progress = new ByteProgress("written", totalBytes);
  let unstoredBytes = 0;
  try {
    markUnfinished(disk, to);
    for (const name of names)
      for (const bytes of copyInSteps(disk, pathIn(from, name), pathIn(to, name))) {
        progress.add(bytes);
        unstoredBytes += bytes;
        if (unstoredBytes < maxUnstoredBytes) continue;
        await store();
        unstoredBytes = 0;
      }
    return totalBytes;
  } catch (error) {
    throw error instanceof DiskError ? logFailure(error) : error;
  }
}

/** Returns the path of --keep-old, or its default. Errors: MK_USAGE, MK_DIRECTORY_NOT_EMPTY, MK_DIRECTORY_UNUSABLE. */
function pathOfReplaced({ values, arguments: given }: CommandInput, name: string, disk: Disk): string {
  const path = resolve(values["keep-old"] ?? `${name}-old-${new Date().toISOString().replace(/[-:.]/g, "")}`);
  const remedy = "Give --keep-old a directory that does not exist yet, outside of DIR, where this user may write.";
  if (values["log"] === undefined && path.startsWith(resolve(given["DIR"]!) + sep))
    throw new MaceKenError("MK_USAGE", `${path} is within the directory that is replaced`, { remedy });
  if (existsSync(path) && !withLogErrors(() => isUnfinishedBackup(disk, path)))
    throw new MaceKenError("MK_DIRECTORY_NOT_EMPTY", `${path} already exists`, { remedy });
  assertWritable(disk, path, remedy);
  return path;
}

function isUnfinishedBackup(disk: Disk, path: string): boolean {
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
