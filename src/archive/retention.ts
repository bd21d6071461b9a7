/**
 * The retention policy: finds the objects that are not needed to restore any moment since a given time. These are whole
 * lines (folders with a gapless sequence of turns) that a later line had replaced by that time, and in the other lines
 * everything before the last snapshot that is old enough. The open line keeps its newest snapshot and the log after it,
 * however old they are. The lines of other nodes, and those that began after the open one, are left alone.
 *
 * The snapshot that takes the place of older turns is their *successor*. Nothing expires until all that the successor needs
 * has been read back and found whole.
 */
import type { MaceKenError } from "../base/error.ts";
import { type ArchiveLine, isFirstChunk, linesIn, type SnapshotObject } from "./archive-names.ts";
import { ObjectCheck } from "./check-objects.ts";
import { withOwners } from "./line-owners.ts";
import { archiveDamaged, type ObjectStore, problemOf } from "./object-store.ts";
import {
  listPieces,
  listSnapshots,
  namedBySnapshot,
  type SnapshotNeeds,
  snapshotNeeds,
  supersededBy,
} from "./restore-needs.ts";
import { readSnapshotObject } from "./snapshot-copy.ts";

export interface Superfluous {
  readonly folder: string;
  readonly name: string;
}

/** The check runs in the node's process, so it keeps few objects in memory. */
const readAtOnce = 2;

export function successorCheck(store: ObjectStore): ObjectCheck {
  return new ObjectCheck(store, readAtOnce);
}

/**
 * Returns the objects in the order in which to remove them, so that the remainder is consistent at any time. `open` has the
 * line to which each part of a node writes, because the older turns of one part are of no use without those of the others.
 * `sinceMs` is in ms since 1970. Errors: MK_ARCHIVE_UNAVAILABLE, and the damage of a successor.
 */
export async function superfluousObjects(
  store: ObjectStore,
  open: readonly ArchiveLine[],
  sinceMs: number,
  check = successorCheck(store),
): Promise<Superfluous[]> {
  const all = linesIn(await store.folders());
  const found: Superfluous[][] = [];
  for (const line of open) {
    const earlier = all.filter(({ node, beganMs }) => node === line.node && beganMs < line.beganMs);
    if (earlier.length > 0 && line.beganMs <= sinceMs && (await listSnapshots(store, line.folder)).length === 0)
      throw archiveDamaged(`${line.folder} has no snapshot yet`);
    const lines = await withOwners(store, [...earlier, line]);
    const { owner } = lines.at(-1)!;
    const own = owner === undefined ? [line] : lines.filter((each) => each.owner === owner);
    found.push(await superfluousIn(store, own, sinceMs, check));
  }
  return found.flat();
}

async function superfluousIn(
  store: ObjectStore,
  lines: readonly ArchiveLine[],
  sinceMs: number,
  check: ObjectCheck,
): Promise<Superfluous[]> {
  const found: Superfluous[][] = [];
  let isReplaced = false;
  for (const [at, { folder, beganMs }] of [...lines.entries()].reverse()) {
    const snapshots = await listSnapshots(store, folder);
    const add = (objects: readonly { readonly name: string }[]): void => {
      found.unshift(Array.from(new Set(objects.map(({ name }) => name)), (name) => ({ folder, name })));
    };
    if (isReplaced) {
      // The node that this one was copied from may still write to the line, or a clock may have been wrong.
      if ([...snapshots, ...(await listPieces(store, folder))].some(({ ms }) => ms > sinceMs)) continue;
      // The first chunks go last, because they say whose line this is.
      const objects = await store.list(folder, "");
      add([...snapshots, ...objects.filter((each) => !isFirstChunk(each)), ...objects.filter(isFirstChunk)]);
      continue;
    }
    const replacesLines = at > 0 && beganMs <= sinceMs;
    const [oldest] = snapshots;
    const successor = snapshots.findLast(({ ms }) => ms <= sinceMs) ?? (replacesLines ? oldest : undefined);
    if (successor === undefined) continue;
    const needs = await snapshotNeeds(store, folder, successor);
    if (replacesLines) await requireWhole(check, needs);
    else if (successor !== oldest) await requireWhole(check, await withoutFilesOf(store, oldest!, needs));
    if (successor.ms <= sinceMs) add(await supersededBy(store, needs));
    isReplaced = replacesLines;
  }
  return found.flat();
}

/**
 * Leaves out the sorted files that an earlier snapshot needs too. If one of them is damaged, the turns between the two
 * snapshots are no better than the successor. So each file is read back once, and not for each snapshot.
 */
async function withoutFilesOf(
  store: ObjectStore,
  earlier: SnapshotObject,
  needs: SnapshotNeeds,
): Promise<SnapshotNeeds> {
  const sorted = new Map(needs.sorted);
  await problemOf(async () => {
    for (const label of namedBySnapshot(await readSnapshotObject(store, needs.folder, earlier)).sorted)
      sorted.delete(label);
  });
  return { ...needs, sorted };
}

async function requireWhole(check: ObjectCheck, needs: SnapshotNeeds): Promise<void> {
  const { folder, content, pieces, missing, hasLog } = needs;
  const refuse = ([problem]: readonly MaceKenError[]): void => {
    if (problem !== undefined) throw problem;
  };
  refuse(missing);
  if (!hasLog) throw archiveDamaged(`${folder} has no log yet`);
  refuse(await check.objects(folder, [...content.parts, ...pieces.map(({ name }) => name)]));
  refuse(await check.files(folder, needs));
}
