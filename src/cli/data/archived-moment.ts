/**
 * Gets one moment out of an archive for `maceken restore`: as a backup in a temporary directory, and what the archive shows of the time behind it.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { openStore } from "../../archive/archive-location.ts";
import { fetchAnswers, fetchMoment } from "../../archive/fetch-moment.ts";
import type { ObjectStore } from "../../archive/object-store.ts";
import { isSameIncarnation, type Stretch, stretchesIn, stretchWith, type Wanted } from "../../archive/stretches.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import { readManifest } from "../../log/disk/data-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { readDirectory } from "../../observe/log/read-directory.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { usage } from "../command/parse.ts";

/** How far the node and a peer had come with each other. */
export interface PeerMarks {
  readonly incarnation: string;
  readonly sent: number;
  readonly received: number;
}

export interface ArchivedMoment {
  readonly directory: string;
  /** The last turn of this incarnation in the archive, and when it ran. */
  readonly last: { readonly turn: number; readonly ms: number };
  /** The marks after the last turn. */
  readonly peers: ReadonlyMap<string, PeerMarks>;
  /** Call it when the state is known, before the directory is copied. */
  complete(kernel: Kernel): Promise<void>;
}

function marksOf({ channels }: Kernel): Map<string, PeerMarks> {
  return new Map(
    [...channels.all()].map(({ peer, incarnation, sent, executed }) => [
      peer,
      { incarnation, sent, received: executed },
    ]),
  );
}

/** Whether the argument of `restore` is an archive and not a backup. */
export async function isArchive(place: string, input: CommandInput): Promise<boolean> {
  if (input.values["at"] !== undefined || place.includes("://")) return true;
  const disk = new NodeDisk();
  if (withLogErrors(() => disk.kind(place)) !== "directory" || readManifest(disk, place) !== null) return false;
  return (await stretchesIn(openStore(place))).length > 0;
}

/** `target`: the directory beside which there is room; undefined if none is written. */
export async function withArchived<T>(
  command: CommandSpec,
  input: CommandInput,
  place: string,
  target: string | undefined,
  action: (moment: ArchivedMoment) => Promise<T>,
): Promise<T> {
  const store = openStore(place);
  const stretches = nodeIn(command, await stretchesIn(store), input.values["name"]);
  const wanted = wantedOf(command, input.values["at"]);
  const stretch = stretchWith(stretches, wanted, store.shown);
  const parent = target === undefined ? tmpdir() : dirname(target);
  mkdirSync(parent, { recursive: true });
  // Only its owner may read it: it has the node's key.
  const directory = mkdtempSync(join(parent, "maceken-restore-"));
  try {
    const newest = stretches.findLast((each) => isSameIncarnation(each, stretch))!;
    const disk = new NodeDisk();
    const fetched = await fetchMoment(store, stretch, wanted, disk, directory);
    const peers = newest.to.turn === fetched.turn ? undefined : await lastMarks(store, newest, parent);
    return await action({
      directory,
      last: newest.to,
      peers: peers ?? new Map(),
      complete: ({ state }) =>
        fetchAnswers(store, stretch, fetched, state.answers?.files.keys() ?? [], disk, directory),
    });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function lastMarks(store: ObjectStore, stretch: Stretch, parent: string): Promise<Map<string, PeerMarks>> {
  const directory = mkdtempSync(join(parent, "maceken-restore-"));
  try {
    await fetchMoment(store, stretch, undefined, new NodeDisk(), directory);
    return marksOf(readDirectory(directory).kernel);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function nodeIn(command: CommandSpec, stretches: readonly Stretch[], name: string | undefined): readonly Stretch[] {
  const names = [...new Set(stretches.map(({ node }) => node))];
  if (name === undefined && names.length > 1)
    throw usage(command, `the archive has several nodes: choose one of ${names.join(", ")} with --name`);
  if (name !== undefined && !names.includes(name))
    throw usage(command, `the archive has no node ${name}, only ${names.join(", ") || "nothing"}`);
  return name === undefined ? stretches : stretches.filter(({ node }) => node === name);
}

function wantedOf(command: CommandSpec, at: string | undefined): Wanted {
  if (at === undefined) return undefined;
  if (/^\d+$/.test(at)) return { turn: Number(at) };
  // Without a time, JavaScript takes a day for one of Greenwich.
  const ms = Date.parse(/^\d{4}-\d\d-\d\d$/.test(at) ? `${at}T00:00` : at);
  if (!/^\d{4}-\d\d-\d\d/.test(at) || Number.isNaN(ms))
    throw usage(command, `--at ${JSON.stringify(at)} is neither a turn nor a time such as "2026-12-01 14:00"`);
  return { ms };
}
