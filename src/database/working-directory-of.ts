/**
 * Finds the working directories of other processes on this machine. These may belong to another user, have another
 * TMPDIR, or see a /tmp of their own, as under systemd. Linux shows all of that in /proc, to the same user and to root;
 * elsewhere nothing is found.
 */
import { closeSync, constants, existsSync, openSync, readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { workingNames } from "./working-directory.ts";
import { attempt } from "../base/error.ts";

/** Only the first descriptors are examined, because a node opens its log before it has many connections. */
const maxOpenFiles = 1_000;

/** Returns the directories in which the process may work on this log, as paths that are valid in this process. */
export function workingDirectoriesOf(pid: number, logId: string): string[] {
  const name = new RegExp(`/maceken-\\d+-${logId}(?:-\\d+)?$`);
  // The open files are examined too, because a program may have set TMPDIR after its start.
  const open = orNone(() => readdirSync(`/proc/${pid}/fd`))
    .slice(0, maxOpenFiles)
    .flatMap((fd) => orNone(() => [dirname(readlinkSync(`/proc/${pid}/fd/${fd}`))]));
  const all = new Set([...open, ...inTemporaryDirectory(pid, logId)].filter((path) => name.test(path)));
  return [...all].flatMap((path) => fromHere(pid, path));
}

/**
 * Returns the working directories of all processes, as far as their environments show them, because the database does
 * not name standbys.
 */
export function allWorkingDirectories(logId: string): string[] {
  const pids = orNone(() => readdirSync("/proc").filter((name) => /^\d+$/.test(name))).map(Number);
  return [...new Set(pids.flatMap((pid) => inTemporaryDirectory(pid, logId).flatMap((path) => fromHere(pid, path))))];
}

/**
 * Returns the working directories in the process's temporary directory, as real paths that are valid in that process.
 */
function inTemporaryDirectory(pid: number, logId: string): string[] {
  return orNone(() => {
    const variables = readFileSync(`/proc/${pid}/environ`, "utf8").split("\0");
    const [given = "/tmp"] = ["TMPDIR=", "TMP=", "TEMP="]
      .map((start) => variables.find((each) => each.startsWith(start))?.slice(start.length))
      .filter((value) => value !== undefined && value !== "");
    const fd = openSync(`/proc/${pid}/${isAbsolute(given) ? "root" : "cwd"}/${given}`, constants.O_DIRECTORY);
    try {
      const opened = `/proc/self/fd/${fd}`;
      const real = readlinkSync(opened);
      const { uid } = statSync(`/proc/${pid}`);
      return workingNames(logId, uid)
        .filter((name) => existsSync(join(opened, name)))
        .map((name) => join(real, name));
    } finally {
      closeSync(fd);
    }
  });
}

/** Translates a path of another process. The path stays as it is if it means the same in both processes. */
function fromHere(pid: number, path: string): string[] {
  const there = `/proc/${pid}/root${path}`;
  const [here, found] = [path, there].map((each) => attempt(() => statSync(each, { bigint: true })));
  if (found === undefined) return [];
  return [here?.dev === found.dev && here.ino === found.ino ? path : there];
}

/** Errors are ignored, because a process may end, close its files, or belong to another user. */
function orNone<T>(visit: () => T[]): T[] {
  return attempt(visit) ?? [];
}
