/**
 * The place to which `maceken restore` writes, if the node gets parts there or has them now. As for a node in one piece
 * (restore-target.ts), old data are replaced only when a copy of all parts is durable, and the place counts as an unfinished copy from
 * the first change until the last part is complete.
 */
import { existsSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import { nameOfPart } from "../../base/part.ts";
import { ensureDirectory, isLockFile, partsName, readManifest } from "../../log/disk/data-directory.ts";
import { demandUnlocked, type DirectoryLock, lockDirectory } from "../../log/disk/directory-lock-node.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { unfinishedName } from "../../log/disk/manifest.ts";
import { isUnfinished, markFinished, markUnfinished } from "../../log/reading/copy-directory.ts";
import { partDirectory, readParts } from "../../node/places/parts-directory.ts";
import type { CommandInput } from "../command/command.ts";
import { type TargetDirectory, withTarget, withTargets } from "../command/target-directory.ts";
import { type GrowthPlan, markReplaced } from "./growth.ts";
import { isOfParts, writePartsFile } from "./parts-files.ts";
import {
  clearTarget,
  demandWritable,
  fillTarget,
  hasNode,
  isDirectoryOf,
  keepReplaced,
  notEmpty,
  placeOfReplaced,
  type ReadyLog,
  type TargetReport,
} from "./restore-target.ts";

export interface PartsTarget {
  /** Where the data that are there will be kept; undefined if there are none. */
  readonly replaced: string | undefined;
  /** One log makes a node in one piece. `growth`: given if the node keeps its incarnation. Errors: those of `writeTarget` and of `growth`. */
  write(logs: readonly ReadyLog[], growth?: GrowthPlan): Promise<WrittenParts>;
}

export interface WrittenParts extends TargetReport {
  readonly directory: string;
  /** By part. */
  readonly written: readonly { readonly bytes: number; readonly incarnation: string }[];
}

/** Changes nothing. `count`: the parts that the node gets. Errors: those of `writeTarget`. */
export function openPartsTarget(input: CommandInput, name: string, count: number): Promise<PartsTarget> {
  const { log } = input.values;
  return log === undefined ? inDirectory(input, name) : inDatabase(input, log, name, count);
}

async function inDirectory(input: CommandInput, name: string): Promise<PartsTarget> {
  const disk = new NodeDisk();
  const directory = resolve(input.arguments["DIR"]!);
  demandWritable(disk, directory);
  const entries = (): string[] => (existsSync(directory) ? withLogErrors(() => disk.list(directory)) : []);
  const inUse = (): string[] =>
    ["", ...entries().filter((entry) => /^part-\d+$/.test(entry))]
      .map((entry) => join(directory, entry))
      .filter(existsSync);
  const plan = (): string | undefined => {
    const found = entries().filter((entry) => entry !== "lost+found" && !isLockFile(entry));
    const parts = readParts(directory);
    if (found.length === 0 || (parts === undefined && isUnfinished(disk, directory))) return undefined;
    const isOwn =
      parts === undefined ? isDirectoryOf(disk, directory, name) : parts.name === name && !isBackup(disk, directory);
    if (!isOwn || input.values["keep-old"] === undefined) throw notEmpty(directory, found, isOwn ? name : undefined);
    return placeOfReplaced(input, name, disk);
  };
  for (const each of inUse()) await demandUnlocked(each);
  const planned = plan();
  return {
    replaced: planned,
    async write(logs, growth) {
      ensureDirectory(disk, directory);
      const locks: DirectoryLock[] = [];
      try {
        for (const each of inUse()) locks.push(await lockDirectory(each));
        const replaced = plan();
        const before = readParts(directory)?.count ?? 1;
        const old = before === 1 ? [directory] : Array.from({ length: before }, (_, i) => partDirectory(directory, i));
        await growth?.confirm(directory, replaced === undefined ? [] : old);
        if (replaced !== undefined) keepParts(disk, replaced, name, old);
        withLogErrors(() => {
          markReplaced(disk, directory, growth);
          rmSync(join(directory, partsName), { force: true });
          disk.syncDirectoryNow(directory);
          clearTarget(disk, directory);
        });
        // A lock belongs to a number that the file system may give to the next new directory.
        for (const lock of locks.splice(1)) await lock.release();
        for (const entry of entries().filter(isOfParts)) rmSync(join(directory, entry), { recursive: true });
        const placeOf = (index: number): string => (logs.length === 1 ? directory : partDirectory(directory, index));
        const written = logs.map((each, index) => withLogErrors(() => fillTarget(disk, placeOf(index), each)));
        if (logs.length > 1) finishParts(disk, directory, name, logs.length);
        return { directory, written, ...(replaced !== undefined && { replaced }) };
      } finally {
        for (const lock of locks) await lock.release();
      }
    },
  };
}

function isBackup(disk: Disk, directory: string): boolean {
  try {
    return readManifest(disk, partDirectory(directory, 0))?.backup !== undefined;
  } catch (error) {
    if (error instanceof MaceKenError) return false;
    throw error;
  }
}

/** Part 0 is cleared first and written last, so it says whether the restore is complete. */
async function inDatabase(input: CommandInput, log: string, name: string, count: number): Promise<PartsTarget> {
  const { tryClaim } = await import("../../database/try-claim.ts");
  const { partsInDatabase, replacePartsInDatabase } = await import("../../node/places/parts-table.ts");
  const before = (await partsInDatabase(log, name)) ?? 1;
  const names = Array.from({ length: Math.max(before, count) }, (_, index) => nameOfPart(name, index));
  const files: string[][] = [];
  for (const each of names) files.push(await tryClaim(log, each));
  const taken = names.find((_, index) => index >= before && hasNode(files[index]!));
  if (taken !== undefined)
    throw new MaceKenError("MK_USAGE", `the database has a node ${taken}, and a part of ${name} needs this name`, {
      remedy: "Restore into another database.",
    });
  const replaced = holdsNode(files) ? placeOfReplaced(input, name, new NodeDisk()) : undefined;
  const withPart = <T>(index: number, action: (target: TargetDirectory) => T): Promise<T> =>
    withTarget(
      { ...input, arguments: { DIR: names[index]! } },
      async (target) => {
        ensureDirectory(target.disk, target.directory);
        return withLogErrors(() => action(target));
      },
      { acceptsLoss: true },
    );
  return {
    replaced,
    async write(logs, growth) {
      const clear = ({ disk, directory }: TargetDirectory, index: number): void => {
        clearTarget(disk, directory);
        if (index >= count) markFinished(disk, directory);
      };
      const replaceOld = async (targets: readonly TargetDirectory[]): Promise<void> => {
        const old = targets.map(({ directory }) => directory);
        const first = targets[0]!;
        await growth?.confirm(first.directory, holdsNode(old.map((each) => new NodeDisk().list(each))) ? old : []);
        if (replaced !== undefined) keepParts(new NodeDisk(), replaced, name, old);
        withLogErrors(() => markReplaced(first.disk, first.directory, growth));
        for (const [index, target] of targets.entries()) {
          withLogErrors(() => clear(target, index));
          await target.store();
        }
      };
      await withTargets(input, log, names.slice(0, before), replaceOld, { acceptsLoss: growth?.isInPlace !== true });
      for (let index = before; index < count; index++) await withPart(index, (target) => clear(target, index));
      await replacePartsInDatabase(log, name, count);
      const written = [];
      let shown = "";
      for (let index = count - 1; index >= 0; index--)
        written[index] = await withPart(index, (target) => {
          ({ shown } = target);
          return fillTarget(target.disk, target.directory, logs[index]!);
        });
      return { directory: shown, written, ...(replaced !== undefined && { replaced }) };
    },
  };
}

/** `files`: the names in each part's log. */
function holdsNode(files: readonly (readonly string[])[]): boolean {
  const isInterrupted = files[0]!.includes(unfinishedName) && !hasNode(files[0]!);
  return !isInterrupted && files.some(hasNode);
}

/** Makes a backup of the old data in `place`. `old`: the directory of each part. */
function keepParts(disk: Disk, place: string, name: string, old: readonly string[]): void {
  withLogErrors(() => {
    if (old.length === 1) return keepReplaced(old[0]!, place);
    markUnfinished(disk, place);
    for (const [index, from] of old.entries()) if (existsSync(from)) keepReplaced(from, partDirectory(place, index));
    finishParts(disk, place, name, old.length);
    disk.syncDirectoryNow(dirname(place));
  });
}

function finishParts(disk: Disk, directory: string, name: string, count: number): void {
  writePartsFile(disk, directory, name, count);
  withLogErrors(() => markFinished(disk, directory));
}
