/** A copy of a node's log in PostgreSQL, for commands that only read. Making the copy blocks no writer. */
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { MaceKenError } from "../base/error.ts";
import type { LockOwner } from "../log/disk/data-directory.ts";
import { makeTemporaryDirectory } from "../log/disk/temporary-directory-node.ts";
import { lockOwner } from "../log/disk/directory-lock-node.ts";
import { hostName, processOf, rowOfLog, withSession } from "./claim.ts";
import { layOut, type OnFetched } from "./working-copy.ts";
import { parseLogUrl } from "./log-url.ts";
import type { DatabaseSession } from "./session.ts";
import { workingNames } from "./working-directory.ts";
import { allWorkingDirectories, workingDirectoriesOf } from "./working-directory-of.ts";

export interface ReadCopy {
  readonly directory: string;
  remove(): void;
}

export interface ReadCopyOptions {
  /** Always makes a copy, because a working directory is emptied when its node moves. */
  readonly isPrivate?: boolean;
  /** The working directory of a standby on this machine will also do. */
  readonly orStandby?: boolean | undefined;
  /** The caller reads no sorted files, so a copy need not have them. */
  readonly skipsSorted?: boolean | undefined;
  /** Called at the beginning of the transaction in which a copy is made. */
  readonly inSnapshot?: ((session: DatabaseSession) => Promise<void>) | undefined;
  readonly onFetched?: OnFetched | undefined;
}

const beginReading = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

/**
 * If the node runs on this machine, this returns its own working directory, so that the node can be asked.
 * Errors: those of a start, and MK_FILE_NOT_FOUND if the database has no log of this node.
 */
export async function readCopy(text: string, node: string, options: ReadCopyOptions = {}): Promise<ReadCopy> {
  const url = parseLogUrl(text);
  return withSession(url, 0, async (session) => {
    const row = await rowOfLog(session, node);
    if (row === undefined) throw new MaceKenError("MK_FILE_NOT_FOUND", `${url.shown} has no log of a node ${node}`);
    const own =
      !options.isPrivate &&
      (await directoryInUse(row["id"] as string, row["owner"] as string, options.orStandby === true));
    if (own) return { directory: own, remove() {} };
    const directory = makeTemporaryDirectory(tmpdir(), node);
    const remove = (): void => rmSync(directory, { recursive: true, force: true });
    try {
      await session.query(beginReading);
      await options.inSnapshot?.(session);
      await layOut(session, node, directory, options);
      return { directory, remove };
    } catch (error) {
      remove();
      throw error;
    }
  });
}

/**
 * Copies the logs of several nodes as they were at one instant, if they have sorted files. Fetching those takes so long that
 * copies made one after the other would not fit together. Otherwise returns undefined. Errors: those of a start.
 */
export function copiesAtOneInstant(
  text: string,
  nodes: readonly string[],
  onFetched: OnFetched,
): Promise<{ readonly directories: readonly string[]; remove(): void } | undefined> {
  return withSession(parseLogUrl(text), 0, async (session) => {
    await session.query(beginReading);
    const query = "SELECT FROM maceken_files WHERE node = ANY($1) AND name LIKE 'sorted-%' LIMIT 1";
    if ((await session.query(query, [nodes])).count === 0) return undefined;
    const parent = makeTemporaryDirectory(tmpdir(), nodes[0]!);
    const remove = (): void => rmSync(parent, { recursive: true, force: true });
    try {
      const directories = nodes.map((_, index) => join(parent, String(index)));
      let earlierBytes = 0;
      for (const [index, directory] of directories.entries()) {
        mkdirSync(directory);
        const { sizes } = await layOut(session, nodes[index]!, directory, {
          onFetched: (bytes) => onFetched(earlierBytes + bytes),
        });
        for (const bytes of sizes.values()) earlierBytes += bytes;
      }
      return { directories, remove };
    } catch (error) {
      remove();
      throw error;
    }
  });
}

/** The process that had a log last. It may have been killed since. */
export interface LogOwner {
  readonly pid: number;
  readonly host: string;
  readonly hasStopped: boolean;
  /** A text that changes several times in a lease while the process is alive. */
  readonly sign: string;
  /** The working directory of the process, if it runs on this machine. */
  readonly directory: string | undefined;
}

/** Returns the owner of each of these nodes that has a log, without copying any files. Errors: those of a start. */
export async function ownersOfLogs(text: string, nodes: readonly string[]): Promise<Map<string, LogOwner>> {
  const query = "SELECT node, id, owner, beat, epoch, seq FROM maceken_nodes WHERE node = ANY($1)";
  const { rows } = await withSession(parseLogUrl(text), 0, (session) => session.query(query, [nodes]));
  const owners = new Map<string, LogOwner>();
  for (const { node, id, owner, beat, epoch, seq } of rows)
    owners.set(node as string, {
      ...processOf(owner as string),
      hasStopped: String(beat) === "-1",
      sign: [epoch, seq, beat].join(" "),
      directory: await directoryInUse(id as string, owner as string, false),
    });
  return owners;
}

/** Returns the working directory of the node's process, if that runs on this machine. */
async function directoryInUse(id: string, owner: string, orStandby: boolean): Promise<string | undefined> {
  const { pid, host } = processOf(owner);
  const isHere = host === hostName;
  const inOwnTmpdir = workingNames(id).map((name) => resolve(tmpdir(), name));
  let standby: string | undefined;
  for (const path of [...(isHere ? workingDirectoriesOf(pid, id) : []), ...inOwnTmpdir]) {
    const user = await userOf(path);
    if (user === undefined) continue;
    if (isHere && (user.pid === null || user.pid === pid)) return path;
    standby ??= path;
  }
  if (!orStandby) return undefined;
  if (standby !== undefined) return standby;
  for (const path of allWorkingDirectories(id)) if ((await userOf(path)) !== undefined) return path;
  return undefined;
}

async function userOf(path: string): Promise<LockOwner | undefined> {
  return existsSync(path) ? lockOwner(path) : undefined;
}
