/**
 * Says which objects of an archive a restore needs. Restoring, verifying, uploading and retention all ask here.
 *
 * The state after a turn needs a snapshot with its chunks, the log from that snapshot up to the turn, and the files that the
 * state names: sorted files, and files of long answers. Only a loaded state gives those names exactly. The thread of a running
 * node has no memory for a second state, so it goes by the files that the node had when the snapshot was archived, which
 * include those of the snapshot's turn.
 */
import type { MaceKenError } from "../base/error.ts";
import { answersName } from "../log/disk/file-names.ts";
import {
  type AnswersObject,
  answersObjectOf,
  beforeGroup,
  chunkPrefix,
  type LogPiece,
  logPieceOf,
  type Moment,
  type SnapshotObject,
  snapshotObjectOf,
  type SortedChunk,
  sortedChunkOf,
  sortedLabel,
  turnInName,
} from "./archive-names.ts";
import { archiveDamaged, type ObjectStore, objectMissing, type StoredObject } from "./object-store.ts";
import { readSnapshotObject, type SnapshotContent } from "./snapshot-copy.ts";
import { type ArchivedSorted, assembleSorted } from "./sorted-chunks.ts";

// ---- What a folder has. A node uploads an object after those that it needs, so a reader lists snapshots first, then the
// log, and files last. All listings throw MK_ARCHIVE_UNAVAILABLE.

export async function listSnapshots(store: ObjectStore, folder: string): Promise<SnapshotObject[]> {
  return (await store.list(folder, "snapshot-")).map(snapshotObjectOf);
}

/** Leaves out the pieces that end before `fromGroup`. */
export async function listPieces(store: ObjectStore, folder: string, fromGroup = 0): Promise<LogPiece[]> {
  return (await store.list(folder, "log-", fromGroup > 0 ? beforeGroup(fromGroup) : "")).map(logPieceOf);
}

export interface FileListing {
  readonly folder: string;
  readonly answers: readonly AnswersObject[];
  /** The chunks of each sorted file, by its label. */
  readonly sorted: ReadonlyMap<string, readonly SortedChunk[]>;
}

export async function listFiles(store: ObjectStore, folder: string): Promise<FileListing> {
  const answers = (await store.list(folder, "answers-")).map(answersObjectOf);
  return {
    folder,
    answers,
    sorted: Map.groupBy((await store.list(folder, "sorted-")).map(sortedChunkOf), sortedLabel),
  };
}

// ---- The log

export interface LogAfter {
  /** The pieces from the snapshot on, as far as they have no hole. They may overlap. */
  readonly pieces: readonly LogPiece[];
  /** The first group after them. */
  readonly nextGroup: number;
  /** The first piece behind a hole; undefined if no piece is left. */
  readonly behind: LogPiece | undefined;
}

/** The piece with the group before the snapshot is included, because it shows that the log has reached the snapshot. */
export function logAfter(snapshot: SnapshotObject, all: readonly LogPiece[]): LogAfter {
  const pieces: LogPiece[] = [];
  let nextGroup = snapshot.first;
  for (const piece of all) {
    if (piece.last < snapshot.first - 1) continue;
    if (piece.first > nextGroup) return { pieces, nextGroup, behind: piece };
    pieces.push(piece);
    nextGroup = piece.last + 1;
  }
  return { pieces, nextGroup, behind: undefined };
}

/** The pieces that a restore from this snapshot reads, up to the first for which `isReached` is true. */
export function neededPieces(
  snapshot: SnapshotObject,
  all: readonly LogPiece[],
  isReached: (moment: Moment) => boolean,
): LogPiece[] {
  const pieces = logAfter(snapshot, all).pieces.filter(({ last }) => last >= snapshot.first);
  const end = pieces.findIndex(isReached);
  return end < 0 ? pieces : pieces.slice(0, end + 1);
}

/** Says which groups are missing after these pieces. */
export function formatMissingLog(folder: string, { nextGroup, behind }: LogAfter): string {
  const groups = behind === undefined ? `from group ${nextGroup} on` : `groups ${nextGroup} to ${behind.first - 1}`;
  return `${folder}/log-…, the log ${behind === undefined ? "" : "of "}${groups}, is missing in the archive`;
}

// ---- The files that a state names

export interface NamedFiles {
  /** The numbers of the files of answers. */
  readonly answers: Iterable<number>;
  /** The labels of the sorted files (`sortedLabel`). */
  readonly sorted: Iterable<string>;
}

export interface NeededFiles {
  readonly answers: readonly AnswersObject[];
  /** The complete files, by their labels. */
  readonly sorted: ReadonlyMap<string, ArchivedSorted>;
  readonly missing: readonly MaceKenError[];
}

export function neededFiles({ folder, ...there }: FileListing, named: NamedFiles): NeededFiles {
  const missing: MaceKenError[] = [];
  // The latest file with a number counts: a number is used again if a crash lost the record that would have named the file.
  const latest = new Map(there.answers.map((object) => [object.number, object]));
  const answers: AnswersObject[] = [];
  for (const number of named.answers) {
    const object = latest.get(number);
    if (object === undefined) missing.push(archiveDamaged(`${folder}/answers-…-${number} is missing in the archive`));
    else answers.push(object);
  }
  const sorted = new Map<string, ArchivedSorted>();
  for (const label of named.sorted) {
    const file = assembleSorted(there.sorted.get(label));
    const from = there.sorted.has(label) ? ` from byte ${file.bytes} on` : "";
    if (file.isComplete) sorted.set(label, file);
    else
      missing.push(archiveDamaged(`${folder}/${label}-…, a file with sleeping keys, is missing in the archive${from}`));
  }
  return { answers, sorted, missing };
}

/** The files that the state of a snapshot's turn may name. */
export function namedBySnapshot({ answers, sorted }: SnapshotContent): NamedFiles {
  return { answers: answers.map((name) => Number(name.slice(name.indexOf("-") + 1))), sorted: sorted?.archived ?? [] };
}

// ---- The turn of a snapshot, without loading it

export interface SnapshotNeeds extends NeededFiles {
  readonly folder: string;
  readonly snapshot: SnapshotObject;
  readonly content: SnapshotContent;
  readonly pieces: readonly LogPiece[];
  /** False if no piece has reached the snapshot. The archive does not offer its turn then. */
  readonly hasLog: boolean;
}

/**
 * What a restore of the snapshot's own turn needs, and which of these objects are not there. Reads only the snapshot's
 * object. With `lastGroup`, the log must also go on to that group. Errors: those of `readSnapshotObject`.
 */
export async function snapshotNeeds(
  store: ObjectStore,
  folder: string,
  snapshot: SnapshotObject,
  lastGroup = 0,
): Promise<SnapshotNeeds> {
  const content = await readSnapshotObject(store, folder, snapshot);
  const chunks = new Set((await store.list(folder, chunkPrefix(snapshot.turn))).map(({ name }) => name));
  const missing = content.parts.filter((name) => !chunks.has(name)).map((name) => objectMissing(store, folder, name));
  const log = logAfter(snapshot, await listPieces(store, folder, snapshot.first - 1));
  // The first snapshot of a folder may be archived before any piece.
  const reached = log.pieces.at(-1)?.last ?? snapshot.first - 2;
  if (reached < Math.max(content.group, lastGroup)) missing.push(archiveDamaged(formatMissingLog(folder, log)));
  const files = neededFiles(await listFiles(store, folder), namedBySnapshot(content));
  const pieces = neededPieces(snapshot, log.pieces, ({ turn }) => turn >= snapshot.turn);
  const hasLog = log.pieces.length > 0;
  return { ...files, folder, snapshot, content, pieces, hasLog, missing: [...missing, ...files.missing] };
}

/** The objects of the folder that neither the snapshot's turn nor a later one needs. The snapshots come first. */
export async function supersededBy(
  store: ObjectStore,
  { folder, snapshot, content }: SnapshotNeeds,
): Promise<StoredObject[]> {
  const { answers, sorted } = await listFiles(store, folder);
  const labels = new Set([...(content.sorted?.archived ?? []), ...(content.sorted?.others ?? [])]);
  // Files that were archived later belong to the log after the snapshot.
  const isOlder = ({ last }: { readonly last: number }): boolean => last <= content.group;
  return [
    ...(await listSnapshots(store, folder)).filter(({ turn }) => turn < snapshot.turn),
    ...(await store.list(folder, "part-")).filter((chunk) => turnInName(chunk) < snapshot.turn),
    // Keep the group before the snapshot: the next process needs it to check whether it can continue the line.
    ...(await listPieces(store, folder)).filter(({ last }) => last < snapshot.first - 1),
    ...answers.filter((object) => isOlder(object) && !content.answers.includes(answersName(object.number))),
    ...[...sorted].flatMap(([label, chunks]) => (labels.has(label) || !chunks.every(isOlder) ? [] : chunks)),
  ];
}
