/**
 * What the judges see of a node's sorted files. They read each listed file whole from the disk, once in each process, and
 * merge the files themselves. So they neither rely on the node's reader, nor fill its cache.
 */
import { MaceKenError } from "#maceken/base/error.js";
import type { SortedEntry, SortedFileInfo } from "#maceken/base/sorted-files.js";
import type { KernelCore } from "#maceken/kernel/kernel-core.js";
import { readSortedFile } from "../../log/sorted-reading.ts";
import { nameInSleeperKey } from "#maceken/turn/sorted/sleeper-format.js";
import type { SimulatedNode } from "../../lib/kernel-world/simulated-node.ts";
import { directory, sortedFileNumbers } from "../../lib/kernel-world/sorted-storage.ts";

interface MergedFiles {
  readonly files: readonly SortedFileInfo[];
  readonly entriesByFile: ReadonlyMap<number, readonly SortedEntry[]>;
  /** The keys of the live entries, and those entries as a text. */
  readonly keys: readonly string[];
  readonly text: string;
}

const noFiles: readonly SortedFileInfo[] = [];
const lastMerged = new WeakMap<KernelCore, MergedFiles>();

function mergedFilesOf(node: SimulatedNode): MergedFiles {
  const kernel = node.kernel!;
  const files = kernel.state.sorted?.files ?? noFiles;
  const known = lastMerged.get(kernel);
  if (known?.files === files) return known;
  const entriesByFile = new Map<number, readonly SortedEntry[]>();
  const live = new Map<string, Uint8Array>();
  for (const file of files.toReversed()) {
    const entries = known?.entriesByFile.get(file.number) ?? [
      ...readSortedFile(node.options.sorted!.disk, directory, file),
    ];
    entriesByFile.set(file.number, entries);
    for (const [key, value] of entries) {
      if (value === null) live.delete(key);
      else live.set(key, value);
    }
  }
  const keys = [...live.keys()].sort();
  const text = keys.map((key) => `\n${key}: ${Buffer.from(live.get(key)!).toString("latin1")}`).join("");
  const merged = { files, entriesByFile, keys, text };
  lastMerged.set(kernel, merged);
  return merged;
}

/** The live entries of the listed files. The write buffer is part of the state, and so of the state's text. */
export function sortedFilesText(node: SimulatedNode): string {
  return mergedFilesOf(node).text;
}

/** The keys of the entries that count, after the changes in the write buffer. docs/internals/sleep.md lists their first letters. */
function liveKeysOf(node: SimulatedNode): string[] {
  const { deleted, buffer } = node.kernel!.state.sorted ?? {};
  const inFiles = mergedFilesOf(node).keys.filter((key) => !deleted!.has(key));
  return [...inFiles, ...(buffer?.entries.keys() ?? [])];
}

/** What is wrong with the sorted data of a running node; undefined if nothing is. */
export function findSortedViolation(node: SimulatedNode): string | undefined {
  const { state, keys } = node.kernel!;
  if (state.sorted === undefined) return undefined;
  let liveKeys: string[];
  try {
    liveKeys = liveKeysOf(node);
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return `K8: ${node.name} lists a sorted file that its disk has not kept: ${error.message}`;
  }
  const sleepers = liveKeys.filter((key) => key.startsWith("k")).map(nameInSleeperKey);
  const awake = sleepers.find((name) => state.keyed!.has(name));
  if (awake !== undefined) return `K1: the key ${awake} of ${node.name} is both awake and asleep`;
  const asleep = keys.asleep.count();
  if (asleep !== sleepers.length) return `K1: ${node.name} counts ${asleep} sleeping keys, and has [${sleepers}]`;
  return undefined;
}

/** What a node whose work has ended should not have any more: entries of timers, calls and effects, and files that it does not list. */
export function sortedLeftoversOf(node: SimulatedNode): string[] {
  const { sorted } = node.options;
  if (sorted === undefined) return [];
  const listed = new Set(node.kernel!.state.sorted?.files.map(({ number }) => number));
  const unlisted = sortedFileNumbers(sorted.disk).filter((number) => !listed.has(number));
  const ofWork = liveKeysOf(node).filter((key) => /^[tcqe]/.test(key));
  return [...unlisted.map((number) => `the file ${number}`), ...ofWork.map((key) => `the entry ${key}`)];
}
