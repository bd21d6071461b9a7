/** Where the file systems of Linux, macOS and Windows differ: held files, syncs of directories, locks and spellings of paths. */
import { performance } from "node:perf_hooks";
import {
  closeSync,
  constants,
  fsync,
  fsyncSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { attempt } from "../base/error.ts";
import { delay } from "../base/timers-node.ts";

/** An operation on a file that another program holds is tried again for this long. */
const heldTimeoutMs = 5_000;
const minBackoffMs = 5;
const maxBackoffMs = 200;
/** The flag of `open` on macOS and the BSDs that also takes an exclusive `flock`. Node passes it on, but has no name for it. */
const exclusiveLockFlag = 0x20;

/**
 * Whether the error may mean that another program has the file open, as virus scanners and backup tools do. Windows
 * reports that as EBUSY when a file is opened, and like missing rights when it is replaced or deleted.
 */
function mayBeHeld(code: string | undefined): boolean {
  return code === "EBUSY" || (process.platform === "win32" && (code === "EPERM" || code === "EACCES"));
}

/** Runs a file operation, and repeats it for some seconds while another program holds the file. Blocks the thread meanwhile. */
export function retryWhileHeld<T>(operation: () => T): T {
  let backoff: Backoff | undefined;
  for (;;) {
    try {
      return operation();
    } catch (error) {
      backoff ??= new Backoff();
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, backoff.delayAfter(error));
    }
  }
}

/** Like `retryWhileHeld`, for an operation that does not block. */
export async function retryWhileHeldLater<T>(operation: () => Promise<T>): Promise<T> {
  const backoff = new Backoff();
  for (;;) {
    try {
      return await operation();
    } catch (error) {
      await delay(backoff.delayAfter(error));
    }
  }
}

/**
 * Replaces a small file that says where a process listens. Windows cannot rename onto a file while anybody reads it, so
 * the file is then overwritten. Readers must therefore take an incomplete text for a missing file. Syncs nothing.
 */
export function publishFile(path: string, text: string, mode = 0o666): void {
  const temporary = `${path}.tmp`;
  retryWhileHeld(() => {
    writeFileSync(temporary, text, { mode });
    try {
      renameSync(temporary, path);
    } catch (error) {
      if (!mayBeHeld((error as NodeJS.ErrnoException).code)) throw error;
      rmSync(temporary);
      writeFileSync(path, text, { mode });
    }
  });
}

class Backoff {
  readonly #untilMs = performance.now() + heldTimeoutMs;
  #delayMs = minBackoffMs / 2;

  /** Throws the error if the operation is not to be repeated. */
  delayAfter(error: unknown): number {
    if (!mayBeHeld((error as NodeJS.ErrnoException).code) || performance.now() > this.#untilMs) throw error;
    this.#delayMs = Math.min(2 * this.#delayMs, maxBackoffMs);
    return this.#delayMs;
  }
}

/** Opens a directory for `fsync`. Windows syncs it only if it was opened for writing, which the others do not allow. */
export function openDirectory(path: string): number {
  if (process.platform === "win32") {
    try {
      return openSync(path, "r+");
    } catch {
      // This user may only read the directory, or its file system cannot sync one.
    }
  }
  return openSync(path, "r");
}

/** Whether a directory's `fsync` has failed only because the file system has no such operation, as some on Windows. */
export function isDirectorySyncUnsupported(error: unknown): boolean {
  const { code = "" } = error as NodeJS.ErrnoException;
  return process.platform === "win32" && ["EPERM", "EISDIR", "EINVAL", "ENOTSUP"].includes(code);
}

/** Makes the names in a directory durable. */
export function syncDirectory(path: string): void {
  const fd = openDirectory(path);
  try {
    fsyncSync(fd);
  } catch (error) {
    if (!isDirectorySyncUnsupported(error)) throw error;
  } finally {
    closeSync(fd);
  }
}

/** Makes the name of a new directory durable. Does nothing if this user may write to the parent, but not open it. */
export function syncParent(path: string): void {
  try {
    syncDirectory(dirname(path));
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    if (syscall !== "open" || (code !== "EACCES" && code !== "EPERM")) throw error;
  }
}

/** Like `syncDirectory`, without blocking the thread. */
export async function syncDirectoryLater(path: string): Promise<void> {
  const fd = openDirectory(path);
  try {
    await promisify(fsync)(fd);
  } catch (error) {
    if (!isDirectorySyncUnsupported(error)) throw error;
  } finally {
    closeSync(fd);
  }
}

/**
 * Keeps the directory open, so that no other directory gets its inode even if it is deleted, and returns the function that
 * closes it. On macOS and the BSDs this also takes an exclusive `flock`, or returns "taken"; elsewhere Node has no `flock`.
 * Nothing is held on Windows, or if the directory cannot be opened in this way.
 */
export function holdDirectory(directory: string): (() => void) | "taken" {
  if (process.platform === "win32") return () => {};
  const hasFlock = process.platform === "darwin" || process.platform.endsWith("bsd");
  try {
    const fd = openSync(directory, constants.O_RDONLY | constants.O_NONBLOCK | (hasFlock ? exclusiveLockFlag : 0));
    return () => closeSync(fd);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EAGAIN" ? "taken" : () => {};
  }
}

/**
 * Whether two paths lead to one file. `realpathSync` keeps the caller's spelling where the system ignores the case of
 * letters, and its native form does not.
 */
export function isSamePath(one: string, other: string): boolean {
  return one === other || attempt(() => realpathSync.native(one) === realpathSync.native(other)) === true;
}

export const gitIgnoreName = ".gitignore";

/** Makes git ignore a directory that has a node's state or key, unless it has rules already. Never throws, because a node must start on a full disk too. */
export function ignoreInGit(directory: string): void {
  const path = join(directory, gitIgnoreName);
  try {
    // A crash may have left the file empty.
    if (!statSync(path, { throwIfNoEntry: false })?.size) writeFileSync(path, "*\n", { mode: 0o600 });
  } catch {}
}

/** Undefined if the file is missing, or cannot be read. */
export function textIfReadable(path: string | URL): string | undefined {
  return attempt(() => readFileSync(path, "utf8"));
}
