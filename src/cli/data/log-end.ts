/** Describes how a log ends, so that two logs can be checked for having the same turns. Loads no heap, and changes nothing. */
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { requireDirectory, requireIntactLog, kernelWithoutApp } from "../../observe/log/read-directory.ts";
import { createHash } from "node:crypto";
import { KernelLoader } from "../../kernel/kernel-loader.ts";
import { LogFollower } from "../../log/reading/log-follower.ts";

/** How a log ends, so that two logs can be checked for having the same turns. */
export interface LogEnd {
  /** Equal for a log and its backup, as long as no turn is added to the log. */
  readonly fingerprint: string;
  /** Whether the last process has stopped cleanly. */
  readonly isClean: boolean;
  readonly turn: number;
  /** When the log became a backup; undefined if it is none. */
  readonly backupMs: number | undefined;
}

/** Loads no heap. Errors: those of reading a log. Damage is an error, because it may hide later turns. */
export function readLogEnd(path: string): LogEnd {
  const disk = new NodeDisk();
  const { directory, manifest } = requireDirectory(disk, path);
  requireIntactLog(disk, directory, manifest, path);
  const kernel = kernelWithoutApp(manifest);
  const loader = new KernelLoader(kernel, { skipsHeap: true });
  const log = new LogFollower(disk, directory, manifest.salt);
  const snapshotHash = createHash("sha256");
  for (const chunk of log.chunks()) {
    loader.snapshotChunk(chunk);
    snapshotHash.update(chunk);
  }
  let lastEntry: Uint8Array | undefined;
  for (const { bytes } of log.entries()) {
    loader.records(bytes);
    lastEntry = bytes;
  }
  // Copies of a directory that have run separately differ in the times or the content of their last records.
  const hash = lastEntry === undefined ? snapshotHash : createHash("sha256").update(lastEntry);
  const { name, salt, restoredAs, backup } = manifest;
  const { ended, beganAt } = kernel.view.ledger;
  hash.update(JSON.stringify([name, salt, restoredAs, kernel.view.executed, beganAt, loader.nowMs]));
  return { fingerprint: hash.digest("hex"), isClean: ended, turn: kernel.view.executed, backupMs: backup?.wallMs };
}
