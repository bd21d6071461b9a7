/**
 * The directory of a node in parts: the file `maceken.parts`, which says how many there are, and a data directory for each.
 * It never changes once it is made, and several processes may make it at once.
 */
import { existsSync, linkSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { validatePartCount, nameOfPart, partsDiffer } from "../../base/part.ts";
import { partsName, readManifest, unfinishedCopyError } from "../../log/disk/data-directory.ts";
import { lockDirectory } from "../../log/disk/directory-lock-node.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { manifestName, unfinishedName } from "../../log/disk/manifest.ts";
import { identityName } from "../../transport/identity-node.ts";
import { retryWhileHeld, syncDirectory } from "../../system/files.ts";

export interface StoredParts {
  /** The name of the whole node. */
  readonly name: string;
  readonly count: number;
}

/** See cluster/directory/directory-deployment.ts. */
export const versionName = "maceken.version";

/** The files that may exist before `maceken.parts` does. `maceken key` creates the key. */
const allowedBeforeParts = /^(?:lost\+found|\.gitignore|part-\d+|maceken\.identity|maceken\.parts(?:\.\w+\.tmp)?)$/;

export function partDirectory(directory: string, index: number): string {
  return join(directory, `part-${index}`);
}

/** Returns undefined unless the directory is that of a node in parts. Errors: MK_DIRECTORY_UNUSABLE. */
export function readParts(directory: string): StoredParts | undefined {
  const path = join(directory, partsName);
  if (!existsSync(path)) return undefined;
  try {
    const { name, parts } = JSON.parse(retryWhileHeld(() => readFileSync(path, "utf8"))) as Record<string, unknown>;
    if (typeof name !== "string") throw new Error("it has no name");
    return { name, count: validatePartCount(parts, "the number of parts") };
  } catch (cause) {
    throw new MaceKenError("MK_DIRECTORY_UNUSABLE", `${path} cannot be read: ${messageOf(cause)}`, {
      cause,
      remedy: 'It holds the name of the node and the number of its folders, such as {"name":"carts","parts":8}.',
    });
  }
}

/** Makes the directory if there is no node in it. Errors: MK_PARTS_DIFFER, MK_DIRECTORY_OTHER_NODE, MK_DIRECTORY_FOREIGN, MK_DIRECTORY_UNUSABLE. */
export function claimParts(directory: string, name: string, count: number): void {
  if (existsSync(join(directory, manifestName))) {
    const whole = dirname(directory);
    if (readParts(whole) === undefined) throw partsDiffer(`the node in ${directory}`, 1, count);
    throw new MaceKenError("MK_PARTS_DIFFER", `${directory} is the folder of one part`, {
      remedy: `Give the directory of the whole node, ${whole}: each part finds its folder there.`,
    });
  }
  const stored = readParts(directory) ?? make(directory, name, count);
  if (stored.name !== name)
    throw new MaceKenError(
      "MK_DIRECTORY_OTHER_NODE",
      `${directory} belongs to the node ${stored.name}, not to ${name}`,
      {
        remedy: `Start it with --name ${stored.name}, or give ${name} a directory of its own.`,
      },
    );
  if (stored.count !== count) throw partsDiffer(`the node in ${directory}`, stored.count, count);
  if (existsSync(join(directory, identityName))) moveKey(directory, partDirectory(directory, 0));
}

/**
 * Refuses a part whose folder is that of another one, or has lost its data: it would begin again, and answer as if its keys were new.
 * Errors: MK_DIRECTORY_OTHER_NODE, MK_LOG_DAMAGED, and those of `readManifest`.
 */
export function requireOwnFolder(directory: string, node: string, index: number): void {
  const folder = partDirectory(directory, index);
  const name = nameOfPart(node, index);
  const path = join(directory, "places", name);
  // The order of these reads matters, because a new part writes its address after its manifest.
  const hasRun = existsSync(path);
  const owner = readManifest(new NodeDisk(), folder)?.name;
  if (owner === undefined && hasRun)
    throw new MaceKenError("MK_LOG_DAMAGED", `${name} has run before, but its data are not in ${folder}`, {
      remedy:
        "Put the folder back, or restore the whole node from a backup. To go on without the keys of this part, " +
        `delete ${path}, start the node, and run \`maceken peers forget DIR ${name}\`.`,
    });
  if (owner !== undefined && owner !== name) throw misplacedPart(folder, owner, name);
}

export function misplacedPart(folder: string, owner: string, name: string): MaceKenError {
  return new MaceKenError("MK_DIRECTORY_OTHER_NODE", `${folder} has the data of ${owner}, not of ${name}`, {
    details: { owner, name },
    remedy: "Put each folder back where it was: NAME belongs in part-0, NAME.1 in part-1, and so on.",
  });
}

/** Undoes `claimParts` after the first start of part 0 was refused, as far as that is certain to lose nothing. The key stays. */
export async function unclaimParts(directory: string): Promise<void> {
  const first = partDirectory(directory, 0);
  try {
    if (readParts(directory) === undefined || existsSync(partDirectory(directory, 1))) return;
    const lock = await lockDirectory(first);
    try {
      if (readManifest(new NodeDisk(), first)?.born === true) return;
      moveKey(first, directory);
      for (const name of ["places", "part-0", partsName])
        rmSync(join(directory, name), { recursive: true, force: true });
    } finally {
      await lock.release();
    }
  } catch {
    // If this fails, the directory is left as a node in parts that has not begun.
  }
}

/** Moves the key, but never replaces one. Errors: MK_DIRECTORY_UNUSABLE. */
function moveKey(from: string, to: string): void {
  if (existsSync(join(to, identityName))) return;
  try {
    mkdirSync(to, { recursive: true, mode: 0o700 });
    retryWhileHeld(() => renameSync(join(from, identityName), join(to, identityName)));
  } catch (cause) {
    // There is no key, or another part has moved it first.
    if ((cause as NodeJS.ErrnoException).code === "ENOENT") return;
    throw new MaceKenError("MK_DIRECTORY_UNUSABLE", `${to} cannot be used: ${messageOf(cause)}`, { cause });
  }
}

export function textOfParts({ name, count }: StoredParts): string {
  return `${JSON.stringify({ name, parts: count })}\n`;
}

function make(directory: string, name: string, count: number): StoredParts {
  const path = join(directory, partsName);
  const temporary = `${path}.${Math.random().toString(36).slice(2)}.tmp`;
  try {
    new NodeDisk().makeDirectory(directory);
    if (existsSync(join(directory, unfinishedName))) throw unfinishedCopyError(directory);
    const foreignFile = readdirSync(directory).find((each) => !allowedBeforeParts.test(each));
    if (foreignFile !== undefined)
      throw new MaceKenError(
        "MK_DIRECTORY_FOREIGN",
        `${directory} has no node, but other files, such as ${foreignFile}`,
        {
          remedy: `Give --data a directory that is empty or does not exist. If it has lost its file ${partsName}, write that again: {"name":"${name}","parts":${count}}.`,
        },
      );
    writeFileSync(temporary, textOfParts({ name, count }), { flag: "wx", flush: true });
    try {
      // Unlike a rename, a link does not replace the file of a faster process.
      linkSync(temporary, path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    } finally {
      retryWhileHeld(() => rmSync(temporary));
    }
    syncDirectory(directory);
  } catch (cause) {
    if (cause instanceof MaceKenError) throw cause;
    throw new MaceKenError("MK_DIRECTORY_UNUSABLE", `${directory} cannot be used: ${messageOf(cause)}`, { cause });
  }
  return readParts(directory)!;
}
