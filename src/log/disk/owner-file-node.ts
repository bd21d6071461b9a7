/** The files in which the process that uses a data directory notes its ID and its control socket. They lock nothing. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../../base/error.ts";
import { retryWhileHeld, textIfReadable } from "../../system/files.ts";
import { processExists, writerMayBeAlive } from "../../system/processes.ts";
import { controlFileName, ownerName } from "./data-directory.ts";

export function writeAnnouncement(directory: string): void {
  // The node can run without the file.
  attempt(() => retryWhileHeld(() => writeFileSync(join(directory, ownerName), `${process.pid}\n`, { mode: 0o600 })));
}

/** Replaces the ID of an owner that has died, because another process may have that ID by now. */
export function replaceAnnouncement(directory: string): void {
  if (existsSync(join(directory, ownerName))) writeAnnouncement(directory);
}

/** Call it before the lock is released: afterwards the file could be the next owner's. */
export function withdrawAnnouncement(directory: string): void {
  try {
    if (announcedBy(directory) === process.pid) rmSync(join(directory, ownerName), { force: true });
  } catch {
    // The file then names a process that is gone, as after a crash.
  }
}

/** The ID that was last written into the directory; null if no process has this ID now. */
export function announcedBy(directory: string): number | null {
  const pid = Number.parseInt(textIfReadable(join(directory, ownerName)) ?? "", 10);
  return Number.isSafeInteger(pid) && pid > 0 && processExists(pid) ? pid : null;
}

/** Whether the process that has written the file may be alive, and not just another one with its ID. */
export function announcerMayBeAlive(directory: string): boolean {
  const pid = announcedBy(directory);
  return pid !== null && writerMayBeAlive(pid, join(directory, ownerName));
}

/** The address of the control socket that the last node on the directory has noted. */
export function notedControlPath(directory: string): string | undefined {
  return attempt(
    () => retryWhileHeld(() => readFileSync(join(directory, controlFileName), "utf8")).trim() || undefined,
  );
}
