/**
 * Opens a node's log at a start and builds a running kernel from it: examines the log, loads it, checks the app against
 * the data, and only then writes (K1, K8). Production and the simulator use the same code. Locks nothing and opens no
 * address: node.ts does that.
 */
import type { Kernel } from "../kernel/kernel.ts";
import type { TimeOfStep } from "../kernel/contract/kernel-input.ts";
import type { KernelEffect } from "../kernel/contract/kernel-effect.ts";
import { KernelLoader } from "../kernel/kernel-loader.ts";
import { openDataDirectory, type DataDirectory, type DataDirectoryOptions } from "../log/disk/data-directory.ts";
import type { Disk } from "../log/disk/disk.ts";
import { requireAnswerFiles } from "../log/writing/answer-files.ts";
import { examineTurnLog, type ExaminedLog, type OpenLogOptions } from "../log/reading/recover.ts";
import { requireSortedFiles } from "../log/sorted/whole-file.ts";
import { alwaysAsynchronous } from "../log/writing/sync-policy.ts";

export interface FoundLog extends Pick<ExaminedLog, "empty" | "lastTurn" | "bytes" | "begin"> {
  readonly directory: DataDirectory;
  load(loader: KernelLoader): void;
  /** Checks that the files exist in which the state keeps long answers for idempotency keys. Errors: MK_LOG_DAMAGED. */
  requireAnswers(kernel: Kernel): void;
  /** Checks the state's sorted files too. */
  requireFiles(kernel: Kernel): void;
}

/** Opens the directory, making its manifest if it has none, and reads the log without changing it. */
export function findLog(
  disk: Disk,
  where: DataDirectoryOptions,
  options: Omit<OpenLogOptions, "directory" | "salt" | "born">,
): FoundLog {
  const directory = openDataDirectory(disk, where);
  const { salt, born } = directory.manifest;
  const { snapshot, records, ...examined } = examineTurnLog(disk, {
    ...options,
    ...(disk.isInOrder && { syncPolicy: alwaysAsynchronous }),
    directory: where.path,
    salt,
    born,
  });
  const requireAnswers = ({ view }: Kernel): void =>
    requireAnswerFiles(disk, where.path, view.state.answers?.files.keys() ?? []);
  return {
    ...examined,
    directory,
    requireAnswers,
    requireFiles(kernel) {
      requireSortedFiles(disk, where.path, kernel.view.state.sorted?.files ?? []);
      requireAnswers(kernel);
    },
    load(loader) {
      for (const chunk of snapshot?.chunks() ?? []) loader.snapshotChunk(chunk);
      for (const entry of records) loader.records(entry.bytes);
    },
  };
}

/**
 * Returns the effects of the recovered kernel, or undefined if the node still has to be born. If an upgrade is refused
 * or throws, that happens here, before the first write, so the directory stays as it was, to the byte.
 */
export function recover(kernel: Kernel, found: FoundLog | undefined, time: TimeOfStep): KernelEffect[] | undefined {
  if (found === undefined || found.empty) return undefined;
  const loader = new KernelLoader(kernel);
  found.load(loader);
  const effects = loader.finish(time);
  found.requireFiles(kernel);
  return effects;
}
