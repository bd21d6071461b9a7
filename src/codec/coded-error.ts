/**
 * Encodes a MaceKenError in a message. A reader cannot decode an error whose code it does not know, so the wire format has
 * a fixed set of codes. Any other code is written into the error's text. In its place stands a code of that set that tells
 * the program the same about what it may do next. A receiver that knows the other code restores it.
 */
import { errorCodes, type ErrorCode } from "../base/error-codes.ts";
import { MaceKenError } from "../base/error.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

/** The codes of the wire format. Never add to them: stored errors and other nodes rely on this set. */
export const releasedCodes: ReadonlySet<string> = new Set(
  `
  MK_ADDRESS_INVALID MK_ADDRESS_IN_USE MK_APP_INVALID MK_ARGUMENTS_INVALID MK_AWAIT_CALLBACK MK_AWAIT_FOREIGN
  MK_AWAIT_UNCOMPILED MK_AWAIT_UNSUPPORTED MK_CANCELLED MK_CLASS_AMBIGUOUS MK_CLASS_MISSING MK_CLIENT_STOPPED
  MK_CLIENT_UNREACHABLE MK_CODE_UNKNOWN MK_COMPILE_FAILED MK_CONTINUATION_ANONYMOUS MK_CONTINUATION_FOREIGN
  MK_COPY_UNFINISHED MK_DEAD_LETTERS_FULL MK_DEFERRED_SETTLED MK_DEFER_FULL MK_DIRECTORY_BACKUP
  MK_DIRECTORY_FOREIGN MK_DIRECTORY_FORMAT MK_DIRECTORY_LOCKED MK_DIRECTORY_NOT_EMPTY MK_DIRECTORY_OTHER_NODE
  MK_DIRECTORY_UNUSABLE MK_EFFECT_UNKNOWN MK_FILE_FAILED MK_FILE_NOT_FOUND MK_FRAMES_OUTDATED MK_FRAME_MALFORMED
  MK_FREEZE_PERSISTENT MK_GUARDED MK_GUARD_WROTE MK_HANDLER_FAILED MK_HEAP_UNTRACKED_WRITE MK_HELD_BACK
  MK_HTTP_BAD_REQUEST MK_HTTP_MEDIA_TYPE MK_HTTP_METHOD MK_HTTP_NOT_ACCEPTABLE MK_HTTP_NOT_FOUND MK_IDENTITY_MISSING
  MK_KEYS_FULL MK_KEY_REUSED MK_LISTEN_FAILED MK_LOG_DAMAGED MK_LOG_READ_FAILED MK_LOG_SYNC_FAILED
  MK_LOG_WRITE_FAILED MK_METHOD_MISSING MK_METHOD_UNKNOWN MK_NODE_NOT_RUNNING MK_NODE_SILENT MK_NONDETERMINISTIC
  MK_NOT_COMPILED MK_NO_TURN MK_ORIGIN_REFUSED MK_OUTBOX_FULL MK_OUTSIDE_FAILED MK_PARKED MK_PATH_UNKNOWN
  MK_PEER_KEY_CHANGED MK_PEER_LOST MK_PEER_NAME_TAKEN MK_PEER_REFUSED MK_PEER_ROLLED_BACK MK_PEER_UNKNOWN
  MK_PEER_UNPINNED MK_PROTOCOL_VERSION MK_REPLY_USED MK_SCHEMA_ASYNC MK_SERVICE_INVALID MK_SERVICE_REMOVED
  MK_SERVICE_UNKNOWN MK_START_FAILED MK_SUSPENDED_FULL MK_TIMED_OUT MK_TIMER_PERIOD MK_TOO_LARGE MK_TRACE_INVALID
  MK_TURN_ASYNC MK_TURN_SLOW MK_TURN_TOO_LONG MK_UNCAUGHT MK_UPGRADE_FAILED MK_USAGE MK_VALUE_NOT_PERSISTENT
  MK_VALUE_NOT_SENDABLE MK_VERSION_LOWER MK_WORLD_INVALID MK_WRITE_OUTSIDE_TURN
`.match(/\S+/g),
);

/**
 * Returns the released code with the same meaning for retries: whether to try again, and whether the call ran.
 */
function standInFor({ retriable, didNotRun }: { readonly retriable: boolean; readonly didNotRun: boolean }): ErrorCode {
  if (didNotRun) return retriable ? "MK_HELD_BACK" : "MK_HANDLER_FAILED";
  return retriable ? "MK_TIMED_OUT" : "MK_OUTSIDE_FAILED";
}

/** Returns the code that is written into the message. */
export function writtenCode({ code, retriable, certainlyDidNotRun: didNotRun }: MaceKenError): string {
  if (releasedCodes.has(code)) return code;
  return standInFor(isKnown(code) ? errorCodes[code] : { retriable, didNotRun });
}

/** Writes code and message. The details are written separately, as a value. */
export function writeCodedError(writer: Writer, error: MaceKenError): void {
  const { code, message } = error;
  const written = writtenCode(error);
  writer.string(written);
  writer.string(written === code ? message : `${code}: ${message}`);
}

export function readCodedError(reader: Reader): MaceKenError {
  const code = reader.string();
  if (!isKnown(code)) return reader.fail("unknown error code");
  const message = reader.string();
  const end = message.startsWith("MK_") ? message.indexOf(": ") : 0;
  const newer = message.slice(0, Math.max(0, end));
  if (!isKnown(newer) || releasedCodes.has(newer)) return new MaceKenError(code, message);
  return standInFor(errorCodes[newer]) === code
    ? new MaceKenError(newer, message.slice(end + 2))
    : new MaceKenError(code, message);
}

function isKnown(code: string): code is ErrorCode {
  return Object.hasOwn(errorCodes, code);
}
