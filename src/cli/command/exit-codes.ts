/** All exit codes of `maceken`. Scripts and supervisors rely on them, so a number never changes its meaning. */
import type { ErrorCode } from "../../base/error-codes.ts";
import { MaceKenError } from "../../base/error.ts";

export const exitCode = {
  ok: 0,
  /** A failure without an exit code of its own. For `verify`, see `logDamaged`. */
  failure: 1,
  /** The command line is wrong; nothing was done. Only an action on several IDs may have taken the others. */
  usage: 2,
  directoryLocked: 3,
  /** Data in the log or the directory were damaged or lost: do not restart the node, but investigate. */
  logDamaged: 4,
  /** The disk failed: a restart may help once the disk is fixed. */
  diskFailed: 5,
  appFailed: 6,
  addressInUse: 7,
  /** The program threw outside of a turn, or a promise was rejected and nobody handled it. */
  uncaught: 8,
  /** A turn ran longer than maxTurnMs: the watchdog ended the process. The same number is in node/watching/watchdog.ts. */
  turnTooLong: 9,
  /** `check` found a property violated. */
  violated: 10,
  /** `check` found nothing wrong, but did not look at every reachable state; `find` did not search everything. */
  incomplete: 11,
  /** `import` has come to the end of its file, but some rows were refused. */
  rowsRefused: 12,
  /** A bug in maceken: an assertion failed, and the node ended because it was not safe to continue. */
  bug: 70,
  // 128 + N: the process was ended immediately by a second signal N, or by a signal that it does not catch.
} as const;

const byCode: Partial<Record<ErrorCode, number>> = {
  MK_USAGE: exitCode.usage,
  MK_FILE_NOT_FOUND: exitCode.usage,
  MK_CODE_UNKNOWN: exitCode.usage,
  MK_TRACE_INVALID: exitCode.usage,
  MK_IMPORT_INVALID: exitCode.usage,
  MK_DIRECTORY_LOCKED: exitCode.directoryLocked,
  MK_LOG_TAKEN_OVER: exitCode.directoryLocked,
  MK_LOG_DAMAGED: exitCode.logDamaged,
  MK_LOG_ROLLED_BACK: exitCode.logDamaged,
  MK_ARCHIVE_DAMAGED: exitCode.logDamaged,
  MK_ARCHIVE_OTHER_NODE: exitCode.logDamaged,
  MK_LOG_SYNC_FAILED: exitCode.diskFailed,
  MK_LOG_WRITE_FAILED: exitCode.diskFailed,
  MK_LOG_READ_FAILED: exitCode.diskFailed,
  MK_DIRECTORY_UNUSABLE: exitCode.diskFailed,
  MK_FILE_FAILED: exitCode.appFailed,
  MK_COMPILE_FAILED: exitCode.appFailed,
  MK_APP_INVALID: exitCode.appFailed,
  MK_WORLD_INVALID: exitCode.appFailed,
  MK_SERVICE_INVALID: exitCode.appFailed,
  MK_NOT_COMPILED: exitCode.appFailed,
  MK_PARTS_DIFFER: exitCode.appFailed,
  MK_VERSION_LOWER: exitCode.appFailed,
  MK_UPGRADE_FAILED: exitCode.appFailed,
  MK_UPGRADE_REPEATED: exitCode.appFailed,
  MK_FIELD_HIDES_MEMBER: exitCode.appFailed,
  MK_START_FAILED: exitCode.appFailed,
  MK_HEAP_TOO_SMALL: exitCode.appFailed,
  MK_SERVICE_REMOVED: exitCode.appFailed,
  MK_METHOD_MISSING: exitCode.appFailed,
  MK_CLASS_MISSING: exitCode.appFailed,
  MK_FRAMES_OUTDATED: exitCode.appFailed,
  MK_CLASS_AMBIGUOUS: exitCode.appFailed,
  MK_VALUE_NOT_PERSISTENT: exitCode.appFailed,
  MK_CODEC_INVALID: exitCode.appFailed,
  MK_ADDRESS_IN_USE: exitCode.addressInUse,
  MK_UNCAUGHT: exitCode.uncaught,
  MK_TURN_TOO_LONG: exitCode.turnTooLong,
};

export function exitCodeOf(error: unknown): number {
  if (!(error instanceof MaceKenError)) return exitCode.bug;
  return byCode[error.code as ErrorCode] ?? exitCode.failure;
}
