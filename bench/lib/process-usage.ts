/** The processor time and the memory of processes with all their descendants, from /proc. Both are NaN where they cannot be read. */
import { readFileSync } from "node:fs";
import { descendantsOf } from "../../test/lib/process-space.ts";

/** The unit of the times in /proc. */
const tickMs = 10;

/** User and system time so far, including that of children that have ended. */
export function processorMsOf(pids: readonly number[]): number {
  return sumOverTrees(pids, (pid) => timesMsIn(`/proc/${pid}/stat`).reduce((sum, ms) => sum + ms));
}

/** User and system time so far of the first thread of a process, which must be running. */
export function mainThreadMsOf(pid: number): number {
  const [user, system] = timesMsIn(`/proc/${pid}/task/${pid}/stat`);
  return user! + system!;
}

/** User time and system time, and then the same two of the children that have ended. */
function timesMsIn(statFile: string): number[] {
  const fields = readFileSync(statFile, "utf8").split(") ").at(-1)!.split(" ");
  return fields.slice(11, 15).map((ticks) => Number(ticks) * tickMs);
}

/** The proportional set size, which counts memory that the processes share only once. The page cache is not in it. */
export function memoryBytesOf(pids: readonly number[]): number {
  return sumOverTrees(pids, (pid) => memoryField(pid, "Pss"));
}

/** The resident set size, as `ps` shows it. */
export function residentBytesOf(pids: readonly number[]): number {
  return sumOverTrees(pids, (pid) => memoryField(pid, "Rss"));
}

function memoryField(pid: number, name: string): number {
  const rollup = readFileSync(`/proc/${pid}/smaps_rollup`, "utf8");
  return Number(new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(rollup)?.[1]) * 1024;
}

function sumOverTrees(pids: readonly number[], read: (pid: number) => number): number {
  // A child may end between being listed and being read, so a failure is tried again.
  for (let attempt = 0; attempt < 3; attempt++) {
    try {
      return pids.flatMap((pid) => [pid, ...descendantsOf(pid)]).reduce((sum, pid) => sum + read(pid), 0);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
    }
  }
  return NaN;
}
