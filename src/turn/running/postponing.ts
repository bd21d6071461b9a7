/**
 * Inputs that cannot run yet, because their key is being erased or a list that they read is being rebuilt. The turn is undone, even if the
 * program catches the error, and the kernel tries the input again later. This is no failure of the handler.
 */
import { MaceKenError } from "../../base/error.ts";
import { isFull } from "../state/dead-letters.ts";

const postponements = new WeakSet<object>();

/** Marks the turn, and returns the error to throw. */
export function postponeTurn(turn: { postponed: MaceKenError | undefined }, why: string): MaceKenError {
  const error = new MaceKenError("MK_HELD_BACK", why);
  postponements.add(error);
  turn.postponed ??= error;
  return error;
}

export function isPostponed(error: unknown): boolean {
  return error instanceof MaceKenError && postponements.has(error);
}

/** Nothing is wrong with the input: it keeps its place, and runs when there is room or its key is ready. */
export function mustWait(error: unknown): boolean {
  return isFull(error) || isPostponed(error);
}
