/** Where sockets between the processes of one machine differ: their addresses, and what a refused connection means. */
import { closeSync, openSync, symlinkSync, unlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { attempt } from "../base/error.ts";

/** The longest path of a socket in bytes, without its final zero. Some versions of Node cut off longer ones without an error. */
export function maxSocketPathBytes(): number {
  return process.platform === "linux" ? 107 : 103;
}

/** Whether sockets can be files. Windows has named pipes instead. */
export function hasSocketFiles(): boolean {
  return process.platform !== "win32";
}

/**
 * An address that has no file, and is free again when its process ends: a name in Linux's abstract name space, or a
 * named pipe on Windows. Undefined on macOS and the BSDs.
 */
export function addressWithoutFile(name: string): string | undefined {
  if (process.platform === "linux") return `\0${name}`;
  return process.platform === "win32" ? `\\\\.\\pipe\\${name}` : undefined;
}

/**
 * Whether ECONNREFUSED proves that no process listens. macOS also gives it when the queue of a paused process is full
 * (`unp_connect` in XNU's uipc_usrreq.c), where Linux gives EAGAIN.
 */
export function refusalIsProof(): boolean {
  return process.platform === "linux" || process.platform === "win32";
}

/**
 * Runs `action` with a path to the directory that leaves room for a socket's name of `nameBytes`, or with undefined if
 * there is none.
 */
export async function withShortPath<T>(
  directory: string,
  nameBytes: number,
  action: (short: string | undefined) => Promise<T>,
): Promise<T> {
  const isShort = (path: string): boolean => Buffer.byteLength(path) + 1 + nameBytes <= maxSocketPathBytes();
  if (isShort(directory)) return action(directory);
  if (process.platform === "linux") {
    const fd = openSync(directory, "r");
    try {
      return await action(`/proc/self/fd/${fd}`);
    } finally {
      closeSync(fd);
    }
  }
  // The usual temporary directory of macOS has 48 bytes, which is too long.
  const name = `maceken-${Math.random().toString(36).slice(2, 10)}`;
  const link = [tmpdir(), "/tmp"]
    .map((folder) => join(folder, name))
    .find((path) => isShort(path) && tryLink(resolve(directory), path));
  try {
    return await action(link);
  } finally {
    // A link that stays behind does no harm, and an error here would lose the result of the action.
    if (link !== undefined) attempt(() => unlinkSync(link));
  }
}

function tryLink(target: string, path: string): boolean {
  try {
    symlinkSync(target, path);
    return true;
  } catch {
    return false;
  }
}
