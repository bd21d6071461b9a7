/**
 * Copies the logs of a node, in one part or many, into a backup. The copy is made next to its target under another name and
 * renamed when it is durable, so an interrupted backup is never mistaken for a complete one.
 *
 * All parts that run on this machine take their snapshots before the first log is copied. Each copy then has the turns
 * around one common instant, and a restore finds a consistent cut through them (parts-cut.ts). Sorted files, which hold
 * the keys that were moved from memory to disk, take long to copy. So they are only pinned (kept open, in case the node
 * deletes them) while the logs are copied, and follow afterwards (backup-sorted.ts).
 */
import { existsSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { ignoring, MaceKenError } from "../../base/error.ts";
import { clearUnfinished, copyDirectory, type Copied } from "../../log/reading/copy-directory.ts";
import { lockDirectory } from "../../log/disk/directory-lock-node.ts";
import { ensureDirectory } from "../../log/disk/data-directory.ts";
import { type Disk, pathIn } from "../../log/disk/disk.ts";
import { removeTree } from "../../log/disk/disk-node.ts";
import { listPastFiles, snapshotName } from "../../log/disk/file-names.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import type { Manifest } from "../../log/disk/manifest.ts";
import { newestSnapshot } from "../../log/reading/snapshot-reader.ts";
import type { SnapshotProgress, BlanksAnswer } from "../../node/operators/command-row.ts";
import { waitUntil } from "../../node/process/node-time.ts";
import type { NodeStatus } from "../../node/operators/node-status.ts";
import { partDirectory } from "../../node/discovery/parts-directory.ts";
import { requireDirectory, whileRunning } from "../../observe/log/read-directory.ts";
import { identityName } from "../../transport/identity-node.ts";
import { askRunning, reach } from "../command/ask-running.ts";
import type { CommandSpec } from "../command/command.ts";
import type { NodeLogs } from "../command/each-part.ts";
import { usage } from "../command/parse.ts";
import { atOneInstant, type CopiedLog, copySorted, flushSorted, planSorted } from "./backup-sorted.ts";
import { inParts, type LostData, lossOfAnswers } from "./losses.ts";
import { mapParts, isOfParts, lockAll, writePartsFile } from "./parts-files.ts";
import { findCut } from "./parts-cut.ts";
import { PinningDisk } from "../../log/disk/pinning-disk-node.ts";
import { gitIgnoreName, ignoreInGit } from "../../system/files.ts";
import { installRuntime } from "../../async/install.ts";
import { withBlanks } from "../../kernel/kernel.ts";
import { writeSnapshotFile } from "../../log/writing/lone-snapshot.ts";

/** A snapshot writes a plain object in one step, which blocks the node for seconds if it has a million properties. */
const snapshotTimeoutMs = 60_000;

export interface BackupCopy {
  readonly parts: readonly CopiedPart[];
  /** Whether the copies have a consistent cut. A single log always has one. */
  readonly fits: boolean;
  /** The stored names of erased keys whose data may still be in the backup, because their erasure took too long. */
  readonly erasing: readonly string[];
  /** Whether the backup may have turns with data of keys whose erasure was over when it began. */
  readonly mayHaveErased: boolean;
  /** The damaged data that were skipped. */
  readonly lost: readonly LostData[];
}

export interface CopiedPart extends Copied {
  readonly name: string;
  readonly running: boolean;
  /** Whether the original keeps older turns that the copy does not have. */
  readonly history: boolean;
}

/** A part may take another snapshot just before it is copied. Its copy then begins too late for a cut, and the backup is retried. */
const maxAttempts = 3;
/** A backup is also retried if the node has written and replaced a sorted file before it could be pinned. */
const maxAttemptsToPin = 10;

/** Errors: MK_USAGE, MK_DIRECTORY_NOT_EMPTY, and those of reading and writing a log. */
export async function backUp(
  command: CommandSpec,
  node: NodeLogs,
  target: string,
  skipsDamage: boolean,
): Promise<BackupCopy> {
  installRuntime();
  const disk = new PinningDisk();
  const { whole, log } = node;
  // If both the node and the target are wrong, the order of these checks decides the exit code, which scripts rely on.
  if (whole !== undefined) assertNew(target);
  if (log === undefined) await mapParts(node, async (directory) => openOriginal(command, disk, directory));
  assertNew(target);
  const local = await localDirectories(node);
  const erasing = await awaitErasures(local);
  const isFlushed = await flushSorted(disk, local);
  const statuses = await awaitDurable(local);
  let snapshots = await takeSnapshots(node);

  /** Returns undefined if another attempt is needed. */
  const tryOnce = async (source: NodeLogs, attempt: number): Promise<BackupCopy | undefined> => {
    if (whole !== undefined) clearPartialParts(disk, partial);
    for (const directory of local) disk.pin(directory);
    const { copies, mayHaveErased } = await copyParts(command, disk, source, snapshots, statuses, partial, skipsDamage);
    const directories = copies.map(({ to }) => to);
    const { fits, turns } =
      whole === undefined ? { fits: true, turns: [copies[0]!.part.turn] } : findCut(whole.name, directories);
    const mayChange = log !== undefined || copies.some(({ part }) => part.running);
    if (!fits && mayChange && attempt < maxAttempts) return undefined;
    const planned = copies.map(({ part, ...log }, index) =>
      planSorted(disk, { ...log, lastTurn: part.turn }, turns[index]!),
    );
    const isPinned = planned.every(({ sizes }) => !sizes.includes(undefined));
    if (!isPinned && mayChange && attempt < maxAttemptsToPin) return undefined;
    const sortedBytes = await copySorted(disk, planned);
    if (whole !== undefined) writePartsFile(disk, partial, whole.name, copies.length);
    const parts = copies.map(({ part }, index) => ({
      ...part,
      turn: turns[index]!,
      bytes: part.bytes + sortedBytes[index]!,
    }));
    const lost = inParts(copies.map((copy) => copy.lost ?? []));
    return { parts, mayHaveErased: mayHaveErased || !isFlushed, fits, erasing, lost };
  };
  // This directory becomes `target` in the end. It may have files that an interrupted backup has left.
  const partial = `${target}.partial`;
  ensureDirectory(disk, partial);
  // Fails if another backup to the same place is running.
  await using _ = await lockAll([partial]);
  for (let attempt = 1; ; attempt++) {
    const copy = await atOneInstant(node, local, (source) => tryOnce(source, attempt)).finally(() => disk.unpin());
    if (copy !== undefined) {
      withLogErrors(() => disk.rename(partial, target));
      withLogErrors(() => disk.syncDirectoryNow(dirname(target)));
      return copy;
    }
    snapshots = await takeSnapshots(node);
  }
}

/** The copy of one part's log, still without sorted files. */
interface LogCopy extends Omit<CopiedLog, "lastTurn"> {
  readonly part: CopiedPart;
}

/** A part that is not running stays locked until all parts are copied, so that it cannot start in between. */
async function copyParts(
  command: CommandSpec,
  disk: PinningDisk,
  node: NodeLogs,
  snapshots: Snapshots,
  statuses: Statuses,
  partial: string,
  skipsDamage: boolean,
): Promise<{ readonly copies: readonly LogCopy[]; readonly mayHaveErased: boolean }> {
  let mayHaveErased = false;
  await using locks = new AsyncDisposableStack();
  const copies = await mapParts(node, async (directory, index): Promise<LogCopy> => {
    const original = openOriginal(command, disk, directory);
    const lock = await lockDirectory(original.directory).catch(ignoring("MK_DIRECTORY_LOCKED"));
    // A copy from a database is removed as soon as this part is done.
    if (node.log === undefined) locks.defer(async () => lock?.release());
    else await lock?.release();
    const to = index === undefined ? partial : partDirectory(partial, index);
    ensureDirectory(disk, to);
    const running = lock === undefined;
    const status = statuses.get(original.directory);
    const snapshot = snapshots.get(original.directory);
    const { name, salt } = original.manifest;
    const canErase = status !== undefined && hasKeys(status);
    const lost: LostData[] | undefined = skipsDamage ? [] : undefined;
    const { turn, bytes } = await copyLog(disk, original, to, running, canErase, lost);
    const removedBytes = snapshot?.searchesNames === true ? await removeNames(disk, original.directory, to, salt) : 0;
    if (canErase && removedBytes === undefined) mayHaveErased = true;
    if (!isPurged(disk, to, original.manifest, status)) mayHaveErased = true;
    const history = hasHistory(disk, original.directory, snapshot);
    const part = { name, turn, bytes: bytes - (removedBytes ?? 0), running, history };
    return { part, from: original.directory, to, salt, lost };
  });
  return { copies, mayHaveErased };
}

type Original = ReturnType<typeof requireDirectory>;

/** Errors: MK_USAGE, and those of `requireDirectory`. */
function openOriginal(command: CommandSpec, disk: Disk, path: string): Original {
  const { directory, manifest } = requireDirectory(disk, path);
  if (manifest.backup !== undefined)
    throw usage(command, `${directory} is itself a backup: copy it like any other directory`);
  if (!manifest.born)
    throw usage(command, `the node in ${directory} has never been started: there is nothing to back up`);
  return { directory, manifest };
}

/** Errors: MK_DIRECTORY_NOT_EMPTY. */
function assertNew(target: string): void {
  if (existsSync(target))
    throw new MaceKenError("MK_DIRECTORY_NOT_EMPTY", `${target} already exists`, {
      remedy: "Name a directory that does not exist yet: a backup never overwrites anything.",
    });
}

/** Returns undefined if no node runs in the directory. */
function askStatus(directory: string): Promise<NodeStatus | undefined> {
  return askRunning(directory, { command: "status" });
}

const erasureTimeoutMs = 60_000;
const deliveryTimeoutMs = 2_000;
const pollMs = 100;

/** Waits for the erasures that are under way in running parts, so that the backup's state has nothing of them. Returns those that did not end in time. */
async function awaitErasures(directories: readonly string[]): Promise<readonly string[]> {
  const askAll = async (ask = askStatus): Promise<NodeStatus[]> => {
    const answers = await Promise.all(directories.map(ask));
    return answers.filter((answer) => answer !== undefined);
  };
  // A node that has just started answers requests a moment before it takes commands.
  const first = await askAll(async (directory) => (await reach(directory, { command: "status" })).answer);
  if (first.every(({ kinds, erasing }) => kinds === undefined && erasing === undefined)) return [];
  let left = first.flatMap(({ erasing = [] }) => erasing);
  const haveEnded = async (): Promise<boolean> => {
    const now = (await askAll()).flatMap(({ erasing = [] }) => erasing);
    left = left.filter((name) => now.includes(name));
    return left.length === 0;
  };
  if (left.length > 0) await waitUntil(haveEnded, erasureTimeoutMs, pollMs);
  // Messages to part 0 remove the rows of global lists. A busy node always has some messages under way, hence the timeout.
  const areDelivered = async (): Promise<boolean> => (await askAll()).every((each) => each.waitingMessages === 0);
  if (directories.length > 1) await waitUntil(areDelivered, deliveryTimeoutMs, pollMs);
  return left;
}

/** The status of each running part when its erasures were over, by its directory. */
type Statuses = ReadonlyMap<string, NodeStatus>;

const durableTimeoutMs = 2_000;
const durablePollMs = 10;

/**
 * Waits until the turns that parts with keys have run so far are durable. Otherwise the last turns of an erasure could
 * share a commit group with turns after the snapshot, and such a group is copied whole.
 */
async function awaitDurable(directories: readonly string[]): Promise<Statuses> {
  const statuses = new Map<string, NodeStatus>();
  const awaitPart = async (directory: string): Promise<void> => {
    const first = await askStatus(directory);
    if (first === undefined) return;
    const { executed = 0 } = first;
    let { durable = 0 } = first;
    const isDurable = async (): Promise<boolean> => {
      durable = (await askStatus(directory))?.durable ?? durable;
      return durable >= executed;
    };
    if (hasKeys(first) && durable < executed) await waitUntil(isDurable, durableTimeoutMs, durablePollMs);
    statuses.set(directory, { ...first, durable });
  };
  await Promise.all(directories.map(awaitPart));
  return statuses;
}

/** Only a node with keys can erase. */
function hasKeys({ keyedServices, kinds }: NodeStatus): boolean {
  return keyedServices !== undefined || kinds !== undefined;
}

/** Whether the copy is known to have no turn of an erased key. A part that could not be asked has no `status`. */
function isPurged(disk: Disk, copy: string, { salt }: Manifest, status: NodeStatus | undefined): boolean {
  if (status === undefined) return false;
  if (!hasKeys(status)) return true;
  const { executed = 0, durable = 0 } = status;
  // The snapshot for this backup may have failed.
  const snapshotTurn = withLogErrors(() => newestSnapshot(disk, copy, salt))?.atTurn ?? 0;
  return durable >= executed && snapshotTurn >= executed;
}

/** The answers of the running parts, by their directories. */
type Snapshots = ReadonlyMap<string, SnapshotProgress | undefined>;

/** Asks all parts that run on this machine at once. */
async function takeSnapshots(node: NodeLogs): Promise<Snapshots> {
  const directories = await localDirectories(node);
  const answers = await Promise.all(directories.map(takeSnapshot));
  return new Map(directories.map((directory, index) => [directory, answers[index]]));
}

/** The directories of the parts that may be running on this machine. */
async function localDirectories({ log, parts }: NodeLogs): Promise<string[]> {
  const places = parts.map(({ place }) => place);
  if (log === undefined) return places.map((place) => resolve(place));
  const { ownersOfLogs } = await import("../../database/read-copy.ts");
  return [...(await ownersOfLogs(log, places)).values()].flatMap(({ directory }) => directory ?? []);
}

/**
 * Returns undefined if no node runs in the directory. The snapshot contains everything that peers have acknowledged (records may lack the latest
 * acknowledgements), and it keeps the log that follows short. Without it, the backup is just as valid but larger, and a
 * restore gives up more messages.
 */
async function takeSnapshot(directory: string): Promise<SnapshotProgress | undefined> {
  const request = { command: "snapshot", searchesNames: true } as const;
  for (;;) {
    const answer = await askRunning(directory, request, snapshotTimeoutMs);
    // If the log cannot grow, the snapshot may wait for ever, so the backup does without it.
    if (answer?.done !== false || answer.shortage !== undefined) return answer;
  }
}

/**
 * Whether the node keeps turns that a snapshot has replaced. `answer`: that of the snapshot for this backup, if it took one. The files do not
 * always show it, because a segment becomes history only when it is closed and an archive has read it.
 */
function hasHistory(disk: Disk, directory: string, answer: SnapshotProgress | undefined): boolean {
  return answer?.keepsHistory === true || withLogErrors(() => listPastFiles(disk, directory)).length > 0;
}

function copyLog(
  disk: PinningDisk,
  { directory: from, manifest }: Original,
  to: string,
  isRunning: boolean,
  omitsReplaced: boolean,
  lost: LostData[] | undefined,
): Promise<Copied> {
  // A part that a restore has made gets its key at its first start.
  const also = manifest.meta.length > 0 || existsSync(join(from, identityName)) ? [identityName] : [];
  const copy = (): Copied => {
    clearPartialLog(disk, to);
    const made = (turn: number): Manifest => ({ ...manifest, backup: { turn, wallMs: Date.now() } });
    const onSegmentRead = (): void => disk.pin(from);
    disk.pin(from);
    lost?.splice(0);
    const onLostAnswers = lost && ((number: number): number => lost.push(lossOfAnswers(number)));
    const { salt } = manifest;
    return copyDirectory(disk, { from, to, salt, also, omitsReplaced, onSegmentRead, onLostAnswers, manifest: made });
  };
  return whileRunning(from, copy, async () => isRunning);
}

/**
 * Removes the files that an interrupted backup has left, and refuses a directory that contains files from elsewhere.
 */
function clearPartialLog(disk: Disk, partial: string): void {
  withLogErrors(() => clearUnfinished(disk, partial, [identityName]));
  const left = withLogErrors(() => disk.list(partial)).filter(
    (name) => !name.startsWith("maceken.") && name !== gitIgnoreName,
  );
  if (left.length > 0) throw foreignFile(partial, left[0]!);
  ignoreInGit(partial);
}

/** Removes the parts that an interrupted backup has left. Errors: MK_DIRECTORY_NOT_EMPTY if there is anything else. */
function clearPartialParts(disk: Disk, partial: string): void {
  const found = withLogErrors(() => disk.list(partial)).filter((name) => name !== gitIgnoreName);
  const foreign = found.find((name) => !isOfParts(name));
  if (foreign !== undefined) throw foreignFile(partial, foreign);
  for (const name of found) withLogErrors(() => removeTree(join(partial, name)));
  ignoreInGit(partial);
}

function foreignFile(partial: string, name: string): MaceKenError {
  const message = `${basename(partial)} contains ${name}, which does not come from a backup of this node`;
  return new MaceKenError("MK_DIRECTORY_NOT_EMPTY", message);
}

/**
 * A log in PostgreSQL keeps the names of erased properties, so the copy's snapshot gets *blanks* in their place (driver/backup-names.ts).
 * Call it when the log in `from` has been copied, because the node's answer holds only for the turns before it. Returns the
 * bytes that the copy has lost, or undefined if it may still have such names. Errors: those of reading and writing a log.
 */
export async function removeNames(disk: Disk, from: string, to: string, salt: number): Promise<number | undefined> {
  // The node may have ended or moved since its log was copied. The backup is valid all the same.
  const answer = await askRunning(from, { command: "snapshot blanks" }).catch(ignoring());
  const { turn = Infinity, definitions }: BlanksAnswer = answer ?? {};
  if (definitions?.length === 0) return 0;
  return withLogErrors(() => {
    const snapshot = newestSnapshot(disk, to, salt);
    if (definitions === undefined || snapshot === null || snapshot.atTurn < turn) return undefined;
    const blanks = new Map(definitions.map(([shape, text]) => [shape, Buffer.from(text, "base64")]));
    const { sequence, position, end } = snapshot;
    const path = pathIn(to, snapshotName(sequence));
    const chunks = withBlanks(snapshot.chunks(), blanks);
    writeSnapshotFile(disk, `${path}.tmp`, salt, { sequence, position, chunks, blocks: new Set(snapshot.blocks), end });
    disk.rename(`${path}.tmp`, path);
    disk.syncDirectoryNow(to);
    return snapshot.sizeBytes - newestSnapshot(disk, to, salt)!.sizeBytes;
  });
}
