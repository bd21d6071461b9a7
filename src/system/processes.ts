/** Where Linux, macOS and Windows differ in what they tell about processes. */
import { readlinkSync, statSync } from "node:fs";
import { attempt } from "../base/error.ts";
import { wallMs } from "../base/timers-node.ts";
import { textIfReadable } from "./files.ts";

/** `ps` gives the age of a process in whole seconds, and some file systems round their times to two. */
const ageToleranceMs = 5_000;

/** Whether a process has this ID. It may be another user's. */
export function processExists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

/** Whether the process that was this one's parent has ended. Windows gives an orphan no new parent. */
export function hasLostParent(parent: number): boolean {
  return process.platform === "win32" ? !processExists(parent) : process.ppid !== parent;
}

/**
 * Whether the process that has written the file, and had this ID, may still be alive. IDs are used again, so a process
 * that is younger than the file is another one. In doubt, the result is true. Needs POSIX's `ps`.
 */
export function writerMayBeAlive(pid: number, path: string): boolean {
  const file = statSync(path, { throwIfNoEntry: false });
  if (file === undefined || !processExists(pid)) return false;
  const fileAgeMs = wallMs() - file.mtimeMs;
  const { spawnSync } = process.getBuiltinModule("node:child_process");
  const { stdout } = spawnSync("/bin/ps", ["-o", "stat=", "-o", "etime=", "-p", `${pid}`], { encoding: "utf8" });
  const found = /^\s*(\S+)\s+(?:(?:(\d+)-)?(\d+):)?(\d+):(\d+)\s*$/.exec(stdout ?? "");
  if (found === null) return processExists(pid);
  const [, state = "", days = 0, hours = 0, minutes, seconds] = found;
  const ageSeconds = ((Number(days) * 24 + Number(hours)) * 60 + Number(minutes)) * 60 + Number(seconds);
  const isZombie = state.startsWith("Z");
  return !isZombie && ageSeconds * 1_000 + ageToleranceMs > fileAgeMs;
}

/** What has stopped the process; undefined if it is not stopped. Only Linux tells this without a further process. */
export function whatStopped(pid: number | undefined): "signal" | "debugger" | undefined {
  const [, state] = /^State:\s+([Tt])/m.exec(textIfReadable(`/proc/${pid}/status`) ?? "") ?? [];
  if (state === undefined) return undefined;
  return state === "T" ? "signal" : "debugger";
}

/** The name space within which process IDs are valid. Systems without name spaces count as one. */
export function processSpace(): string {
  return attempt(() => /\d+/.exec(readlinkSync("/proc/self/ns/pid"))![0]) ?? "0";
}

/** Whether `/proc/PID/root` leads to the files as another process sees them. */
export function hasProcessRoots(): boolean {
  return process.platform === "linux";
}

/** A name for the time since the machine last booted. Only Linux provides one, and not to every process. */
export function bootId(): string | undefined {
  return textIfReadable("/proc/sys/kernel/random/boot_id")?.trim() || undefined;
}

/** How many files this process may open. Node has already raised the limit as far as allowed. Infinity if there is none. */
export function openFilesLimit(): number {
  if (process.platform === "win32") return Infinity;
  const limits = textIfReadable("/proc/self/limits");
  if (limits !== undefined) return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Infinity);
  // Node's diagnostic report has the limit. It would also look up the name of every open socket, which can block for long.
  const report = process.report as typeof process.report & { excludeNetwork: boolean };
  const { excludeNetwork } = report;
  report.excludeNetwork = true;
  const { userLimits } = report.getReport() as { userLimits?: { open_files?: { soft: number | "unlimited" } } };
  report.excludeNetwork = excludeNetwork;
  const soft = userLimits?.open_files?.soft;
  return typeof soft === "number" ? soft : Infinity;
}

/** Whether a process can pass its listening sockets to one that is not its child. */
export function canPassSockets(): boolean {
  return process.platform !== "win32";
}

/**
 * Whether a process with this exit code may have been killed. Windows has no signals: Node's `kill`, `taskkill` and the
 * Task Manager leave the code 1, and PowerShell's `Stop-Process` leaves -1.
 */
export function isCodeOfKill(code: number): boolean {
  return code === 1 || code === 0xffffffff;
}
