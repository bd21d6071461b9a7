/**
 * Decides whether a node only *moves*, to another place or into more parts. It then keeps its incarnation, the ID of its
 * data, so that its peers see only a delay. That needs proof that no turn is lost (K3, K6), and that only one copy of the
 * data can run afterwards: the backup ends with a clean stop, the node's own data end with the same turns, and these data
 * become a backup before the new ones can start. They are in the target, or in the place that --retire names. Anything
 * else is a restore.
 *
 * The target's marker lets an interrupted command be repeated. First it has the time that the retired logs get in their
 * manifests, which shows that they were retired for this target and no other. Then it has their fingerprint.
 */
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import { readManifest, replaceFile, writeManifest } from "../../log/disk/data-directory.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { unfinishedName } from "../../log/disk/manifest.ts";
import { readDirectory } from "../../observe/log/read-directory.ts";
import { uniqueSuffixOf } from "../../protocol/incarnation.ts";
import { isSamePath, retryWhileHeld } from "../../system/files.ts";
import type { CommandInput } from "../command/command.ts";
import { partsAt, type NodeInParts } from "../command/each-part.ts";
import { withDirectory } from "../command/log-option.ts";
import { type LogTarget, withTargets } from "../command/target-directory.ts";
import { lockAll } from "./parts-files.ts";
import type { RestoreSource } from "./restore-report.ts";
import { readLogEnd, type LogEnd } from "./log-end.ts";

export interface MovePlan {
  /** The fingerprints of the logs of all old parts (log-end.ts). */
  readonly fingerprint: string;
  /** Whether the data that move are those in the target. */
  readonly isInPlace: boolean;
  /** The directory or database that --retire names, as it is shown to the operator. */
  readonly shown: string;
  /**
   * Repeats the proof, and carries out --retire. Call this once the target is locked, before it is changed. `top`: the directory that has
   * the target's marker. `old`: the logs that the target has. Errors: MK_DIRECTORY_LOCKED, and those of writing a log.
   */
  confirm(top: LogTarget, old: readonly string[]): Promise<void>;
}

type StoredLogs = Pick<NodeInParts, "log" | "places">;

/** What the node's own logs must be like. They may have been retired already, but only at `retiredMs`. */
interface ExpectedLogs {
  readonly name: string;
  readonly fingerprint: string;
  readonly retiredMs: number;
}

const retiringPrefix = "retiring at ";

/**
 * Changes nothing. `isWhole`: whether all turns of the sources are kept. `hasData`: whether the target has data of the node. Errors:
 * MK_USAGE if --retire is given and the node cannot keep its incarnation, and those of reading a log or a database.
 */
export async function planMove(
  input: CommandInput,
  sources: readonly RestoreSource[],
  { isWhole, hasData }: { readonly isWhole: boolean; readonly hasData: boolean },
): Promise<{ readonly move?: MovePlan; readonly whyRestored?: string }> {
  const { retire, log } = input.values;
  const target = input.arguments["DIR"];
  const { name } = sources[0]!.manifest;
  const ends = sources.map(({ directory }) => readLogEnd(directory));
  const fingerprint = ends.map((end) => end.fingerprint).join(" ");
  const oldLog = retire?.includes("://") === true ? retire : undefined;
  const shown = oldLog === undefined ? resolve(retire ?? ".") : await shownDatabase(oldLog, name);
  // A node may return to a database that still has its retired logs.
  const isReturn = retire !== undefined && hasData && (await readIfThere(target!, log, isBackup)) === true;
  const isInPlace = hasData && !isReturn;
  const marker = isInPlace || target === undefined ? undefined : await readIfThere(target, log, readMarker);
  const isResumed = marker === fingerprint;
  const retiredMs = marker?.startsWith(retiringPrefix) ? Number(marker.slice(retiringPrefix.length)) : Date.now();
  const expected: ExpectedLogs = { name, fingerprint, retiredMs };
  const retired =
    retire === undefined || isResumed ? undefined : await logsAt(oldLog === undefined ? retire : name, oldLog);

  const findObstacle = async (): Promise<string | undefined> => {
    if (!ends.every(({ isClean }) => isClean)) return "the backup does not end with a clean stop of the node";
    if (sources.some(awaitsIncarnation)) return "the backup is of restored data on which the node has not run yet";
    if (!isWhole) return "the parts in the backup end at different times";
    if (isResumed)
      return (await hasAnyRun(await logsAt(target!, log), ends))
        ? "a part has run since this command was interrupted"
        : undefined;
    if (retired !== undefined)
      return isInPlace ? "DIR already has data of this node" : whyDifferent(retired, expected, shown);
    if (target === undefined || !hasData)
      return "the node may have run since the backup, and neither DIR nor --retire has its data to show that it has not";
    return whyDifferent(await logsAt(target, log), expected, log === undefined ? resolve(target) : "the database");
  };
  const obstacle = await findObstacle();
  if (obstacle !== undefined && retire !== undefined)
    throw new MaceKenError("MK_USAGE", `${name} cannot move without being restored: ${obstacle}`, {
      remedy: isInPlace
        ? movedAlready
        : "Start the node and stop it cleanly, standbys first, and make a new backup. If an earlier move was interrupted, repeat that command instead. Or leave --retire out, and accept a restore.",
    });
  if (obstacle !== undefined) return { whyRestored: obstacle };

  const confirm = async (top: LogTarget, old: readonly string[]): Promise<void> => {
    if (isInPlace) return assertUnchanged(expected, old);
    if (old.length > 0 && !isBackup(top.directory)) throw changedMeanwhile(name);
    if (isResumed && readMarker(top.directory) !== fingerprint) throw changedMeanwhile(name);
    if (retired === undefined) return;
    await withLockedLogs(retired, sources, async (logs) => {
      const directories = logs.map(({ directory }) => directory);
      assertUnchanged(expected, directories);
      withLogErrors(() => writeMarker(top.disk, top.directory, `${retiringPrefix}${retiredMs}`));
      await top.store();
      for (const [index, { disk, directory }] of logs.entries()) {
        const backup = { turn: ends[index]!.turn, wallMs: retiredMs };
        withLogErrors(() => writeManifest(disk, directory, { ...readManifest(disk, directory)!, backup }));
      }
    });
  };
  return { move: { fingerprint, isInPlace, shown, confirm } };
}

/** The remedy for a target that has data, if --retire is given. */
export const movedAlready = "If this command has already moved the node there, start it. Otherwise give an empty DIR.";

/**
 * Marks a target as an unfinished copy. If the node moves, the marker has the fingerprint of the data that are replaced, so that an
 * interrupted command can be repeated. Throws DiskErrors.
 */
export function markReplaced(disk: Disk, directory: string, move: MovePlan | undefined): void {
  writeMarker(disk, directory, move?.fingerprint ?? "");
}

function writeMarker(disk: Disk, directory: string, text: string): void {
  if (readMarker(directory) === text) return;
  // A rename replaces an earlier marker, so that the target is never without one.
  replaceFile(disk, directory, unfinishedName, Buffer.from(text));
}

export function readMarker(directory: string): string | undefined {
  const marker = join(directory, unfinishedName);
  return existsSync(marker) ? retryWhileHeld(() => readFileSync(marker, "utf8")) : undefined;
}

function isBackup(directory: string): boolean {
  return readManifest(new NodeDisk(), directory)?.backup !== undefined;
}

/** Whether an earlier restore has left it to the next start to give the data a new incarnation. */
function awaitsIncarnation({ directory, manifest: { restoredAs } }: RestoreSource): boolean {
  if (restoredAs === undefined) return false;
  return uniqueSuffixOf(restoredAs) !== uniqueSuffixOf(readDirectory(directory).kernel.view.incarnation);
}

async function shownDatabase(log: string, name: string): Promise<string> {
  const { parseLogUrl } = await import("../../database/log-url.ts");
  return `the log of ${name} in ${parseLogUrl(log).shown}`;
}

async function logsAt(location: string, log: string | undefined): Promise<StoredLogs> {
  return { log, places: (await partsAt(location, log))?.places ?? [location] };
}

/** Returns undefined if the logs are a node's own data and have the fingerprint. `shown` names their location in the reason. */
async function whyDifferent(
  { log, places }: StoredLogs,
  { fingerprint, retiredMs }: ExpectedLogs,
  shown: string,
): Promise<string | undefined> {
  const found: (string | undefined)[] = [];
  for (const location of places)
    found.push(await readIfThere(location, log, (directory) => ownFingerprint(directory, retiredMs)));
  if (found.includes(undefined)) return `${shown} has no complete data on which the node could start`;
  if (found.join(" ") !== fingerprint)
    return `the data in ${shown} do not end where the backup ends, so the node has run or was changed since`;
  if (log === undefined) return undefined;
  const { hasLostCommits } = await import("../../database/try-claim.ts");
  return (await hasLostCommits(log, places)) ? "the database has lost commits of the node" : undefined;
}

/** In a database, an interrupted command leaves parts that can start: old ones that it has not cleared, and new ones that are complete. */
async function hasAnyRun({ log, places }: StoredLogs, ends: readonly LogEnd[]): Promise<boolean> {
  const fingerprintIfStarted = (directory: string): string | undefined =>
    readManifest(new NodeDisk(), directory)?.restoredAs === undefined ? ownFingerprint(directory) : undefined;
  for (const [index, location] of places.entries()) {
    const found = await readIfThere(location, log, fingerprintIfStarted);
    if (found !== undefined && found !== ends[index]?.fingerprint) return true;
  }
  return false;
}

/** The errors with which reading says that a log is missing, incomplete or damaged. */
const unreadable = /^MK_(FILE_NOT_FOUND|DIRECTORY_(FOREIGN|FORMAT)|COPY_UNFINISHED|LOG_(DAMAGED|READ_FAILED))$/;

function ignoreUnreadable(error: unknown): undefined {
  if (!(error instanceof MaceKenError && unreadable.test(error.code))) throw error;
}

/** Returns undefined if the log is missing or unreadable. */
function readIfThere<T>(
  location: string,
  log: string | undefined,
  read: (directory: string) => T,
): Promise<T | undefined> {
  const reading = withDirectory(location, log, async (directory) => read(directory), { skipsSorted: true });
  return reading.catch(ignoreUnreadable);
}

/** Returns undefined for a log that cannot be read, and for a backup, unless it has become one at `retiredMs`. */
function ownFingerprint(directory: string, retiredMs?: number): string | undefined {
  try {
    const { fingerprint, backupMs } = readLogEnd(directory);
    return backupMs === undefined || backupMs === retiredMs ? fingerprint : undefined;
  } catch (error) {
    return ignoreUnreadable(error);
  }
}

function assertUnchanged({ name, fingerprint, retiredMs }: ExpectedLogs, directories: readonly string[]): void {
  const found = directories.map((directory) => ownFingerprint(directory, retiredMs));
  if (found.join(" ") !== fingerprint) throw changedMeanwhile(name);
}

function changedMeanwhile(name: string): MaceKenError {
  const message = `another process has changed the data of ${name} during this command`;
  return new MaceKenError("MK_DIRECTORY_LOCKED", message, {
    remedy:
      "The command has changed nothing. Make sure that no supervisor starts the node, and begin again with a new backup.",
  });
}

/** What `action` writes is durable on return. `sources` are locked already, or are backups. */
async function withLockedLogs(
  { log, places }: StoredLogs,
  sources: readonly RestoreSource[],
  action: (logs: readonly Pick<LogTarget, "disk" | "directory">[]) => Promise<void>,
): Promise<void> {
  if (log !== undefined) return withTargets(log, places, action);
  const isLocked = (location: string): boolean => sources.some(({ directory }) => isSamePath(directory, location));
  const directories = places.map((location) => resolve(location));
  await using _ = await lockAll(directories.filter((directory) => !isLocked(directory)));
  await action(directories.map((directory) => ({ disk: new NodeDisk(), directory })));
}
