/** Reads every object that a restore may need, and names those that are damaged or missing. */
import { MaceKenError } from "../base/error.ts";
import { getChecked, type ObjectStore } from "./object-store.ts";
import { readSnapshotObject } from "./snapshot-copy.ts";
import type { Stretch } from "./stretches.ts";

const readAtOnce = 16;

/** Returns the errors of single objects. Throws MK_ARCHIVE_UNAVAILABLE. */
export async function checkArchive(store: ObjectStore, stretches: readonly Stretch[]): Promise<MaceKenError[]> {
  const problems: MaceKenError[] = [];
  const check = async (action: () => Promise<unknown>): Promise<void> => {
    try {
      await action();
    } catch (error) {
      if (!(error instanceof MaceKenError) || error.code === "MK_ARCHIVE_UNAVAILABLE") throw error;
      problems.push(error);
    }
  };
  const checkAll = async (folder: string, names: readonly string[]): Promise<void> => {
    for (let at = 0; at < names.length; at += readAtOnce)
      await Promise.all(names.slice(at, at + readAtOnce).map((name) => check(() => getChecked(store, folder, name))));
  };
  for (const { folder, pieces, snapshots } of stretches) {
    await checkAll(
      folder,
      pieces.map(({ name }) => name),
    );
    for (const snapshot of snapshots)
      await check(async () => checkAll(folder, (await readSnapshotObject(store, folder, snapshot)).parts));
  }
  for (const folder of new Set(stretches.map((stretch) => stretch.folder)))
    await checkAll(
      folder,
      (await store.list(folder, "answers-")).map(({ name }) => name),
    );
  return problems;
}
