/**
 * Point-in-time recovery for `maceken restore`: fetches one moment of an archive as a backup in a temporary directory, and reports
 * what the archive has after that moment.
 *
 * A *stretch* is a range of consecutive turns of one log in the archive (archive/stretches.ts). A node *grows* when it
 * gets more parts (shards). Its *incarnation* is the ID of its data, which a restore changes.
 */
import { mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { openStore } from "../../archive/archive-location.ts";
import { fetchAnswers, fetchMoment, fetchSorted } from "../../archive/fetch-moment.ts";
import type { ObjectStore } from "../../archive/object-store.ts";
import { periodsOf } from "../../archive/periods.ts";
import {
  isSameIncarnation,
  type Stretch,
  stretchesIn,
  stretchWith,
  type Wanted,
  wholeNodeOf,
} from "../../archive/stretches.ts";
import { nameOfPart } from "../../base/part.ts";
import type { SortedFileId } from "../../base/sorted-files.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { readManifest } from "../../log/disk/data-directory.ts";
import { makeTemporaryDirectory } from "../../log/disk/temporary-directory-node.ts";
import { NodeDisk, removeTree } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { readDirectory } from "../../observe/log/read-directory.ts";
import { ByteProgress } from "../command/byte-progress.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart } from "../command/each-part.ts";
import { parseMoment } from "../command/moment-option.ts";
import { usage } from "../command/parse.ts";
import { findCut } from "./parts-cut.ts";

/** The sequence numbers of the channel between the node and a peer. */
export interface PeerMarks {
  readonly incarnation: string;
  readonly sent: number;
  readonly received: number;
}

export interface ArchivedMoment {
  readonly directory: string;
  /** The last group of the log in the directory. */
  readonly lastGroup: number;
  /** The last turn of this incarnation in the archive, and when it ran. Part 0 includes the turns of parts that the node got by growing later. */
  readonly last: { readonly turn: number; readonly ms: number };
  /** The time of the moment, if the archive of this log ends with it; otherwise Infinity. */
  readonly completeUntilMs: number;
  /** By peer, the sequence numbers after the last turn in the archive. */
  readonly peers: ReadonlyMap<string, PeerMarks>;
  /**
   * Fetches the answer files (results kept for idempotency keys) and sorted files (keys moved to disk) that the state
   * refers to. Call this before the directory is copied.
   */
  complete(kernel: KernelView): Promise<void>;
}

function marksOf({ channels }: KernelView): Map<string, PeerMarks> {
  return new Map(
    [...channels.all()].map(({ peer, incarnation, sent, executed }) => [
      peer,
      { incarnation, sent, received: executed },
    ]),
  );
}

/** Whether the argument of `restore` is an archive and not a backup. */
export async function isArchive(location: string, input: CommandInput): Promise<boolean> {
  if (input.values["at"] !== undefined || location.includes("://")) return true;
  const disk = new NodeDisk();
  if (withLogErrors(() => disk.kind(location)) !== "directory" || readManifest(disk, location) !== null) return false;
  return (await stretchesIn(openStore(location))).length > 0;
}

/**
 * `action` gets one moment, or one for each part of a node in parts. The temporary directory is created beside
 * `target`, or without one in the system's temporary folder.
 */
export async function withArchived<T>(
  command: CommandSpec,
  input: CommandInput,
  location: string,
  target: string | undefined,
  action: (moments: readonly ArchivedMoment[]) => Promise<T>,
): Promise<T> {
  const store = openStore(location);
  const all = await stretchesIn(store);
  const name = nodeIn(command, all, input.values["name"]);
  const wanted = parseMoment(command, input.values["at"]);
  const ofPart = (index: number): Stretch[] => all.filter(({ node }) => node === nameOfPart(name, index));
  // This call refuses a moment that the archive does not have, before anything is written.
  stretchWith(ofPart(0), wanted, store.shown);
  const parent = target === undefined ? tmpdir() : dirname(target);
  mkdirSync(parent, { recursive: true });
  // Only its owner may read the temporary directory, because it gets the node's key.
  const below = makeTemporaryDirectory(parent, "restore");
  const fetchPart = (index: number, isEarly: boolean): Promise<ArchivedMoment> =>
    fetchOne(store, all, nameOfPart(name, index), wanted, join(below, `part-${index}`), isEarly, index === 0);
  try {
    const moments = [await fetchPart(0, false)];
    const count =
      ofPart(1).length === 0 ? 1 : (readDirectory(moments[0]!.directory).kernel.view.state.part?.count ?? 1);
    if (count === 1) return await action(moments);
    if (wanted !== undefined && "turn" in wanted)
      throw usage(command, `each part of ${name} counts its own turns: give --at a time, as \`maceken log\` shows it`);
    const fetchFrom = async (first: number, isEarly: boolean): Promise<void> => {
      for (let index = first; index < count; index++)
        moments[index] = await fetchPart(index, isEarly).catch((error: unknown) => {
          throw inPart(index, error);
        });
    };
    await fetchFrom(1, false);
    // A consistent cut may lie before a part's newest snapshot, so the parts are fetched again from an older one.
    if (
      !findCut(
        name,
        moments.map(({ directory }) => directory),
      ).fits
    )
      await fetchFrom(0, true);
    return await action(moments);
  } finally {
    withLogErrors(() => removeTree(below));
  }
}

/** `isEarly`: begins with the snapshot before the nearest one, if there is one. `hasPeers`: whether other nodes talk with this part. */
async function fetchOne(
  store: ObjectStore,
  all: readonly Stretch[],
  node: string,
  wanted: Wanted,
  directory: string,
  isEarly: boolean,
  hasPeers: boolean,
): Promise<ArchivedMoment> {
  const stretches = all.filter((each) => each.node === node);
  const stretch = stretchWith(stretches, wanted, store.shown);
  const newest = stretches.findLast((each) => isSameIncarnation(each, stretch))!;
  const before = stretch.snapshots.filter(({ ms }) => wanted === undefined || !("ms" in wanted) || ms <= wanted.ms);
  const snapshots = isEarly && before.length > 1 ? before.slice(0, -1) : before;
  withLogErrors(() => removeTree(directory));
  mkdirSync(directory);
  const disk = new NodeDisk();
  const fetched = await fetchMoment(store, { ...stretch, snapshots }, wanted, disk, directory);
  const isLast = newest.to.turn === fetched.turn;
  return {
    directory,
    lastGroup: fetched.group,
    last: withLaterParts(all, stretch, newest.to),
    completeUntilMs: stretch.to.turn === fetched.turn ? fetched.ms : Infinity,
    peers: isLast || !hasPeers ? new Map() : await readLastState(store, newest, dirname(directory), marksOf),
    async complete({ state }) {
      await fetchAnswers(store, stretch, fetched, state.answers?.files.keys() ?? [], disk, directory);
      const progress = new ByteProgress("fetched from the archive");
      const listed = state.sorted?.files ?? [];
      await fetchSorted(store, stretch, listed, disk, directory, (bytes) => progress.add(bytes)).finally(() =>
        progress.end(),
      );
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

/** The sorted files that the state lists after the last turn of the stretch. Errors: those of `fetchMoment`. */
export async function lastSortedFiles(store: ObjectStore, stretch: Stretch): Promise<readonly SortedFileId[]> {
  const { installRuntime } = await import("../../async/install.ts");
  installRuntime();
  return readLastState(store, stretch, tmpdir(), ({ state }) => state.sorted?.files ?? []);
}

/** The state is fetched into a temporary directory below `parent`. */
async function readLastState<T>(
  store: ObjectStore,
  stretch: Stretch,
  parent: string,
  read: (kernel: KernelView) => T,
): Promise<T> {
  const directory = makeTemporaryDirectory(parent, "restore");
  try {
    await fetchMoment(store, stretch, undefined, new NodeDisk(), directory);
    return read(readDirectory(directory).kernel.view);
  } finally {
    withLogErrors(() => removeTree(directory));
  }
}

/** The name of the node that is meant; empty if the archive has none. */
function nodeIn(command: CommandSpec, stretches: readonly Stretch[], name: string | undefined): string {
  const all = [...new Set(stretches.map(({ node }) => node))];
  const names = all.filter((each) => wholeNodeOf(each, all) === each);
  if (name === undefined && names.length > 1)
    throw usage(command, `the archive has several nodes: choose one of ${names.join(", ")} with --name`);
  if (name !== undefined && !all.includes(name))
    throw usage(command, `the archive has no node ${name}, only ${names.join(", ") || "nothing"}`);
  return name ?? names[0] ?? "";
}
