/**
 * Reads a data directory without running it: the state after the last turn on disk. Changes nothing, and does not even
 * tidy up as a recovery would. Refuses the same damage as a start. Stand-ins represent objects of classes that are not
 * loaded.
 */
import { resolve } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import type { NodePart } from "../../base/part.ts";
import type { SortedReader } from "../../base/sorted-files.ts";
import { delay } from "../../base/timers-node.ts";
import { Reader } from "../../codec/reader.ts";
import { Kernel } from "../../kernel/kernel.ts";
import { noPeers } from "../../kernel/contract/kernel-options.ts";
import { KernelLoader, readSnapshotBeginning, turnsIn } from "../../kernel/kernel-loader.ts";
import { isUnfinished } from "../../log/reading/copy-directory.ts";
import { readManifest, unfinishedCopyError } from "../../log/disk/data-directory.ts";
import { lockOwner } from "../../log/disk/directory-lock-node.ts";
import { DiskError, type Disk } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { asLostRace, logFailure, withLogErrors } from "../../log/disk/log-error.ts";
import { followFrom } from "../../log/reading/history-start.ts";
import type { Manifest } from "../../log/disk/manifest.ts";
import { PinningDisk } from "../../log/disk/pinning-disk-node.ts";
import type { LogFollower } from "../../log/reading/log-follower.ts";
import { verifyLog } from "../../log/reading/verify.ts";
import { AppDefinition } from "../../service/app.ts";
// The state may contain refs. Here, no program is loaded that would import the module that creates them.
import "../../service/ref.ts";
import { isLongLog, LongLog } from "./long-log.ts";
import { StoredReader } from "./stored-reader.ts";

export interface DirectoryState {
  readonly kernel: Kernel;
  /** Node time of the last turn, ms. */
  readonly nowMs: number;
  /** The clock in the last record, for a `StoppedKernel`. */
  readonly recorded: KernelLoader["recorded"];
  /** Classes that the data mention but that no loaded module contains. */
  readonly unknownClasses: readonly string[];
  /** The kernel's reader of sorted files. A process that goes on must close it, or replaced files keep their space. */
  readonly sorted: StoredReader;
}

/** Errors: MK_FILE_NOT_FOUND, MK_DIRECTORY_FOREIGN, MK_DIRECTORY_FORMAT, MK_DIRECTORY_UNUSABLE, MK_COPY_UNFINISHED. */
export function requireDirectory(
  disk: Disk,
  path: string,
): { readonly directory: string; readonly manifest: Manifest } {
  const directory = resolve(path);
  const kind = withLogErrors(() => disk.kind(directory));
  if (kind === null) throw new MaceKenError("MK_FILE_NOT_FOUND", `there is no directory ${path}`);
  if (kind !== "directory") throw new MaceKenError("MK_FILE_NOT_FOUND", `${path} is not a directory`);
  const manifest = readManifest(disk, directory);
  if (manifest === null && isUnfinished(disk, directory)) throw unfinishedCopyError(path);
  if (manifest === null)
    throw new MaceKenError("MK_DIRECTORY_FOREIGN", `${path} is not a data directory of MaceKen`, {
      remedy: "Name the directory of one node: the --data of `maceken run`, or data/NAME for `maceken dev`.",
    });
  return { directory, manifest };
}

const tries = 5;
const betweenTriesMs = 200;

/**
 * Retries `read` on the directory of a running node, whose files may vanish or change while they are read. Each try
 * starts from the newest snapshot. If no process uses the directory, the error is real and is thrown at once.
 */
export async function whileRunning<T>(
  path: string,
  read: () => T | Promise<T>,
  isRunning = async (): Promise<boolean> => (await lockOwner(resolve(path))) !== undefined,
): Promise<T> {
  let firstNames: string | undefined;
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      const failure = error instanceof DiskError ? logFailure(error) : error;
      if (!isTransient(error) || !(await isRunning())) throw failure;
      const names = withLogErrors(() => new NodeDisk().list(path)).join();
      firstNames ??= names;
      if (attempt === tries) throw names === firstNames ? failure : asLostRace(failure);
    }
    await delay(betweenTriesMs);
  }
}

/** Whether a running node may have caused this error of a reader by changing its files. */
export function isTransient(error: unknown): boolean {
  if (error instanceof DiskError) return error.code === "ENOENT";
  return error instanceof MaceKenError && (error.code === "MK_LOG_DAMAGED" || error.code === "MK_LOG_READ_FAILED");
}

/**
 * The state after turn `upTo`, or after the last one. Load the app first if its classes matter. The sorted files stay open ("pinned")
 * on `disk`, so they can be read although a running node replaces them. Errors: those of
 * `requireDirectory`, MK_LOG_DAMAGED, MK_LOG_READ_FAILED, and MK_USAGE for a turn that is not in the log.
 */
export function readDirectory(path: string, upTo = Infinity, disk = new PinningDisk()): DirectoryState {
  const { directory, manifest } = requireDirectory(disk, path);
  requireIntactLog(disk, directory, manifest, path);
  const sorted = new StoredReader(disk, directory);
  const kernel = kernelWithoutApp(manifest, undefined, undefined, sorted);
  const loader = new KernelLoader(kernel);
  const log = loadInto(loader, disk, directory, manifest, upTo);
  // A running node may replace a sorted file at any moment, so the files are pinned right before and after the last records are read.
  if (upTo === Infinity && manifest.backup === undefined) {
    disk.pin(directory);
    for (const { bytes } of log.entries()) loader.records(bytes);
  }
  if (upTo !== Infinity && kernel.view.executed !== upTo)
    throw new MaceKenError("MK_USAGE", `the log does not show the state after turn ${upTo}`, {
      remedy: `It begins ${kernel.view.executed > upTo ? "after" : "before"} turn ${kernel.view.executed}: --history-quota says how much is kept of older turns.`,
    });
  disk.pin(directory);
  const unknownClasses = loader.finishForInspection();
  if (upTo !== Infinity) sorted.showsPast(upTo, kernel.view.state.sorted?.files ?? []);
  return { kernel, nowMs: loader.nowMs, recorded: loader.recorded, unknownClasses, sorted };
}

/** The last turn that had run at this node time. Errors: those of `readDirectory`, and MK_USAGE if the log begins later. */
export function turnAt(path: string, ms: number, disk: Disk): number {
  const { directory, manifest } = requireDirectory(disk, path);
  let log = followFrom(disk, directory, manifest.salt, Infinity);
  let { turn, now } = beginningOf(log);
  while (now > ms) {
    log = followFrom(disk, directory, manifest.salt, turn - 1);
    if (log.snapshotTurn >= turn) throw beginsLater(ms, now);
    ({ turn, now } = beginningOf(log));
  }
  for (const { bytes } of log.entries())
    for (const next of turnsIn(bytes)) {
      if (next.turn <= turn) continue;
      now += next.elapsedMs;
      if (now > ms && turn === 0) throw beginsLater(ms, now);
      if (now > ms) return turn;
      turn = next.turn;
    }
  return turn;
}

function beginningOf(log: LogFollower): { readonly turn: number; readonly now: number } {
  const [first] = log.chunks();
  return first === undefined ? { turn: 0, now: 0 } : readSnapshotBeginning(new Reader(first));
}

function beginsLater(wantedMs: number, firstMs: number): MaceKenError {
  return new MaceKenError("MK_USAGE", `the log does not show the state at ${new Date(wantedMs).toISOString()}`, {
    remedy: `It begins at ${new Date(firstMs).toISOString()}: --history-quota says how much is kept of older turns. Turns from before a restore or a growth are in the data that --keep-old has saved.`,
  });
}

/** A kernel into which the state of a stopped node can be loaded. With `part`, it writes the record format of parts. */
export function kernelWithoutApp(
  { name, meta }: Manifest,
  newIncarnation: () => string = () => "",
  part?: NodePart,
  sorted?: SortedReader,
): Kernel {
  return new Kernel({
    name,
    part,
    sorted,
    app: new AppDefinition({ version: 1 }),
    peering: { ...noPeers, key: String.fromCharCode(...meta) },
    random: () => 0,
    newIncarnation,
    durable: true,
  });
}

/** Errors: MK_LOG_DAMAGED, MK_LOG_READ_FAILED, and MK_DIRECTORY_FOREIGN if the node has not had a turn yet. */
export function requireIntactLog(disk: Disk, directory: string, { salt, born }: Manifest, path: string): void {
  const { problem, lastTurn } = verifyLog(disk, directory, salt, born);
  if (problem !== null) throw problem;
  if (lastTurn === 0) throw neverStarted(path);
}

export function neverStarted(path: string): MaceKenError {
  return new MaceKenError("MK_DIRECTORY_FOREIGN", `nothing has happened in ${path} yet`, {
    remedy: "Start the node once.",
  });
}

/** Reads the log once ahead of loading it, if it is long enough to need that (long-log.ts). */
export function scanIfLong(manifest: Manifest, open: () => LogFollower): LongLog | undefined {
  return isLongLog(open) ? new LongLog(open(), new KernelLoader(kernelWithoutApp(manifest))) : undefined;
}

/** Returns the log that it has read. `onSnapshot` is called between the snapshot and the first record. */
export function loadInto(
  loader: KernelLoader,
  disk: Disk,
  directory: string,
  manifest: Manifest,
  upTo = Infinity,
  onSnapshot: () => void = () => {},
): LogFollower {
  const open = (): LogFollower => followFrom(disk, directory, manifest.salt, upTo);
  // A node keeps its own log short enough for its heap, but a backup may have been made from an archive.
  const long = manifest.backup === undefined ? undefined : scanIfLong(manifest, open);
  const log = open();
  for (const chunk of log.chunks()) loader.snapshotChunk(chunk);
  onSnapshot();
  for (const { bytes, lastTurn } of long?.entries(log, loader) ?? log.entries()) {
    loader.records(bytes, upTo);
    // Later records need the names in those that were skipped.
    if (lastTurn > upTo) break;
  }
  return log;
}
