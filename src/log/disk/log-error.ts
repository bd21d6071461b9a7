/**
 * Turns failures of the log into errors: each DiskError becomes the matching MaceKenError, and damage names file and
 * offset.
 */
import { MaceKenError } from "../../base/error.ts";
import { DiskError, mayPass } from "./disk.ts";

/** Damage to durable data: the node does not start, and nothing is cut off. */
export function damaged(file: string, offset: number, what: string): MaceKenError {
  return new MaceKenError("MK_LOG_DAMAGED", `${file} is damaged at byte ${offset}: ${what}`, {
    details: { file, offset },
  });
}

/**
 * Throws MK_DIRECTORY_FORMAT if the file begins with the three letters of `magic`, followed by the digit of another
 * layout version. So a directory of another version is distinguished from a damaged one. `flipped` returns true if the
 * file would be whole with this version's digit: then the digit itself is damaged, and this function throws nothing.
 */
export function requireKnownLayout(file: string, begins: Uint8Array, magic: number, flipped: () => boolean): void {
  const zero = 0x30;
  const ours = magic >>> 24;
  if (begins.length < 4 || (begins[0]! | (begins[1]! << 8) | (begins[2]! << 16)) !== (magic & 0xffffff)) return;
  const found = begins[3]!;
  if (found === ours || found < zero || found > zero + 9 || flipped()) return;
  const format = found - zero;
  const expected = ours - zero;
  const age = format > expected ? "newer" : "older";
  throw new MaceKenError(
    "MK_DIRECTORY_FORMAT",
    `${file} has format ${format}, which is ${age} than ${expected}, the one this version writes`,
    { details: { file, format, expected } },
  );
}

/** The usual remedies for a failed write or sync say that the node has stopped. That is not so for a snapshot, a merge or a backup. */
export function logFailure(error: DiskError, { stopsNode = false } = {}): MaceKenError {
  const code = codeOf(error);
  const details = { code: error.code, operation: error.operation, path: error.path };
  const general = stopsNode || code === "MK_LOG_READ_FAILED" ? {} : { remedy: failedWriteRemedy };
  return new MaceKenError(code, error.message, { details, cause: error, ...general, ...remedyFor(error.code) });
}

const failedWriteRemedy =
  "Check the disk, its free space and its limits. A running node tries again by itself; repeat a command or a start that has failed.";

const otherUserRemedy =
  "The directory belongs to another user: run this as the user who runs the node, or change the owner of the directory and all files in it. On Windows, another program may also hold the file.";

const remedies: Readonly<Record<string, string>> = {
  EMFILE:
    "This process has no file descriptors left: raise its limit (`ulimit -n`, `LimitNOFILE=` of a systemd unit), or open fewer files and connections.",
  ENFILE: "The machine has no file descriptors left: raise `fs.file-max`, or find the process that uses them.",
  EBUSY:
    "Another program, such as a virus scanner or a backup tool, holds the file. The data are not damaged: try again when it is done, or exclude the directory from that program.",
  EACCES: otherUserRemedy,
  EPERM: otherUserRemedy,
  EROFS:
    "The file system is mounted read-only: mount it so that it can be written, or find out what the system has noted about its disk.",
};

/** A specific remedy for system codes that say more about the cause than the failed operation does. */
export function remedyFor(code: string): { readonly remedy?: string } {
  const remedy = remedies[code];
  return remedy === undefined ? {} : { remedy };
}

const shortages: Readonly<Record<string, string>> = {
  EMFILE: "the process has no file descriptors left for the log",
  ENFILE: "the machine has no file descriptors left for the log",
  ENOSPC: "the disk has no space for the log to grow",
  EDQUOT: "the disk has no space for the log to grow",
  EBUSY: "another program holds a file of the log",
  EFBIG: "a limit on the size of files keeps the log from growing",
};

/** Describes the shortage for operators, and for clients whose requests are refused. */
export function formatShortage({ code }: DiskError): string {
  return shortages[code] ?? `the log cannot grow: the system says ${code}`;
}

/** Whether the log or its disk threw this because something has run out that may be available again later. */
export function isExhaustion(error: unknown): boolean {
  const cause = error instanceof MaceKenError ? error.cause : error;
  return cause instanceof DiskError && mayPass(cause);
}

/** Whether a read has failed because its file was renamed or removed, as a running node does with the files that it has replaced. */
export function hasVanished(error: unknown): boolean {
  const cause = error instanceof MaceKenError ? error.cause : error;
  return cause instanceof DiskError && cause.code === "ENOENT";
}

/** For the last error of a reader beside a node that has kept replacing its files. Any error but a vanished file is returned as it is. */
export function asLostRace(error: unknown): unknown {
  // A follower that finds the log shortened has no error of the disk.
  const isShortened = error instanceof MaceKenError && error.code === "MK_LOG_READ_FAILED" && error.cause === undefined;
  if (!isShortened && !hasVanished(error)) return error;
  return new MaceKenError(
    "MK_LOG_READ_FAILED",
    "the node is busy, and replaces its files faster than they could be read",
    {
      remedy: "That is no sign of damage. Try again when the node or its machine has less to do.",
    },
  );
}

/** Runs `action`; a DiskError in it is thrown as the MaceKenError of its kind, everything else as it is. */
export function withLogErrors<T>(action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw error instanceof DiskError ? logFailure(error) : error;
  }
}

/** Like `withLogErrors`, but returns a MaceKenError instead of throwing it. */
export function orLogError<T>(action: () => T): T | MaceKenError {
  try {
    return withLogErrors(action);
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return error;
  }
}

function codeOf({ operation }: DiskError): "MK_LOG_SYNC_FAILED" | "MK_LOG_READ_FAILED" | "MK_LOG_WRITE_FAILED" {
  if (operation === "sync" || operation === "sync-directory") return "MK_LOG_SYNC_FAILED";
  return ["open", "read", "size", "list", "kind"].includes(operation) ? "MK_LOG_READ_FAILED" : "MK_LOG_WRITE_FAILED";
}

export function emptyAfterBirth(): MaceKenError {
  return damaged("log", 0, "the node was born, but its log is empty");
}
