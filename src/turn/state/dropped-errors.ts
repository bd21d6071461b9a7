/**
 * Makes and recognises the errors of messages that an operator has dropped, so that no retry of their caller sends them again.
 * Their text is part of the protocol: every release ends it with the same words, and so does a handler that passes it on.
 */
import type { ErrorCode } from "../../base/error-codes.ts";
import { MaceKenError } from "../../base/error.ts";

const ending = "failed, and an operator has given it up";

export function isDroppedError({ message }: MaceKenError): boolean {
  return message.endsWith(ending);
}

/** Each try of the request was undone. The text does not begin with its name, because a caller of 0.8.0 would then send it again. */
export function droppedRequestError(what: string): MaceKenError {
  return new MaceKenError("MK_PARKED", `the message ${what} ${ending}`, { certainlyDidNotRun: true });
}

export function droppedCallError(what: string): MaceKenError {
  return new MaceKenError("MK_PARKED", `${what} ${ending}`);
}

/** The error with which a dropped call has ended. Its `catch` or `finally` block may have thrown another than that of the drop. */
export function asDroppedError(error: MaceKenError): MaceKenError {
  if (isDroppedError(error)) return error;
  const { code, message, details, remedy } = error;
  return new MaceKenError(code as ErrorCode, `${message}; before that, the call ${ending}`, { details, remedy });
}
