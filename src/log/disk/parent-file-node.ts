/**
 * The file that names the parent of the process that last had the node. While that parent lives, a free lock means only that
 * it is restarting its child. If the file names another parent, or none, the node has been taken over.
 *
 * A parent's name is also the address of a socket on which it listens, because process IDs are used again.
 */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressWithoutFile } from "../../system/local-sockets.ts";
import { type LockOwner, parentFileName } from "./data-directory.ts";
import { idOfDirectory } from "./machine-lock-node.ts";
import { listen, refusal } from "./shared-lock-node.ts";

export const noParent = "none";

const addressOf = (name: string): string => addressWithoutFile(name) ?? join(tmpdir(), name);

/** In a parent: returns its name, by which `livingParent` finds it until it ends. */
export async function listenAsParent(): Promise<string> {
  const name = `maceken-parent-${process.pid}-${Math.random().toString(36).slice(2, 10)}`;
  const server = await listen(addressOf(name));
  process.once("exit", () => server.close());
  return name;
}

/** Undefined if there is no such file, or if it has come with a copy of another directory. */
export function notedParent(directory: string): string | undefined {
  try {
    const [name, id] = readFileSync(join(directory, parentFileName), "utf8").split(" ");
    return id === idOfDirectory(directory) ? name : undefined;
  } catch {
    return undefined;
  }
}

/** A node that has never had a parent gets no file. */
export function noteParent(directory: string, name: string): void {
  if (name === (notedParent(directory) ?? noParent)) return;
  try {
    rmSync(join(directory, parentFileName), { force: true });
    writeFileSync(join(directory, parentFileName), `${name} ${idOfDirectory(directory)}`);
  } catch {
    // The node can run without the file.
  }
}

/** The parent that the file names, if it lives and is another process. */
export async function livingParent(directory: string): Promise<LockOwner | undefined> {
  const [name, pid] = /^maceken-parent-(\d+)-\w+$/.exec(notedParent(directory) ?? "") ?? [];
  if (name === undefined || Number(pid) === process.pid) return undefined;
  return (await refusal(addressOf(name))) === undefined ? { pid: Number(pid) } : undefined;
}
