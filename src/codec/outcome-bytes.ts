/**
 * The outcome of a call as bytes: one byte, then the value or the error as a message value. For a failed call, the byte
 * also says whether it may have run, if that differs from what the error's code implies
 * (`MaceKenError.certainlyDidNotRun`). Answers to peers, to HTTP clients and for idempotency keys have this form.
 */
import { errorCodes, type ErrorCode } from "../base/error-codes.ts";
import { MaceKenError, messageOf } from "../base/error.ts";
import { Rejection, type Outcome } from "../base/rejection.ts";
import { writtenCode } from "./coded-error.ts";

export const outcomeByte = { error: 0, value: 1, mayHaveRun: 2, didNotRun: 3 } as const;

export function byteOf({ ok, error }: Outcome<unknown>): number {
  if (ok) return outcomeByte.value;
  if (!(error instanceof MaceKenError)) return outcomeByte.error;
  const { certainlyDidNotRun } = error;
  if (certainlyDidNotRun === isCertain(error)) return outcomeByte.error;
  return certainlyDidNotRun ? outcomeByte.didNotRun : outcomeByte.mayHaveRun;
}

/**
 * Whether a call that ended with this code certainly did not run, for an outcome that does not say. Outcomes that
 * releases up to 0.2.0 have stored never say, and these also used MK_HANDLER_FAILED for handlers that failed after an `await`.
 */
function isCertain(error: MaceKenError): boolean {
  const { code, certainlyDidNotRun } = error;
  // The code may be that of a newer copy of maceken.
  const entry = Object.hasOwn(errorCodes, code) ? errorCodes[code as ErrorCode] : { didNotRun: certainlyDidNotRun };
  return writtenCode(error) !== "MK_HANDLER_FAILED" && entry.didNotRun;
}

/** `value`: what was read after the byte. */
export function outcomeFrom(byte: number, value: unknown): Outcome<unknown> {
  if (byte === outcomeByte.value) return { ok: true, value };
  // A Rejection does not say what has become of the call: that is up to the service.
  if (value instanceof Rejection) return { ok: false, error: value };
  if (!(value instanceof MaceKenError)) return { ok: false, error: new Rejection(messageOf(value)) };
  const isSaid = byte === outcomeByte.mayHaveRun || byte === outcomeByte.didNotRun;
  const certainlyDidNotRun = isSaid ? byte === outcomeByte.didNotRun : isCertain(value);
  return { ok: false, error: Object.assign(value, { certainlyDidNotRun }) };
}

/** Whether the error tells a client to send its request again later. Over HTTP, these errors have the status 503. */
export function asksToRepeat({ code }: MaceKenError): boolean {
  return repeatCodes.has(code);
}

const repeatCodes: ReadonlySet<string> = new Set([
  "MK_HELD_BACK",
  "MK_KEYS_FULL",
  "MK_DEFER_FULL",
  "MK_SUSPENDED_FULL",
  "MK_OUTBOX_FULL",
  "MK_CLIENT_STOPPED",
]);

/** The outcome of a call that has left something behind, or may run later. */
export function mayHaveRun(outcome: Outcome<unknown>): Outcome<unknown> {
  const { error } = outcome;
  return error instanceof MaceKenError && error.certainlyDidNotRun ? { ok: false, error: withDoubt(error) } : outcome;
}

/** The same error, without the certainty that the call did not run. */
export function withDoubt(error: MaceKenError): MaceKenError {
  return withCertainty(error, false);
}

/** The same error, with another answer to the question whether the call certainly did not run. */
export function withCertainty(
  { code, message, details, remedy }: MaceKenError,
  certainlyDidNotRun: boolean,
): MaceKenError {
  return new MaceKenError(code as ErrorCode, message, { details, remedy, certainlyDidNotRun });
}
