/**
 * The retention policy: finds the objects that are not needed to restore any moment since a given time. These are whole
 * lines (folders with a gapless sequence of turns) that ended before that time, and in the other lines everything
 * before the last snapshot that is old enough. The newest line keeps its newest snapshot and the log after it, however
 * old they are.
 */
import { answersName } from "../log/disk/file-names.ts";
import {
  answersObjectOf,
  linesIn,
  logPieceOf,
  snapshotObjectOf,
  sortedChunkOf,
  sortedLabel,
  turnOfChunk,
} from "./archive-names.ts";
import type { ObjectStore, StoredObject } from "./object-store.ts";
import { readSnapshotObject } from "./snapshot-copy.ts";

export interface Superfluous {
  readonly folder: string;
  readonly name: string;
}

/**
 * Returns the objects in the order in which to remove them, so that the remainder is consistent at any time. `sinceMs`
 * is in ms since 1970.
 */
export async function superfluousObjects(store: ObjectStore, node: string, sinceMs: number): Promise<Superfluous[]> {
  const lines = linesIn(await store.folders()).filter((line) => line.node === node);
  const found: Superfluous[] = [];
  for (const [at, { folder }] of lines.entries()) {
    const next = lines[at + 1];
    const objects =
      next !== undefined && next.beganMs <= sinceMs
        ? [...(await store.list(folder, "snapshot-")), ...(await store.list(folder, ""))]
        : await beforeSnapshot(store, folder, sinceMs);
    for (const name of new Set(objects.map((object) => object.name))) found.push({ folder, name });
  }
  return found;
}

async function beforeSnapshot(store: ObjectStore, folder: string, sinceMs: number): Promise<StoredObject[]> {
  const snapshots = (await store.list(folder, "snapshot-")).map(snapshotObjectOf);
  const oldest = snapshots.findLast(({ ms }) => ms <= sinceMs);
  if (oldest === undefined) return [];
  const { answers, group, sorted } = await readSnapshotObject(store, folder, oldest);
  const labels = new Set([...(sorted?.archived ?? []), ...(sorted?.others ?? [])]);
  return [
    ...snapshots.filter(({ turn }) => turn < oldest.turn),
    ...(await store.list(folder, "part-")).filter((chunk) => turnOfChunk(chunk) < oldest.turn),
    // Keep the group before the snapshot: the next process needs it to check whether it can continue the line.
    ...(await store.list(folder, "log-")).map(logPieceOf).filter(({ last }) => last < oldest.first - 1),
    // Files that were archived later belong to the log after the snapshot.
    ...(await store.list(folder, "answers-"))
      .map(answersObjectOf)
      .filter(({ last, number }) => last <= group && !answers.includes(answersName(number))),
    ...(await store.list(folder, "sorted-"))
      .map(sortedChunkOf)
      .filter((chunk) => chunk.last <= group && !labels.has(sortedLabel(chunk))),
  ];
}
