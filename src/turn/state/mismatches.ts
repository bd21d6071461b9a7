/**
 * Tells apart the errors in answers. A *mismatch* means that the declarations of the receiver have refused a message
 * before any of its code ran, so a deployment can cause it and repair it. Other errors are bugs, or decisions of a service.
 */
import { cutText, MaceKenError } from "../../base/error.ts";
import { mismatchCodes, namesMessage } from "../../service/refusal-texts.ts";
import type { ErrorCode } from "../../base/error-codes.ts";
import { lengthOfArguments } from "./payload.ts";

/** A refusal may list every value that a schema allows, and there may be a letter for each call. */
const maxRefusalLength = 1_000;

const decisions: ReadonlySet<string> = new Set(["MK_GUARDED", "MK_NO_SUCH_KEY", "MK_ERASED", "MK_CANCELLED"]);

const declaredRefusals: ReadonlySet<string> = new Set([...mismatchCodes, ...decisions]);

/** Whether the app has asked for this refusal. A schema that throws or returns a promise is a bug. */
export function isDeclaredRefusal(code: string): boolean {
  return code !== "MK_SCHEMA_ASYNC" && declaredRefusals.has(code);
}

export function isMismatch(error: unknown): boolean {
  return error instanceof MaceKenError && error.certainlyDidNotRun && mismatchCodes.has(error.code);
}

/** The text of a refusal for its dead letter. */
export function refusalText(error: unknown): string {
  return cutText(String(error), maxRefusalLength);
}

/** The refusal of the message `what`, as a held call keeps it. A large one loses its details and the end of its text. */
export function keptRefusal(error: MaceKenError, what: string): MaceKenError {
  if (lengthOfArguments([error]) <= 4 * maxRefusalLength) return error;
  const message = cutText(error.message, maxRefusalLength + what.length);
  const short = new MaceKenError(error.code as ErrorCode, message, { certainlyDidNotRun: true });
  return namesMessage(short, what) ? short : error;
}

/** Whether this error in an answer can hold a call that does not catch it. */
export function isHoldable(error: unknown): error is MaceKenError {
  return error instanceof MaceKenError && !decisions.has(error.code);
}
