/**
 * The lock that belongs to the file system: a listening socket whose file lies in the data directory. Every process
 * that can write there can find it, in any network name space, and a connection shows whether the owner is alive,
 * suspended or not.
 *
 * Each process creates its own file first and then checks for others. So if two processes start at once, at least one
 * of them sees the other, and no process ever has to take over a dead owner's file. The lock does not work between
 * machines or virtual machines, nor on Windows, where sockets have no files.
 */
import { performance } from "node:perf_hooks";
import { closeSync, openSync, readdirSync, readlinkSync, renameSync, symlinkSync, unlinkSync } from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { delay } from "../../base/timers-node.ts";
import { isLockFile, lockFilePattern, type LockOwner } from "./data-directory.ts";
import { isExhausted } from "./disk.ts";

/**
 * The longest path of a socket in bytes, without its final zero. Some versions of Node cut off longer ones without an
 * error.
 */
const maxPathBytes = process.platform === "linux" ? 107 : 103;
const maxNameBytes = 44;
/**
 * The number of tries, with a random backoff between them. Processes that start at the same instant see each other, and
 * all withdraw; the first one that comes back alone gets the lock.
 */
const attempts = 8;
/** Functions that remove this process's lock files when it exits. */
const atExit = new Set<() => void>();

/** The number of the machine's first process name space, in every version of Linux. */
const hostSpace = "4026531836";

export interface SharedLock {
  /** The system's error code if the file system cannot contain sockets. This lock then keeps no process out. */
  readonly missing?: string;
  release(): void;
}

/** Takes the lock, or returns the process that has it. Throws the system's errors. */
export async function takeSharedLock(directory: string): Promise<SharedLock | LockOwner> {
  if (process.platform === "win32") return { release() {} };
  return withShortPath<SharedLock | LockOwner>(directory, async (short) => {
    if (short === undefined) return { missing: "ENAMETOOLONG", release() {} };
    let other: string | undefined;
    for (let attempt = 1; attempt <= attempts; attempt++) {
      const begun = performance.now();
      const own = await publish(short);
      const living = await liveLockFiles(short).catch((error: unknown) => {
        withdraw(own, directory);
        throw error;
      });
      other = living.find((name) => name !== own.name);
      if (other === undefined && own.name !== undefined && living.length === 1) return keptUntilExit(own, directory);
      withdraw(own, directory);
      if (other === undefined && !own.isRemoved) return { missing: own.missing ?? "ECONNREFUSED", release() {} };
      await delay(Math.random() * 4 * (performance.now() - begun));
    }
    return other === undefined ? { pid: null } : ownerIn(other);
  });
}

/** Returns a process that has the lock or is about to take it, or undefined. Changes nothing. */
export async function sharedLockOwner(directory: string): Promise<LockOwner | undefined> {
  if (process.platform === "win32") return undefined;
  return withShortPath(directory, async (short) => {
    if (short === undefined) return undefined;
    for (const name of lockFiles(short)) if (await answers(join(short, name))) return ownerIn(name);
    return undefined;
  });
}

/**
 * The owner according to the names of the lock files, without checking whether it is alive. Use it when some process
 * is known to be.
 */
export function namedOwner(directory: string): LockOwner | undefined {
  const owners = lockFiles(directory).map(ownerIn);
  return owners.find(({ pid }) => pid !== null) ?? owners[0];
}

interface Published {
  readonly name?: string;
  readonly server?: Server;
  /** The system's error code if there can be no socket. */
  readonly missing?: string;
  /** Another process removed the file, because this one did not listen yet and seemed dead. */
  readonly isRemoved?: boolean;
}

async function publish(short: string): Promise<Published> {
  // The name has the process name space, the process id, and random characters that make it unique. It ends in `.new`
  // until the process listens.
  const name = `maceken.lock-${processSpace()}-${process.pid}-${Math.random().toString(36).slice(2, 10)}`;
  const path = join(short, name);
  let server: Server | undefined;
  try {
    server = await listen(`${path}.new`);
    renameSync(`${path}.new`, path);
    return { name, server };
  } catch (error) {
    server?.close();
    const { code } = error as NodeJS.ErrnoException;
    if (code === undefined || isExhausted(code)) throw error;
    return { missing: code, isRemoved: server !== undefined && code === "ENOENT" };
  }
}

function keptUntilExit(own: Published, directory: string): SharedLock {
  if (atExit.size === 0) process.on("exit", endAll);
  const end = (): void => withdraw(own, directory);
  atExit.add(end);
  return {
    release() {
      atExit.delete(end);
      if (atExit.size === 0) process.off("exit", endAll);
      end();
    },
  };
}

function endAll(): void {
  for (const end of atExit) end();
}

function withdraw({ name, server }: Published, directory: string): void {
  if (name !== undefined) remove(join(directory, name));
  server?.close();
}

/** If this fails, the file stays like that of a dead process, which locks nothing. */
function remove(path: string): void {
  try {
    unlinkSync(path);
  } catch {
    // Another process has removed it already, or the directory cannot be written any more.
  }
}

/**
 * The lock files of all live processes. Removes those of dead ones, which is safe because their names are never used
 * again.
 */
async function liveLockFiles(short: string): Promise<string[]> {
  const living: string[] = [];
  for (const name of lockFiles(short)) {
    const path = join(short, name);
    if (await answers(path)) living.push(name);
    else remove(path);
  }
  return living;
}

function lockFiles(directory: string): string[] {
  return readdirSync(directory).filter(isLockFile);
}

function ownerIn(name: string): LockOwner {
  const [, space, pid] = lockFilePattern.exec(name)!;
  if (space === processSpace()) return { pid: Number(pid) };
  return { pid: null, where: space === hostSpace ? "outside of this container" : "in another container" };
}

/** The process name space, within which process ids are valid. Systems without name spaces count as one. */
export function processSpace(): string {
  try {
    return /\d+/.exec(readlinkSync("/proc/self/ns/pid"))![0];
  } catch {
    return "0";
  }
}

/**
 * Runs `action` with a path to the directory that is short enough to add a socket's name; with undefined if there is
 * none.
 */
async function withShortPath<T>(directory: string, action: (short: string | undefined) => Promise<T>): Promise<T> {
  const isShort = (path: string): boolean => Buffer.byteLength(path) + 1 + maxNameBytes <= maxPathBytes;
  if (isShort(directory)) return action(directory);
  if (process.platform === "linux") {
    const fd = openSync(directory, "r");
    try {
      return await action(`/proc/self/fd/${fd}`);
    } finally {
      closeSync(fd);
    }
  }
  const link = join(tmpdir(), `maceken-${Math.random().toString(36).slice(2, 10)}`);
  if (!isShort(link)) return action(undefined);
  symlinkSync(directory, link);
  try {
    return await action(link);
  } finally {
    remove(link);
  }
}

/** Listens on a socket that serves nothing: other processes connect only to see whether the owner is alive. */
export function listen(path: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", reject);
    // Any user who may read the directory may also see that its owner is alive.
    server.listen({ path, exclusive: true, writableAll: !path.startsWith("\0") }, () => {
      server.off("error", reject);
      server.on("error", () => {});
      server.unref();
      resolve(server);
    });
  });
}

/** Whether a live process listens there. This includes a suspended one: the kernel accepts connections for it. */
export async function answers(path: string): Promise<boolean> {
  const code = await refusal(path);
  // Any other error means that a process is there: a full queue, or a rule between containers.
  return code !== "ECONNREFUSED" && code !== "ENOENT";
}

/** Tries to connect. Returns the system's error code, or undefined if the connection succeeds. */
export function refusal(path: string): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    const socket = connect(path);
    socket.once("connect", () => {
      socket.destroy();
      resolve(undefined);
    });
    socket.once("error", (error: NodeJS.ErrnoException) =>
      isExhausted(error.code!) ? reject(error) : resolve(error.code),
    );
  });
}
