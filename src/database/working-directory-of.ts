/**
 * Finds the working directories of other processes on this machine. These may belong to another user, have another
 * TMPDIR, or see a /tmp of their own, as under systemd. Linux shows all of that in /proc, to the same user and to root;
 * elsewhere nothing is found.
 */
import { closeSync, constants, existsSync, openSync, readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { workingNames } from "./working-directory.ts";

/** A node opens its log before it has many connections. */
const mostOpenFiles = 1_000;

/** The directories in which the process may work on this log, by paths that are valid in this process. */
export function workingDirectoriesOf(pid: number, logId: string): string[] {
  const name = new RegExp(`/maceken-\\d+-${logId}(?:-\\d+)?$`);
  // A program may have set TMPDIR after its start. Then only its open files show it.
  const open = orNone(() => readdirSync(`/proc/${pid}/fd`))
    .slice(0, mostOpenFiles)
    .flatMap((fd) => orNone(() => [dirname(readlinkSync(`/proc/${pid}/fd/${fd}`))]));
  const all = new Set([...open, ...inTemporaryDirectory(pid, logId)].filter((path) => name.test(path)));
  return [...all].flatMap((path) => orNone(() => [fromHere(pid, path)]));
}

/** The same for all processes, as far as their environment shows it: the database does not name standbys. */
export function allWorkingDirectories(logId: string): string[] {
  const pids = orNone(() => readdirSync("/proc").filter((name) => /^\d+$/.test(name))).map(Number);
  const paths = pids.flatMap((pid) =>
    inTemporaryDirectory(pid, logId).flatMap((path) => orNone(() => [fromHere(pid, path)])),
  );
  return [...new Set(paths)];
}

/** By real paths, as that process sees them. */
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

/** The path itself if it means the same in both processes. */
function fromHere(pid: number, path: string): string {
  const there = `/proc/${pid}/root${path}`;
  const { dev, ino } = statSync(there, { bigint: true });
  const [here] = orNone(() => [statSync(path, { bigint: true })]);
  return here?.dev === dev && here.ino === ino ? path : there;
}

/** Processes end, close their files, and belong to others. */
function orNone<T>(look: () => T[]): T[] {
  try {
    return look();
  } catch {
    return [];
  }
}
