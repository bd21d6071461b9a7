/**
 * Reads every object that a restore may need, and names those that are damaged or missing. A *stretch* is a range of
 * turns that the archive can restore (stretches.ts). A *label* identifies a sorted file (archive-names.ts).
 */
import { MaceKenError } from "../base/error.ts";
import type { SortedFileId } from "../base/sorted-files.ts";
import { sortedLabel } from "./archive-names.ts";
import { getChecked, type ObjectStore, type StoredObject } from "./object-store.ts";
import { readSnapshotObject } from "./snapshot-copy.ts";
import { sortedFilesIn, sortedMissing } from "./sorted-chunks.ts";
import type { Stretch } from "./stretches.ts";

const readAtOnce = 16;
/** Chunks of sorted files are large, so fewer are in memory at a time. */
const sortedAtOnce = 4;

export interface ArchiveCheckOptions {
  /** Called with the size of each object. */
  onRead?(bytes: number): void;
  /** Returns the sorted files that the last state of a stretch lists. No object's name says that. */
  lastListed?(stretch: Stretch): Promise<readonly SortedFileId[]>;
}

/** Returns the errors of single objects. Throws MK_ARCHIVE_UNAVAILABLE. */
export async function checkArchive(
  store: ObjectStore,
  stretches: readonly Stretch[],
  { onRead = () => {}, lastListed }: ArchiveCheckOptions = {},
): Promise<MaceKenError[]> {
  const problems: MaceKenError[] = [];
  const check = async (action: () => Promise<unknown>): Promise<void> => {
    try {
      await action();
    } catch (error) {
      if (!(error instanceof MaceKenError) || error.code === "MK_ARCHIVE_UNAVAILABLE") throw error;
      problems.push(error);
    }
  };
  const read = async (folder: string, name: string): Promise<void> =>
    onRead((await getChecked(store, folder, name)).length);
  const checkAll = async (folder: string, names: readonly string[], atOnce = readAtOnce): Promise<void> => {
    for (let at = 0; at < names.length; at += atOnce)
      await Promise.all(names.slice(at, at + atOnce).map((name) => check(() => read(folder, name))));
  };
  /** The sorted files that were in each folder when one of its snapshots was taken. */
  const expected = new Map<string, Set<string>>();
  for (const { folder, pieces, snapshots } of stretches) {
    const labels = expected.get(folder) ?? new Set<string>();
    expected.set(folder, labels);
    await checkAll(folder, namesOf(pieces));
    for (const snapshot of snapshots)
      await check(async () => {
        const { parts, sorted } = await readSnapshotObject(store, folder, snapshot);
        for (const label of sorted?.archived ?? []) labels.add(label);
        await checkAll(folder, parts);
      });
  }
  for (const [folder, labels] of expected) {
    await checkAll(folder, namesOf(await store.list(folder, "answers-")));
    const files = await sortedFilesIn(store, folder);
    // A state can be loaded only from objects that are whole.
    if (files.size > 0 && problems.length === 0 && lastListed !== undefined)
      await check(async () => {
        for (const id of await lastListed(stretches.findLast((each) => each.folder === folder)!))
          labels.add(sortedLabel(id));
      });
    for (const [label, { hasGap }] of files) if (hasGap) labels.add(label);
    for (const label of labels)
      if (files.get(label)?.isComplete !== true) problems.push(sortedMissing(folder, label, files.get(label)));
    // A file without its last chunk was given up, or is being uploaded.
    const chunks = [...files.values()].flatMap((file) => (file.isComplete ? file.chunks : []));
    await checkAll(folder, namesOf(chunks), sortedAtOnce);
  }
  return problems;
}

function namesOf(objects: readonly StoredObject[]): string[] {
  return objects.map(({ name }) => name);
}
