/**
 * `maceken backup` for a node in parts: one directory with a backup of each part. The parts that run on this machine take their snapshots before the
 * first is copied, so that each copy has the turns around one common instant, and a restore finds turns that fit (parts-cut.ts).
 */
import { rmSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import type { DirectoryLock } from "../../log/disk/directory-lock-node.ts";
import { ensureDirectory } from "../../log/disk/data-directory.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import type { Copied } from "../../log/reading/copy-directory.ts";
import { readableBytes } from "../../observe/words/readable-bytes.ts";
import { partDirectory } from "../../node/places/parts-directory.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart, type NodeInParts } from "../command/each-part.ts";
import { exitCode } from "../command/exit-codes.ts";
import { withDirectory } from "../command/log-option.ts";
import { print, printJson } from "../command/output.ts";
import {
  copyLog,
  demandNew,
  demandOriginal,
  hasHistory,
  historyNotice,
  lockUnlessRunning,
  takeSnapshot,
  withPartial,
} from "./backup-copy.ts";
import { findCut } from "./parts-cut.ts";
import { isOfParts, writePartsFile } from "./parts-files.ts";

/** A part may take another snapshot of its own just before it is copied. */
const tries = 3;

interface CopiedPart extends Copied {
  readonly name: string;
  readonly running: boolean;
  readonly history: boolean;
}

export async function backUpParts(command: CommandSpec, input: CommandInput, node: NodeInParts): Promise<number> {
  const disk = new NodeDisk();
  const target = resolve(input.arguments["BACKUP"]!);
  const { name, places } = node;
  demandNew(target);
  // Before anything is written.
  if (node.log === undefined) await eachPart(node, async (directory) => demandOriginal(command, disk, directory));
  const { parts, fits } = await withPartial(disk, target, async (partial) => {
    for (let left = tries; ; left--) {
      clearPartial(disk, partial);
      const copies = await copyAll(command, disk, node, partial);
      const cut = findCut(
        name,
        places.map((_, index) => partDirectory(partial, index)),
      );
      if (!cut.fits && left > 1 && (node.log !== undefined || copies.some(({ running }) => running))) continue;
      writePartsFile(disk, partial, name, places.length);
      return { parts: copies.map((copy, index) => ({ ...copy, turn: cut.turns[index]! })), fits: cut.fits };
    }
  });
  const turn = parts.reduce((sum, part) => sum + part.turn, 0);
  const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
  const running = parts.some((part) => part.running);
  const history = parts.some((part) => part.history);
  if (input.flags["json"] === true)
    await printJson({ name, turn, bytes, backup: target, running, history, fits, parts });
  else {
    const lines = [
      `${name} in ${parts.length} parts, up to their turns ${parts.map((part) => part.turn).join(", ")}, ${readableBytes(bytes)}, in ${target}`,
      "The backup includes the node's private key: keep it as private as the data directory.",
    ];
    if (history) lines.push(historyNotice);
    if (!fits)
      lines.push(
        "WARNING: the parts do not fit together. `maceken restore BACKUP --dry-run` counts the messages between them that would be lost or repeated.",
      );
    await print(`${lines.join("\n")}\n`);
  }
  return exitCode.ok;
}

async function eachPart<T>(
  { log, places }: NodeInParts,
  action: (directory: string, index: number) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (const [index, place] of places.entries())
    results.push(
      await withDirectory(place, log, (directory) => action(directory, index)).catch((error: unknown) => {
        throw inPart(index, error);
      }),
    );
  return results;
}

async function copyAll(command: CommandSpec, disk: Disk, node: NodeInParts, partial: string): Promise<CopiedPart[]> {
  const here = await directoriesHere(node);
  const snapshots = await Promise.all(here.map(takeSnapshot));
  const locks: (DirectoryLock | undefined)[] = [];
  try {
    return await eachPart(node, async (directory, index) => {
      const original = demandOriginal(command, disk, directory);
      const lock = await lockUnlessRunning(original.directory);
      if (node.log === undefined) locks.push(lock);
      else await lock?.release();
      const to = partDirectory(partial, index);
      ensureDirectory(disk, to);
      const running = lock === undefined;
      const copied = await copyLog(disk, original, to, running);
      const history = hasHistory(disk, original.directory, snapshots[here.indexOf(original.directory)]);
      return { name: original.manifest.name, ...copied, running, history };
    });
  } finally {
    for (const lock of locks) await lock?.release();
  }
}

/** Of the parts that may be running on this machine. */
async function directoriesHere({ log, places }: NodeInParts): Promise<string[]> {
  if (log === undefined) return places.map((place) => resolve(place));
  const { ownersOfLogs } = await import("../../database/read-copy.ts");
  return [...(await ownersOfLogs(log, places)).values()].flatMap(({ directory }) => directory ?? []);
}

/** Removes what an interrupted backup has left. Errors: MK_DIRECTORY_NOT_EMPTY for anything else. */
function clearPartial(disk: Disk, partial: string): void {
  const found = withLogErrors(() => disk.list(partial));
  const foreign = found.find((name) => !isOfParts(name));
  if (foreign !== undefined)
    throw new MaceKenError(
      "MK_DIRECTORY_NOT_EMPTY",
      `${basename(partial)} contains ${foreign}, which does not come from a backup of this node`,
    );
  for (const name of found) rmSync(join(partial, name), { recursive: true });
}
