/**
 * The lock that belongs to the machine. It is a listening socket that is named
 * by device and inode of the directory, so that every path to the directory leads to the same lock. The directory stays
 * open meanwhile. Otherwise a new directory could get the inode of a deleted one, and would seem to be locked.
 *
 * On macOS and the BSDs that socket is a file in the temporary directory, which processes may not share. There the lock is also a
 * `flock` on the directory, and the socket shows its owner without taking it.
 */
import { statSync, unlinkSync } from "node:fs";
import type { Server } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { holdDirectory } from "../../system/files.ts";
import { addressWithoutFile, refusalIsProof } from "../../system/local-sockets.ts";
import { announcerMayBeAlive, notedControlPath } from "./owner-file-node.ts";
import { listen, refusal } from "./shared-lock-node.ts";

export interface MachineLock {
  release(): Promise<void>;
}

/** Throws the system's errors. */
export async function takeMachineLock(directory: string): Promise<MachineLock | "taken"> {
  const closeDirectory = holdDirectory(directory);
  if (closeDirectory === "taken") return "taken";
  const server = await takeSocket(directory).catch((error: unknown) => {
    closeDirectory();
    throw error;
  });
  if (server === "taken") {
    closeDirectory();
    return "taken";
  }
  let released: Promise<void> | undefined;
  const release = async (): Promise<void> => {
    const closed = server === undefined ? undefined : new Promise((resolve) => server.close(resolve));
    closeDirectory();
    await closed;
  };
  return { release: () => (released ??= release()) };
}

/** Whether a process has the lock's socket. Takes no lock. */
export async function hasMachineLockOwner(directory: string): Promise<boolean> {
  const { own, ofOwner } = addressesOf(directory);
  for (const address of [own, ofOwner])
    if (address !== undefined && showsOwner(await refusal(address), directory)) return true;
  return false;
}

/** Returns undefined if another user's socket file is in the way, which says nothing about this directory. */
async function takeSocket(directory: string): Promise<Server | "taken" | undefined> {
  const { own, isFile, ofOwner } = addressesOf(directory);
  if (ofOwner !== undefined && showsOwner(await refusal(ofOwner), directory)) return "taken";
  const server = await listenUnlessTaken(own);
  if (server !== "taken" || !isFile) return server;
  const code = await refusal(own);
  if (code === "EACCES") return undefined;
  if (showsOwner(code, directory)) return "taken";
  if (code === "ECONNREFUSED") unlinkSync(own);
  // If two processes find a dead owner's file at the same instant, the other locks decide between them.
  return listenUnlessTaken(own);
}

async function listenUnlessTaken(address: string): Promise<Server | "taken"> {
  try {
    return await listen(address);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return "taken";
    throw error;
  }
}

/** Whether the result of an attempt to connect means that the socket's process may be alive. */
function showsOwner(code: string | undefined, directory: string): boolean {
  if (code === "ECONNREFUSED") return !refusalIsProof() && announcerMayBeAlive(directory);
  return code === undefined || !["ENOENT", "ENOTDIR", "EACCES"].includes(code);
}

interface LockAddresses {
  /** The socket's address for this process. */
  readonly own: string;
  /** Whether the socket is a file, which stays when its process dies. */
  readonly isFile: boolean;
  /** The address for the directory's last node, if that had another temporary directory. */
  readonly ofOwner?: string;
}

/** The same for every path to the directory. Throws the system's error if there is none. */
export function idOfDirectory(directory: string): string {
  const { dev, ino } = statSync(directory, { bigint: true });
  return `${dev}-${ino}`;
}

function addressesOf(directory: string): LockAddresses {
  const name = `maceken-${idOfDirectory(directory)}`;
  const withoutFile = addressWithoutFile(name);
  if (withoutFile !== undefined) return { own: withoutFile, isFile: false };
  const own = join(tmpdir(), `${name}.lock`);
  // A node's control socket lies in a folder of its temporary directory.
  const control = notedControlPath(directory);
  const ofOwner = control === undefined ? own : join(dirname(dirname(control)), `${name}.lock`);
  return ofOwner === own ? { own, isFile: true } : { own, isFile: true, ofOwner };
}
