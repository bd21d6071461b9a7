/**
 * Ensures that only one process uses a data directory, with two locks. The operating system releases them when their
 * process ends, however it ends, and keeps them while the process is suspended. So there is no heartbeat and
 * no timeout after which a lock counts as stale.
 *
 * The shared lock belongs to the file system (shared-lock-node.ts), so it also works between containers. The machine
 * lock is the only one that version 0.1.0 knows. On Linux it is a listening socket in the abstract name space, named by
 * device and inode of the directory, so that every path to the directory leads to the same lock; elsewhere it is a
 * named pipe (Windows) or a socket file in the temporary directory (macOS and others). Neither works between machines
 * (a network file system).
 */
import { existsSync, readFileSync, rmSync, statSync, unlinkSync, writeFileSync } from "node:fs";
import type { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import { ownerName, type LockOwner } from "./data-directory.ts";
import { remedyFor } from "./log-error.ts";
import {
  answers,
  listen,
  namedOwner,
  refusal,
  sharedLockOwner,
  takeSharedLock,
  type SharedLock,
} from "./shared-lock-node.ts";

export interface DirectoryLock {
  /** For the operator: which processes this lock cannot keep out; undefined if it works as intended. */
  readonly gap: string | undefined;
  /**
   * Writes the process id into the directory, so that people can find the process. Call it only once the directory is
   * known to belong to this node.
   */
  announce(): void;
  release(): Promise<void>;
}

/**
 * Locks an existing directory, or throws MK_DIRECTORY_LOCKED. Does not keep the process alive. A "tool" is a command
 * that reads or fills the directory. It respects a node's shared lock but takes only the machine lock, so it leaves no
 * file in the directory when it is killed.
 */
export async function lockDirectory(directory: string, as: "node" | "tool" = "tool"): Promise<DirectoryLock> {
  let server: Server | "taken" | undefined;
  let shared: SharedLock | LockOwner;
  try {
    server = await takeMachineLock(lockPath(directory));
    if (server === "taken") shared = (await lockOwner(directory)) ?? { pid: null };
    else if (as === "node") shared = await takeSharedLock(directory);
    else shared = (await sharedLockOwner(directory)) ?? { release() {} };
  } catch (error) {
    if (typeof server === "object") server.close();
    throw unusable(directory, error);
  }
  const close = (): Promise<void> =>
    new Promise((resolve) => (typeof server === "object" ? server.close(() => resolve()) : resolve()));
  if ("pid" in shared) {
    await close();
    throw locked(directory, shared);
  }
  const { missing, release } = shared;
  // Replace the process id of an owner that has died, because another process may have that id by now.
  if (as === "node" && existsSync(join(directory, ownerName))) announce(directory);
  return {
    gap: missing === undefined ? undefined : gapOf(directory, missing),
    announce: () => announce(directory),
    release: () => {
      withdraw(directory);
      release();
      return close();
    },
  };
}

/** The process that has one of the locks, or undefined. Takes no lock. */
export async function lockOwner(directory: string): Promise<LockOwner | undefined> {
  try {
    const owner = await sharedLockOwner(directory);
    if (owner !== undefined) return owner;
    return (await answers(lockPath(directory))) ? { pid: announcedBy(directory) } : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns "taken" if another process has the lock, and undefined if another user's socket file is in the way, which
 * says nothing about this directory.
 */
async function takeMachineLock(path: string): Promise<Server | "taken" | undefined> {
  try {
    return await listen(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    if (!leavesFile()) return "taken";
  }
  const code = await refusal(path);
  if (code === "EACCES") return undefined;
  if (code !== "ECONNREFUSED" && code !== "ENOENT") return "taken";
  try {
    if (code === "ECONNREFUSED") unlinkSync(path);
    return await listen(path);
  } catch (error) {
    // If two processes find a dead owner's file at the same instant, the shared lock decides between them.
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return "taken";
    throw error;
  }
}

/** The address of the machine lock's socket. Throws the system's error if there is no such directory. */
function lockPath(directory: string): string {
  const { dev, ino } = statSync(directory, { bigint: true });
  if (process.platform === "linux") return `\0maceken-${dev}-${ino}`;
  if (process.platform === "win32") return `\\\\.\\pipe\\maceken-${dev}-${ino}`;
  return join(tmpdir(), `maceken-${dev}-${ino}.lock`);
}

function leavesFile(): boolean {
  return process.platform !== "linux" && process.platform !== "win32";
}

function announce(directory: string): void {
  try {
    writeFileSync(join(directory, ownerName), `${process.pid}\n`, { mode: 0o600 });
  } catch {
    // The file is only for people: the sockets are the lock.
  }
}

/**
 * Removes the owner's process id. Call it before the lock is released: afterwards the file could be the next owner's.
 */
function withdraw(directory: string): void {
  try {
    if (announcedBy(directory) === process.pid) rmSync(join(directory, ownerName), { force: true });
  } catch {
    // The file then names a process that is gone, as after a crash.
  }
}

/** The process id that was last written into the directory; null if no process has this id now. */
function announcedBy(directory: string): number | null {
  try {
    const pid = Number.parseInt(readFileSync(join(directory, ownerName), "utf8"), 10);
    return Number.isSafeInteger(pid) && pid > 0 && exists(pid) ? pid : null;
  } catch {
    return null;
  }
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

/** Describes the owner, as in `process 4711` or `a process in another container`. */
export function nameOfOwner({ pid, where }: LockOwner, unknown = "a process"): string {
  return pid !== null ? `process ${pid}` : where !== undefined ? `a process ${where}` : unknown;
}

/** The process that uses the directory, as its files say. Only valid if some process is known to use it. */
export function ownerByFiles(directory: string): LockOwner {
  try {
    return namedOwner(directory) ?? { pid: announcedBy(directory) };
  } catch {
    return { pid: null };
  }
}

/** Errors: MK_DIRECTORY_LOCKED. */
export async function requireUnlocked(directory: string): Promise<void> {
  const owner = await lockOwner(directory);
  if (owner !== undefined) throw locked(directory, owner);
}

function locked(directory: string, owner: LockOwner): MaceKenError {
  if (owner.pid === process.pid)
    return new MaceKenError(
      "MK_DIRECTORY_LOCKED",
      `${directory} is in use by process ${owner.pid}, which is this one`,
      {
        details: { pid: owner.pid },
        remedy:
          "Stop the first node before you start another. If a framework loads the module that starts it more than once, call `sharedNode` instead of `startNode`.",
      },
    );
  return new MaceKenError("MK_DIRECTORY_LOCKED", `${directory} is in use by ${nameOfOwner(owner, "another process")}`, {
    details: owner.pid === null ? {} : { pid: owner.pid },
  });
}

function gapOf(directory: string, code: string): string {
  return `${directory} cannot contain a socket (${code}), so this lock does not keep out nodes in other containers`;
}

function unusable(directory: string, error: unknown): MaceKenError {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === undefined || code.startsWith("ERR_")) throw error;
  return new MaceKenError("MK_DIRECTORY_UNUSABLE", `${directory} cannot be locked: ${message}`, {
    cause: error,
    ...remedyFor(code),
  });
}
