/**
 * Ensures that only one process uses a data directory, with two locks. The operating system releases them when their
 * process ends, however it ends, and keeps them while the process is suspended. So there is no heartbeat and
 * no timeout after which a lock counts as stale.
 *
 * The shared lock belongs to the file system (shared-lock-node.ts), so it also works between containers. The other
 * belongs to the machine (machine-lock-node.ts). Neither works between machines, as on a network file system.
 */
import { attempt, MaceKenError } from "../../base/error.ts";
import type { LockOwner } from "./data-directory.ts";
import { remedyFor } from "./log-error.ts";
import { hasMachineLockOwner, takeMachineLock } from "./machine-lock-node.ts";
import { writeAnnouncement, announcedBy, replaceAnnouncement, withdrawAnnouncement } from "./owner-file-node.ts";
import { livingParent } from "./parent-file-node.ts";
import { namedOwner, sharedLockOwner, takeSharedLock, type SharedLock } from "./shared-lock-node.ts";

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
  if (as === "tool") await requireNoParent(directory);
  const machine = await takeMachineLock(directory).catch((error: unknown) => {
    throw unusable(directory, error);
  });
  if (machine === "taken") throw locked(directory, (await lockOwner(directory)) ?? { pid: null });
  const taking = as === "node" ? takeSharedLock(directory) : sharedLockOwner(directory);
  const shared: SharedLock | LockOwner | undefined = await taking.catch(async (error: unknown) => {
    await machine.release();
    throw unusable(directory, error);
  });
  if (shared !== undefined && "pid" in shared) {
    await machine.release();
    throw locked(directory, shared);
  }
  if (as === "node") replaceAnnouncement(directory);
  return {
    gap:
      shared?.missing &&
      `${directory} cannot contain a socket (${shared.missing}), so this lock does not keep out nodes in other containers`,
    announce: () => writeAnnouncement(directory),
    release: () => {
      withdrawAnnouncement(directory);
      shared?.release();
      return machine.release();
    },
  };
}

/** The process that has one of the locks, or undefined. Takes no lock. */
export async function lockOwner(directory: string): Promise<LockOwner | undefined> {
  try {
    const owner = await sharedLockOwner(directory);
    if (owner !== undefined) return owner;
    return (await hasMachineLockOwner(directory)) ? { pid: announcedBy(directory) } : undefined;
  } catch {
    return undefined;
  }
}

/** Describes the owner, as in `process 4711` or `a process in another container`. */
export function nameOfOwner({ pid, where }: LockOwner, unknown = "a process"): string {
  return pid !== null ? `process ${pid}` : where !== undefined ? `a process ${where}` : unknown;
}

/** The process that uses the directory, as its files say. Only valid if some process is known to use it. */
export function ownerByFiles(directory: string): LockOwner {
  return attempt(() => namedOwner(directory) ?? { pid: announcedBy(directory) }) ?? { pid: null };
}

/** Errors: MK_DIRECTORY_LOCKED. */
export async function requireUnlocked(directory: string): Promise<void> {
  const owner = await lockOwner(directory);
  if (owner !== undefined) throw locked(directory, owner);
  await requireNoParent(directory);
}

/** For commands, which must not take a directory between two children of a parent. Errors: MK_DIRECTORY_LOCKED. */
export async function requireNoParent(directory: string): Promise<void> {
  const parent = await livingParent(directory);
  if (parent !== undefined) throw locked(directory, parent);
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

function unusable(directory: string, error: unknown): MaceKenError {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === undefined || code.startsWith("ERR_")) throw error;
  return new MaceKenError("MK_DIRECTORY_UNUSABLE", `${directory} cannot be locked: ${message}`, {
    cause: error,
    ...remedyFor(code),
  });
}
