/** Tells a call's own cancellation from that of a message or effect that it has waited for. Both have the code MK_CANCELLED. */
import { MaceKenError } from "../../base/error.ts";

export function isCancellation(error: unknown): error is MaceKenError {
  return error instanceof MaceKenError && error.code === "MK_CANCELLED";
}

/** The message or effect that was cancelled. Undefined for any other error, and in the cancelled call itself. */
export function cancelledCalleeOf(error: unknown): string | undefined {
  return isCancellation(error) ? (error.details as { readonly callee?: string } | undefined)?.callee : undefined;
}

export function isOwnCancellation(error: unknown): error is MaceKenError {
  return isCancellation(error) && cancelledCalleeOf(error) === undefined;
}

/** The error as the caller of `callee`, such as `billing/invoices/7.charge` or `outside pay`, gets it. */
export function cancellationOfCallee(
  { message, remedy, certainlyDidNotRun }: MaceKenError,
  callee: string,
): MaceKenError {
  return new MaceKenError("MK_CANCELLED", message, { details: { callee }, remedy, certainlyDidNotRun });
}
