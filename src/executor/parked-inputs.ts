/**
 * How an input is consumed when its handler has failed at every try: the outcome for its caller, and its dead letter.
 * The kernel (kernel/waiting/parking.ts) and the model checker decide when to give up; both pass the result to the executor.
 */
import { codeOfThrown, MaceKenError, messageOf, stackOf } from "../base/error.ts";
import type { Outcome } from "../base/rejection.ts";
import type { ParkOptions } from "../turn/contract/turn-options.ts";
import { publicError } from "../turn/state/payload.ts";
import { heldOutcome } from "../turn/state/kept-answers.ts";
import { refusalText } from "../turn/state/mismatches.ts";

/** How to consume an input that does not run any more. */
export interface Parking {
  readonly outcome: Outcome<unknown>;
  readonly options: ParkOptions;
}

/**
 * For an input whose handler threw at every try. A request from outside is not tried again, because the caller still
 * has it. `retries` is false for such a request. `holds`: the caller waits for an operator (work/held-calls.ts), if
 * there is room for the letter.
 */
export function parkingOf(
  { retries, attempts: before }: { readonly retries: boolean; readonly attempts: number },
  error: unknown,
  holds: boolean,
  hasRoom: boolean,
): Parking {
  if (!retries && !holds) return { outcome: failureOutcome(error), options: { mustRecord: false } };
  const message = messageOf(error);
  if (!retries && !hasRoom) {
    const told = `the handler failed, and there are too many dead letters for one more: ${message}`;
    return { outcome: { ok: false, error: new MaceKenError("MK_HELD_BACK", told) }, options: { mustRecord: false } };
  }
  const attempts = before + 1;
  const outcome: Outcome<unknown> = holds
    ? heldOutcome(message)
    : { ok: false, error: new MaceKenError("MK_PARKED", `the handler failed ${attempts} times: ${message}`) };
  return {
    outcome,
    options: {
      mustRecord: true,
      letter: { error: stackOf(error) ?? message, code: codeOfThrown(error), attempts, holds },
    },
  };
}

/** For an answer whose mismatch holds a call. The stack of such an error shows nothing of the program. */
export function parkingOfMismatch(error: unknown): Parking {
  const letter = { error: refusalText(error), attempts: 1, holds: true, isMismatch: true };
  return { outcome: heldOutcome(messageOf(error)), options: { mustRecord: true, letter } };
}

/** An error as the caller of a failed handler sees it. */
export function failureOutcome(error: unknown): Outcome<unknown> {
  return { ok: false, error: publicError(error) };
}
