/**
 * `maceken restore --log URL`: after a database was restored to an earlier time, all nodes whose logs it has continue as new
 * incarnations. Otherwise they would give numbers to messages that their peers have already seen, and these would be lost.
 */
import { ensureDirectory, readManifest, writeManifest } from "../../log/disk/data-directory.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { randomName } from "../../node/process/random-name.ts";

/** Returns the names of the nodes. Errors: MK_DIRECTORY_LOCKED if one of them runs, and those of a start. */
export async function renewAll(log: string): Promise<string[]> {
  const { findDatabase, nodesOf, OwnedLog } = await import("../../database/owned-log.ts");
  const names = await nodesOf(log);
  // All must have stopped before the first is changed. Whoever starts one meanwhile is refused.
  const owned = [];
  try {
    for (const name of names) {
      const found = await findDatabase(log, name, 0);
      owned.push({ directory: found.directory, log: await OwnedLog.open(found, () => {}, true) });
    }
    for (const { directory, log: each } of owned) {
      const { disk } = each;
      ensureDirectory(disk, directory);
      const manifest = readManifest(disk, directory);
      if (manifest === null || !manifest.born) continue;
      const renewed = { ...manifest, restoredAs: randomName("hex") };
      withLogErrors(() => writeManifest(disk, directory, renewed));
      await each.store();
      await each.acceptLoss();
    }
  } finally {
    for (const { log: each } of owned) await each.release();
  }
  return names;
}
