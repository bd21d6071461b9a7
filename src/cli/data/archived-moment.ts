/**
 * Point-in-time recovery for `maceken restore`: fetches one moment of an archive as a backup in a temporary directory, and reports
 * what the archive has after that moment.
 *
 * A *stretch* is a range of consecutive turns of one log in the archive (archive/stretches.ts). A node *grows* when it
 * gets more parts (shards). Its *incarnation* is the ID of its data, which a restore changes.
 */
import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { openStore } from "../../archive/archive-location.ts";
import { isSameIncarnation } from "../../archive/archive-names.ts";
import { partMissing } from "../../archive/check-archive.ts";
import { fetchFiles, fetchMoment, fetchReadable } from "../../archive/fetch-moment.ts";
import { knownParts } from "../../archive/line-owners.ts";
import { type ObjectStore, problemOf } from "../../archive/object-store.ts";
import { periodsOf } from "../../archive/periods.ts";
import { ReadableObjects } from "../../archive/readable-objects.ts";
import type { NamedFiles } from "../../archive/restore-needs.ts";
import {
  type ArchiveSurvey,
  isAtOrBefore,
  strandedAfter,
  type Stretch,
  stretchWith,
  surveyArchive,
  type Wanted,
  wholeNodeOf,
} from "../../archive/stretches.ts";
import { MaceKenError } from "../../base/error.ts";
import { nameOfPart } from "../../base/part.ts";
import { readManifest } from "../../log/disk/data-directory.ts";
import { NodeDisk, removeTree } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { readDirectory } from "../../observe/log/read-directory.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { parseMoment } from "../command/moment-option.ts";
import { usage } from "../command/parse.ts";
import { ByteProgress } from "../command/progress-line.ts";
import { linesToCompare, namesakeWarning, requireClearChoice, withIncarnation, withOwnPart } from "./namesakes.ts";
import { findCut } from "./parts-cut.ts";
import { temporaryDirectory, temporaryDirectoryIn } from "./restore-target.ts";
import { describeStranded, type StrandedTurns } from "./restore-report.ts";
import { throwInPart } from "../command/each-part.ts";
import type { PeerReport } from "../../observe/state/peers.ts";

/** The sequence numbers of the channel between the node and a peer. */
export type PeerMarks = Pick<PeerReport, "incarnation" | "sent" | "received">;

export interface ArchivedMoment {
  readonly directory: string;
  /** The last turn of this incarnation in the archive, and when it ran. Part 0 includes the turns of parts that the node got by growing later. */
  readonly last: { readonly turn: number; readonly ms: number };
  /** The time of the moment, if the archive of this log ends with it; otherwise Infinity. */
  readonly completeUntilMs: number;
  /** Later turns that the archive cannot restore. */
  readonly stranded: readonly StrandedTurns[];
  /** Says that another node has the same name in the archive. Only part 0 has it. */
  readonly warning?: string | undefined;
  /** By peer, the sequence numbers after the last turn in the archive. Empty if that turn cannot be read. */
  readonly peers: ReadonlyMap<string, PeerMarks>;
  /**
   * Fetches the answer files (results kept for idempotency keys) and sorted files (keys moved to disk) that the state
   * refers to. Call this before the directory is copied.
   */
  complete(named: NamedFiles): Promise<void>;
}

/** The `details` of errors in fetches that had a choice of snapshots. The log of a stretch has no gap, so each leads to the same turn. */
const withOtherSnapshot = new WeakSet<object>();

/** Whether the argument of `restore` is an archive and not a backup. */
export async function isArchive(location: string, input: CommandInput): Promise<boolean> {
  if (input.values["at"] !== undefined || location.includes("://")) return true;
  const disk = new NodeDisk();
  if (withLogErrors(() => disk.kind(location)) !== "directory" || readManifest(disk, location) !== null) return false;
  const { stretches, stranded } = await surveyArchive(openStore(location));
  return stretches.length + stranded.length > 0;
}

/**
 * `action` gets one moment, or one for each part of a node in parts, and why damaged objects were left out.
 */
export async function withArchived<T>(
  command: CommandSpec,
  input: CommandInput,
  location: string,
  action: (moments: readonly ArchivedMoment[], skipped: readonly string[]) => Promise<T>,
): Promise<T> {
  const readable = new ReadableObjects(openStore(location));
  const skipsDamage = input.flags["skip-damaged"] === true;
  const skipped = (): string[] => readable.problems.map(({ message }) => message);
  for (;;)
    try {
      return await withMoments(command, input, readable.store, (moments) => action(moments, skipped()));
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      const maySkip = skipsDamage || withOtherSnapshot.has(Object(error.details));
      if (maySkip && readable.leaveOut(error, skipsDamage)) continue;
      // If too little is left, the damage is the reason.
      throw (error.code === "MK_USAGE" ? readable.problems.at(-1) : undefined) ?? error;
    }
}

async function withMoments<T>(
  command: CommandSpec,
  input: CommandInput,
  store: ObjectStore,
  action: (moments: readonly ArchivedMoment[]) => Promise<T>,
): Promise<T> {
  const skipsDamage = input.flags["skip-damaged"] === true;
  let survey = await surveyArchive(store);
  const name = nodeIn(command, survey, input.values["name"]);
  const wanted = parseMoment(command, input.values["at"]);
  const dataId = input.values["data-id"];
  const lines = await linesToCompare(store, survey, name);
  if (dataId !== undefined) {
    const chosen = withIncarnation(survey, lines, name, dataId);
    if (chosen === undefined)
      throw usage(command, `the archive has no data id ${dataId} of ${name}: \`maceken archive\` lists them`);
    survey = chosen;
  }
  // These calls refuse a moment that the archive does not have, or has twice, before anything is written.
  const stretch = stretchOf(store, survey, name, wanted);
  if (dataId === undefined) requireClearChoice(lines, stretch);
  const warning = dataId === undefined ? namesakeWarning(lines, stretch) : undefined;
  using below = temporaryDirectory(input);
  const fetchPart = (index: number, isEarly: boolean): Promise<ArchivedMoment> =>
    fetchOne(store, survey, nameOfPart(name, index), wanted, join(below.path, `part-${index}`), {
      isEarly,
      hasPeers: index === 0,
      skipsDamage,
    });
  const moments = [await fetchPart(0, false)];
  const act = (): Promise<T> => action(moments.with(0, { ...moments[0]!, warning }));
  const hasParts = survey.lines.some(({ node }) => node !== name && node.startsWith(`${name}.`));
  const parts = hasParts ? knownParts(readDirectory(moments[0]!.directory).kernel.view, name) : [];
  const count = parts.length;
  if (count <= 1) return await act();
  if (wanted !== undefined && "turn" in wanted)
    throw usage(command, `each part of ${name} counts its own turns: give --at a time, as \`maceken log\` shows it`);
  const isInDoubt = (dataId ?? namesakeWarning(lines)) !== undefined;
  for (let index = 1; index < count; index++) {
    if (!survey.lines.some(({ node }) => node === nameOfPart(name, index))) throw partMissing(name, index);
    survey = await withOwnPart(store, survey, parts[index]!, isInDoubt);
  }
  const fetchFrom = async (first: number, isEarly: boolean): Promise<void> => {
    for (let index = first; index < count; index++)
      moments[index] = await fetchPart(index, isEarly).catch(throwInPart(index));
  };
  await fetchFrom(1, false);
  // A consistent cut may lie before a part's newest snapshot, so the parts are fetched again from an older one.
  const directories = moments.map(({ directory }) => directory);
  if (!findCut(name, directories).fits) await fetchFrom(0, true);
  return await act();
}

function stretchOf(store: ObjectStore, { stretches, stranded }: ArchiveSurvey, node: string, wanted: Wanted): Stretch {
  const isOwn = (each: { readonly node: string }): boolean => each.node === node;
  return stretchWith(stretches.filter(isOwn), wanted, store.shown, stranded.filter(isOwn));
}

/** `isEarly`: begins with the snapshot before the nearest one, if there is one. `hasPeers`: whether other nodes talk with this part. */
async function fetchOne(
  store: ObjectStore,
  survey: ArchiveSurvey,
  node: string,
  wanted: Wanted,
  directory: string,
  { isEarly, hasPeers, skipsDamage }: Readonly<Record<"isEarly" | "hasPeers" | "skipsDamage", boolean>>,
): Promise<ArchivedMoment> {
  const stretch = stretchOf(store, survey, node, wanted);
  const newest = survey.stretches.findLast((each) => isSameIncarnation(each, stretch))!;
  const before = stretch.snapshots.filter((each) => isAtOrBefore(each, wanted));
  const snapshots = isEarly && before.length > 1 ? before.slice(0, -1) : before;
  withLogErrors(() => removeTree(directory));
  mkdirSync(directory);
  const disk = new NodeDisk();
  const fetched = await fetchMoment(store, { ...stretch, snapshots }, wanted, disk, directory).catch(
    (error: MaceKenError) => {
      if (before.length > 1) withOtherSnapshot.add(Object(error.details));
      throw error;
    },
  );
  const stranded = strandedAfter(survey.stranded, stretch, fetched.turn);
  const ends = [newest, ...stranded.filter((each) => isSameIncarnation(each, stretch))].map(({ to }) => to);
  const last = ends.reduce((latest, end) => (end.turn > latest.turn ? end : latest));
  let peers = new Map<string, PeerMarks>();
  // Damage in later turns must not keep an earlier one from being restored.
  if (hasPeers && newest.to.turn !== fetched.turn)
    await problemOf(async () => {
      peers = await readLastPeers(store, newest, dirname(directory));
    });
  return {
    directory,
    last: withLaterParts(survey.stretches, stretch, last),
    stranded: stranded.map(describeStranded),
    completeUntilMs: stretch.to.turn === fetched.turn ? fetched.ms : Infinity,
    peers,
    async complete(named) {
      using progress = new ByteProgress("fetched from the archive");
      await (skipsDamage ? fetchReadable : fetchFiles)(store, stretch.folder, named, disk, directory, progress.add);
    },
  };
}

/** Adds the turns that other parts have run since the node grew, if that was after `stretch` and within its incarnation. */
function withLaterParts(
  all: readonly Stretch[],
  stretch: Stretch,
  last: ArchivedMoment["last"],
): ArchivedMoment["last"] {
  let { turn, ms } = last;
  for (const { parts } of periodsOf(all, stretch.node)) {
    const first = parts[0]![0]!;
    if (first.beganMs <= stretch.beganMs || !isSameIncarnation(first, stretch)) continue;
    for (const own of parts.slice(1).filter(({ length }) => length > 0)) {
      const end = own.at(-1)!.to;
      turn += end.turn - own[0]!.from.turn;
      ms = Math.max(ms, end.ms);
    }
  }
  return { turn, ms };
}

/** The last state of the stretch is fetched into a temporary directory below `parent`. */
async function readLastPeers(store: ObjectStore, stretch: Stretch, parent: string): Promise<Map<string, PeerMarks>> {
  using temporary = temporaryDirectoryIn(parent);
  await fetchMoment(store, stretch, undefined, new NodeDisk(), temporary.path);
  const marks = new Map<string, PeerMarks>();
  for (const { peer, incarnation, sent, executed } of readDirectory(temporary.path).kernel.view.channels.all())
    marks.set(peer, { incarnation, sent, received: executed });
  return marks;
}

/** The name of the node that is meant; empty if the archive has none. */
function nodeIn(command: CommandSpec, { stretches, stranded }: ArchiveSurvey, name: string | undefined): string {
  const holes = stranded.filter(({ hole }) => hole !== undefined);
  const all = [...new Set([...stretches, ...holes].map(({ node }) => node))];
  const names = all.filter((each) => wholeNodeOf(each, all) === each);
  if (name === undefined && names.length > 1)
    throw usage(command, `the archive has several nodes: choose one of ${names.join(", ")} with --name`);
  if (name !== undefined && !all.includes(name))
    throw usage(command, `the archive has no node ${name}, only ${names.join(", ") || "nothing"}`);
  return name ?? names[0] ?? "";
}
