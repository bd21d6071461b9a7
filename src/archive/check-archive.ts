/**
 * Checks that every turn which an archive offers can be restored, and names the objects that are damaged or missing. It
 * fetches each snapshot with its log as a restore does, has the turns loaded, and checks the files that any of them names.
 * Objects that no restore needs are not read. A *stretch* is a range of turns that the archive offers (stretches.ts).
 */
import { MaceKenError } from "../base/error.ts";
import { nameOfPart } from "../base/part.ts";
import { readManifest } from "../log/disk/data-directory.ts";
import { NodeDisk, removeTree } from "../log/disk/disk-node.ts";
import { withLogErrors } from "../log/disk/log-error.ts";
import { makeTemporaryDirectory } from "../log/disk/temporary-directory-node.ts";
import type { SnapshotObject } from "./archive-names.ts";
import { damagedBeforeUpload, ObjectCheck } from "./check-objects.ts";
import { fetchMoment } from "./fetch-moment.ts";
import { withOwners } from "./line-owners.ts";
import { archiveDamaged, type ObjectStore, problemOf } from "./object-store.ts";
import {
  type FileListing,
  listFiles,
  namedBySnapshot,
  type NamedFiles,
  neededFiles,
  neededPieces,
  snapshotNeeds,
} from "./restore-needs.ts";
import { readSnapshotObject } from "./snapshot-copy.ts";
import { type ArchiveSurvey, formatStranded, type Stretch } from "./stretches.ts";

const readAtOnce = 16;

export interface LoadedTurns extends NamedFiles {
  /** Given if the log is that of a part. */
  readonly part: { readonly index: number; readonly count: number } | undefined;
}

export interface ArchiveCheckPorts {
  /** Where snapshots and their logs are put, one at a time. */
  readonly temporary: string;
  /** Loads a fetched log, and returns the files that the states from `firstTurn` on name. Errors: those of a restore. */
  loadTurns(directory: string, firstTurn: number): Promise<LoadedTurns>;
}

/** Returns the errors of single objects. Throws MK_ARCHIVE_UNAVAILABLE. */
export async function checkArchive(
  store: ObjectStore,
  survey: ArchiveSurvey,
  ports: ArchiveCheckPorts,
): Promise<MaceKenError[]> {
  const objects = new ObjectCheck(store, readAtOnce);
  const problems: MaceKenError[] = [];
  /** A running node may have removed an expired snapshot, and what only that snapshot needs, during the check. */
  const addUnlessExpired = async (folder: string, { name }: SnapshotObject, found: readonly MaceKenError[]) => {
    if (found.length > 0 && (await store.list(folder, name)).length > 0) problems.push(...found);
  };
  for (const stranded of survey.stranded) {
    const { folder, hole, snapshot } = stranded;
    if (hole !== undefined) problems.push(archiveDamaged(formatStranded(stranded)));
    if (snapshot === undefined) continue;
    const problem = await problemOf(async () => {
      for (const error of (await snapshotNeeds(store, folder, snapshot)).missing) throw error;
    });
    await addUnlessExpired(folder, snapshot, problem === undefined ? [] : [problem]);
  }
  for (const stretch of survey.stretches) {
    const listing = await listFiles(store, stretch.folder);
    for (const [at, snapshot] of stretch.snapshots.entries()) {
      const lastTurn = (stretch.snapshots[at + 1]?.turn ?? stretch.to.turn + 1) - 1;
      if (lastTurn < snapshot.turn) continue;
      const found = await checkTurns({ ...ports, store, survey, objects, stretch, listing, snapshot, lastTurn });
      await addUnlessExpired(stretch.folder, snapshot, found);
    }
  }
  if (problems.length === 0) problems.push(...(await unrestorableNodes(store, survey)));
  return [...new Map(problems.map((problem) => [problem.message, problem])).values()];
}

/** An unfinished line is no damage, unless its node has nothing else. */
async function unrestorableNodes(store: ObjectStore, survey: ArchiveSurvey): Promise<MaceKenError[]> {
  if (survey.lines.length === 0)
    return [
      new MaceKenError("MK_ARCHIVE_DAMAGED", `nothing can be restored, because ${store.shown} has no archive`, {
        remedy: "Check the path or the prefix, that the volume is mounted, and that the node runs with this --archive.",
      }),
    ];
  const lines = await withOwners(store, survey.lines);
  const whole = lines.filter((line) => survey.stretches.some(({ folder }) => folder === line.folder));
  return lines
    .filter(({ node, owner }) => !whole.some((each) => each.node === node && (owner ?? each.owner) === each.owner))
    .map(({ folder, node }) => {
      const hasSnapshot = survey.stranded.some((each) => each.folder === folder && each.snapshot !== undefined);
      const missing = `${folder}/${hasSnapshot ? "log" : "snapshot"}-…`;
      return new MaceKenError("MK_ARCHIVE_DAMAGED", `nothing of ${node} can be restored: ${missing} is missing`, {
        remedy: "If the node has just begun to archive, try again later. If it no longer exists, remove that folder.",
      });
    });
}

/** The turns from that of the snapshot up to `lastTurn`. */
interface TurnsToCheck extends ArchiveCheckPorts {
  readonly store: ObjectStore;
  readonly survey: ArchiveSurvey;
  readonly objects: ObjectCheck;
  readonly stretch: Stretch;
  readonly listing: FileListing;
  readonly snapshot: SnapshotObject;
  readonly lastTurn: number;
}

async function checkTurns(turns: TurnsToCheck): Promise<MaceKenError[]> {
  const { store, objects, stretch, listing, snapshot, lastTurn } = turns;
  const { folder } = stretch;
  const disk = new NodeDisk();
  const directory = makeTemporaryDirectory(turns.temporary, "restore");
  let problems: MaceKenError[] = [];
  try {
    const failure = await problemOf(async () => {
      await fetchMoment(store, stretch, { turn: lastTurn }, disk, directory);
      const loaded = await turns.loadTurns(directory, snapshot.turn);
      problems = await objects.files(folder, neededFiles(listing, loaded), readManifest(disk, directory)!.salt);
      problems.push(...missingParts(turns, loaded));
    });
    if (failure === undefined) return problems;
    return [damagedBeforeUpload(`the state of ${folder}/${snapshot.name}`, failure), ...(await withoutLoading(turns))];
  } finally {
    withLogErrors(() => removeTree(directory));
  }
}

/** A restore ends at the first damaged object. This finds the others. */
async function withoutLoading({
  store,
  objects,
  stretch,
  listing,
  snapshot,
  lastTurn,
}: TurnsToCheck): Promise<MaceKenError[]> {
  const { folder, pieces } = stretch;
  const log = neededPieces(snapshot, pieces, ({ turn }) => turn >= lastTurn).map(({ name }) => name);
  const problems = await objects.objects(folder, log);
  await problemOf(async () => {
    const content = await readSnapshotObject(store, folder, snapshot);
    problems.push(...(await objects.objects(folder, content.parts)));
    problems.push(...(await objects.files(folder, neededFiles(listing, namedBySnapshot(content)))));
  });
  return problems;
}

/** A part is restored only together with the others. */
function missingParts({ survey, stretch: { node } }: TurnsToCheck, { part }: LoadedTurns): MaceKenError[] {
  if (part === undefined) return [];
  const whole = part.index === 0 ? node : node.slice(0, node.lastIndexOf("."));
  return Array.from({ length: part.count }, (_, index) => index)
    .filter((index) => !survey.lines.some((line) => line.node === nameOfPart(whole, index)))
    .map((index) => partMissing(whole, index));
}

export function partMissing(node: string, index: number): MaceKenError {
  return archiveDamaged(`part ${index} of ${node} is missing in the archive`);
}
