/**
 * The lock that belongs to the file system: a listening socket whose file lies in the data directory. Every process
 * that can write there can find it, in any network name space, and a connection shows whether the owner is alive,
 * suspended or not.
 *
 * Each process creates its own file first and then checks for others. So if two processes start at once, at least one
 * of them sees the other, and no process ever has to take over a dead owner's file. The lock does not work between
 * machines or virtual machines, nor on Windows, where sockets have no files.
 */
import { once } from "node:events";
import { performance } from "node:perf_hooks";
import { readdirSync, renameSync, unlinkSync } from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { attempt } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import { hasSocketFiles, refusalIsProof, withShortPath } from "../../system/local-sockets.ts";
import { processSpace, writerMayBeAlive } from "../../system/processes.ts";
import { isLockFile, lockFilePattern, type LockOwner } from "./data-directory.ts";
import { isExhausted } from "./disk.ts";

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
  if (!hasSocketFiles()) return { release() {} };
  return withShortPath<SharedLock | LockOwner>(directory, maxNameBytes, async (short) => {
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
  if (!hasSocketFiles()) return undefined;
  return withShortPath(directory, maxNameBytes, async (short) => {
    if (short === undefined) return undefined;
    for (const name of lockFiles(short)) if (await mayBeAlive(short, name)) return ownerIn(name);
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
  // Another process may have removed it already, or the directory may have become read-only.
  attempt(() => unlinkSync(path));
}

/**
 * The lock files of all live processes. Removes those of dead ones, which is safe because their names are never used
 * again.
 */
async function liveLockFiles(short: string): Promise<string[]> {
  const living: string[] = [];
  for (const name of lockFiles(short)) {
    if (await mayBeAlive(short, name)) living.push(name);
    else remove(join(short, name));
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

/** Listens on a socket that serves nothing: other processes connect only to see whether the owner is alive. */
export async function listen(path: string): Promise<Server> {
  const server = createServer((socket) => socket.destroy());
  // Any user who may read the directory may also see that its owner is alive.
  await once(server.listen({ path, exclusive: true, writableAll: !path.startsWith("\0") }), "listening");
  return server.on("error", () => {}).unref();
}

/** Whether the process of a lock file may be alive. The kernel accepts connections for a suspended one, until its queue is full. */
async function mayBeAlive(short: string, name: string): Promise<boolean> {
  const path = join(short, name);
  const code = await refusal(path);
  // Any other error means that a process is there: a full queue, or a rule between containers.
  if (code !== "ECONNREFUSED") return code !== "ENOENT";
  if (refusalIsProof()) return false;
  const { pid } = ownerIn(name);
  return pid !== null && writerMayBeAlive(pid, path);
}

/** Tries to connect. Returns the system's error code, or undefined if the connection succeeds. */
export async function refusal(path: string): Promise<string | undefined> {
  const socket = connect(path);
  const error = await once(socket, "connect").then(
    () => undefined,
    (thrown: NodeJS.ErrnoException) => thrown,
  );
  socket.destroy();
  if (error !== undefined && isExhausted(error.code!)) throw error;
  return error?.code;
}
