/**
 * Marks the open turn as aborted: it will be undone whatever the program does, so its code must unwind and not go on. Whoever
 * could swallow an error asks here first. The executor decides what happens to the turn's input.
 */
import { isTurnOpen, turnCount } from "../heap/changes/barrier.ts";

/** The latest abort. It counts only while its turn is open. */
let abort: { readonly turn: number; readonly thrown: object } | undefined;

/** Marks the open turn. The caller then throws `thrown`. The first mark of a turn wins, and ends with that turn. */
export function abortTurn(thrown: object): void {
  if (!isAborted()) abort = { turn: turnCount(), thrown };
}

export function isAborted(): boolean {
  return abort !== undefined && abort.turn === turnCount() && isTurnOpen();
}

/** Throws again what has aborted the open turn. Does nothing in any other turn, or between turns. */
export function throwIfAborted(): void {
  if (isAborted()) throw abort!.thrown;
}
