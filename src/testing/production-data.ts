/** Reads a data directory or a backup of production into the disk of a node under test. Changes nothing in it. */
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { MaceKenError } from "../base/error.ts";
import { nameOfPart, partsDiffer } from "../base/part.ts";
import { readManifest, writeManifest } from "../log/disk/data-directory.ts";
import { lockOwner } from "../log/disk/directory-lock-node.ts";
import { NodeDisk } from "../log/disk/disk-node.ts";
import { listLogFiles } from "../log/disk/file-names.ts";
import { withLogErrors } from "../log/disk/log-error.ts";
import { readDirectory } from "../observe/log/read-directory.ts";
import { partDirectory, readParts } from "../node/discovery/parts-directory.ts";
import { MemoryDisk } from "../sim/machines/memory-disk.ts";
import { dataPath } from "../sim/machines/simulated-process.ts";
import { restoredDisk } from "../sim/machines/simulated-machine.ts";
import { assertOneMoment } from "../sim/world/stored-parts.ts";

export interface ProductionData {
  readonly disk: MemoryDisk;
  /** The fingerprint of the node's key; empty if it has none. */
  readonly key: string;
}

/**
 * Returns the data of each part of the node, by the part's name. `parts`: how many the test wants, if it says so. Errors:
 * MK_PARTS_DIFFER, MK_FILE_NOT_FOUND,
 * MK_DIRECTORY_FOREIGN, MK_DIRECTORY_LOCKED, and those of the log.
 */
export async function productionData(
  path: string,
  node: string,
  parts: number | undefined,
): Promise<Map<string, ProductionData>> {
  const stored = readParts(path)?.count ?? 1;
  const data = new Map<string, ProductionData>();
  const directories = stored === 1 ? [path] : Array.from({ length: stored }, (_, index) => partDirectory(path, index));
  for (const [index, directory] of directories.entries()) {
    const name = nameOfPart(node, index);
    data.set(name, await readData(directory, `${name}-restored`));
  }
  if (stored > 1)
    assertOneMoment(
      node,
      directories.map((directory) => readDirectory(directory).kernel.view),
    );
  if (parts === undefined || parts === stored) return data;
  const divide = parts > stored ? `, or divide a backup first: \`maceken restore BACKUP TARGET --parts ${parts}\`` : "";
  throw new MaceKenError("MK_PARTS_DIFFER", partsDiffer(path, stored, parts).message, {
    remedy: `Write \`parts: { ${node}: ${stored} }\`${divide}.`,
  });
}

async function readData(path: string, incarnation: string): Promise<ProductionData> {
  const directory = resolve(path);
  const real = new NodeDisk();
  if (withLogErrors(() => real.kind(directory)) !== "directory")
    throw new MaceKenError("MK_FILE_NOT_FOUND", `there is no directory ${path}`);
  const manifest = readManifest(real, directory);
  if (manifest === null)
    throw new MaceKenError("MK_DIRECTORY_FOREIGN", `${path} is neither a data directory nor a backup of MaceKen`);
  if (manifest.backup === undefined && (await lockOwner(directory)) !== undefined)
    throw new MaceKenError("MK_DIRECTORY_LOCKED", `a node is running on ${path}`, {
      remedy: "Make a backup with `maceken backup`, which the test can use instead.",
    });
  const disk = new MemoryDisk();
  disk.makeDirectory(dataPath);
  const { segments, snapshots, blocks, answers, sorted } = withLogErrors(() => listLogFiles(real, directory));
  for (const { name } of [...segments, ...snapshots, ...blocks, ...answers, ...sorted]) {
    const file = disk.create(`${dataPath}/${name}`);
    const bytes = readFileSync(join(directory, name));
    disk.write(file, 0, bytes, 0, bytes.length);
    disk.syncNow(file);
    disk.close(file);
  }
  const { backup, ...rest } = manifest;
  writeManifest(disk, dataPath, rest);
  return {
    disk: backup === undefined ? disk : restoredDisk(disk, incarnation),
    key: String.fromCharCode(...manifest.meta),
  };
}
