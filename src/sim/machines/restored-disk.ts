/**
 * What `maceken backup` and `maceken restore` do, on simulated disks: the node goes on from older data as a new
 * incarnation, so its peers learn that it has lost what came after.
 */
import { readManifest, writeManifest } from "../../log/disk/data-directory.ts";
import type { MemoryDisk } from "./memory-disk.ts";

/** Where each simulated node has its data directory. */
export const dataPath = "/data";

/** A disk with the data directory of a backup, for a node that is `incarnation` from now on. The backup does not change. */
export function restoredDisk(backup: MemoryDisk, incarnation: string): MemoryDisk {
  const disk = backup.crash(() => true);
  const manifest = disk.kind(dataPath) === null ? null : readManifest(disk, dataPath);
  // A node that was not born yet has nothing to go on from.
  if (manifest?.born === true) writeManifest(disk, dataPath, { ...manifest, restoredAs: incarnation });
  return disk;
}
