/** What the world needs of a node's sorted files. plain-sorted-files.ts and logged-sorted-files.ts implement it, one for each disk. */
import type { SortedReader } from "#maceken/base/sorted-files.js";
import type { KernelEffect } from "#maceken/kernel/contract/kernel-effect.js";
import type { KernelInput } from "#maceken/kernel/contract/kernel-input.js";
import { listLogFiles, sortedName } from "#maceken/log/disk/file-names.js";
import type { TestDisk } from "../test-disk.ts";

/** The data directory on every disk of the world. */
export const directory = "/data";
/** Each process allocates its block cache, and a campaign starts many thousands of processes. */
export const cacheBytes = 256 * 1024;

export type SortedEffect = Extract<KernelEffect, { kind: "writeSorted" | "mergeSorted" | "keepSorted" | "prefetch" }>;

export interface SortedStoragePorts {
  /** Sends the kernel an input that says that a write, merge or prefetch has ended. */
  report(input: KernelInput): void;
  /** Whether the last durable record of the plain disk lists this file. */
  isDurablyListed(file: number): boolean;
}

export interface SortedStorage {
  /** The disk that has the files now. */
  readonly disk: TestDisk;
  /** The reader of the present process. */
  readonly reader: SortedReader;
  /** While this is set, a read that may defer does so until it has been prefetched. */
  isSlow: boolean;
  /** Called when a process starts, before its kernel is constructed. */
  open(ports: SortedStoragePorts): void;
  perform(effect: SortedEffect): void;
  /** Called before the kernel gets an input. */
  beforeStep?(input: KernelInput): void;
  /** Called when the process has died. */
  crash?(): void;
}

export function sortedPath(number: number): string {
  return `${directory}/${sortedName(number)}`;
}

export function sortedFileNumbers(disk: TestDisk): number[] {
  return listLogFiles(disk, directory).sorted.map(({ number }) => number);
}
