/**
 * Tells apart the errors in answers. A *mismatch* means that the declarations of the receiver have refused a message
 * before any of its code ran, so a deployment can cause it and repair it. Other errors are bugs, or decisions of a service.
 */
import { MaceKenError } from "../../base/error.ts";
import { mismatchCodes } from "../../service/refusal-texts.ts";

const decisions: ReadonlySet<string> = new Set(["MK_GUARDED", "MK_NO_SUCH_KEY", "MK_ERASED", "MK_CANCELLED"]);

const declaredRefusals: ReadonlySet<string> = new Set([...mismatchCodes, ...decisions]);

/** Whether the app has asked for this refusal. A schema that throws or returns a promise is a bug. */
export function isDeclaredRefusal(code: string): boolean {
  return code !== "MK_SCHEMA_ASYNC" && declaredRefusals.has(code);
}

export function isMismatch(error: unknown): boolean {
  return error instanceof MaceKenError && error.certainlyDidNotRun && mismatchCodes.has(error.code);
}

/** Whether this error in an answer can hold a call that does not catch it. */
export function isHoldable(error: unknown): error is MaceKenError {
  return error instanceof MaceKenError && !decisions.has(error.code);
}
