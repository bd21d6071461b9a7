/**
 * `maceken key`: prints the fingerprint of a node's key, and makes the key if the node has none yet, so that its peers
 * can be configured before it starts for the first time. Never replaces a key.
 */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { ignoring } from "../../base/error.ts";
import { ensureDirectory, readManifest, refuseForeignFiles } from "../../log/disk/data-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { claimParts, requireOwnFolder, partDirectory, readParts } from "../../node/discovery/parts-directory.ts";
import { identityName, openIdentity } from "../../transport/identity-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { logOption } from "../command/log-option.ts";
import { print, printJson } from "../command/output.ts";
import { withTarget } from "../command/target-directory.ts";
import { ignoreInGit } from "../../system/files.ts";
import { lockAll } from "../data/parts-files.ts";

export const command: CommandSpec = {
  name: "key",
  summary: "print a node's TLS key, also before its first start",
  description: [
    "Prints the TLS key by which other nodes recognise this node: --peer NAME#KEY, or --peer NAME=HOST:PORT#KEY.",
    "If DIR does not exist or is empty, the key is created there, and the first start of the node uses it. An existing key is",
    "never replaced. A node with parts has the TLS key of part 0, the only part that other nodes connect to.",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { log: logOption, json: { type: "boolean", help: "print JSON" } },
  example: "maceken key ./bank-data",
  run,
};

async function run(input: CommandInput): Promise<void> {
  const known = await keyInLog(input);
  const { key, isNew } =
    known !== undefined
      ? { key: known, isNew: false }
      : await withTarget(input.arguments["DIR"]!, input.values["log"], async ({ directory, keep }) => {
          const found = await nodeKey(directory);
          if (found.isNew) keep(join(directory, identityName));
          return found;
        });
  if (input.flags["json"] === true) await printJson({ key, new: isNew });
  else await print(`${key}\n`);
}

/** The key of a node whose log is in a database, which may be running; undefined if it has none yet. */
async function keyInLog({ values: { log }, arguments: { DIR: node } }: CommandInput): Promise<string | undefined> {
  if (log === undefined) return undefined;
  const { readCopy } = await import("../../database/read-copy.ts");
  const copy = await readCopy(log, node!, { skipsSorted: true }).catch(ignoring("MK_FILE_NOT_FOUND"));
  const key = copy && keyInManifest(new NodeDisk(), copy.directory);
  copy?.remove();
  return key || undefined;
}

/**
 * The fingerprint of the key of the node in this directory. `isNew`: it was made by this call. Errors:
 * MK_DIRECTORY_FOREIGN, MK_DIRECTORY_LOCKED, MK_DIRECTORY_UNUSABLE, MK_IDENTITY_MISSING.
 */
export async function nodeKey(path: string): Promise<{ readonly key: string; readonly isNew: boolean }> {
  const given = resolve(path);
  const parts = readParts(given);
  // In a node with parts, a key that was made before the first start moves to part 0 at that start.
  if (parts !== undefined) {
    claimParts(given, parts.name, parts.count);
    requireOwnFolder(given, parts.name, 0);
  }
  const directory = parts === undefined ? given : partDirectory(given, 0);
  const disk = new NodeDisk();
  ensureDirectory(disk, directory);
  const known = keyInManifest(disk, directory);
  if (known !== "") return { key: known, isNew: false };
  await using _ = await lockAll([directory]);
  if (readManifest(disk, directory) === null) refuseForeignFiles(disk, { path: directory, alsoOurs: [identityName] });
  ignoreInGit(given);
  const isNew = !existsSync(join(directory, identityName));
  return { key: (await openIdentity(directory, undefined)).fingerprint, isNew };
}

/** Empty if the node has not started yet. */
function keyInManifest(disk: NodeDisk, directory: string): string {
  return String.fromCharCode(...(readManifest(disk, directory)?.meta ?? []));
}
