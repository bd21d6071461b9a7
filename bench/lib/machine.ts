/** The machine and the disk of a run: figures without them say nothing. */
import { statfsSync } from "node:fs";
import { availableParallelism, cpus, loadavg, release, totalmem, type } from "node:os";
import { setTimeout as delay } from "node:timers/promises";

export interface Machine {
  readonly processor: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly system: string;
  readonly node: string;
  readonly fileSystem: string;
  /** Of the last minute, before the suite began: above a few tenths the figures are somebody else's too. */
  readonly loadBefore: number;
}

/** Linux' magic numbers of the file systems one meets; others are shown as they are. */
const fileSystems: Readonly<Record<number, string>> = {
  61267: "ext2/3/4",
  1481003842: "xfs",
  2435016766: "btrfs",
  16914836: "tmpfs",
  2035054128: "overlayfs",
  801189825: "zfs",
  26985: "nfs",
  4076150800: "f2fs",
};
const inMemory = new Set(["tmpfs"]);

export function describeMachine(directory: string): Machine {
  return {
    processor: cpus()[0]?.model ?? "unknown",
    cores: availableParallelism(),
    memoryGiB: Math.round((totalmem() / 2 ** 30) * 10) / 10,
    system: `${type()} ${release()}`,
    node: process.version,
    fileSystem: fileSystemOf(directory),
    loadBefore: Math.round(loadavg()[0]! * 100) / 100,
  };
}

function fileSystemOf(directory: string): string {
  const { type: magic } = statfsSync(directory);
  return fileSystems[magic] ?? `0x${magic.toString(16)}`;
}

/** A sync of a file system in memory costs nothing and means nothing. */
export function syncsMean(machine: Machine): boolean {
  return !inMemory.has(machine.fileSystem);
}

/** How many cores all programs keep busy during the next milliseconds. Unlike the load, this does not remember a run that has just ended. */
export async function busyCores(durationMs: number): Promise<number> {
  const busyMs = (): number => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);
  const beforeMs = busyMs();
  await delay(durationMs);
  return (busyMs() - beforeMs) / durationMs;
}
