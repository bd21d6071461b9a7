/**
 * Marks the open turn as aborted: it will be undone whatever the program does, so its code must unwind and not go on. Code that
 * could swallow an error notes `abortCount()` when it begins, and calls `throwIfAbortedSince` when it ends. So only the code that
 * the abort has interrupted is unwound, and the clean-up that begins afterwards runs to its end. The executor decides what happens to
 * the turn's input.
 */
import { isTurnOpen, turnCount } from "../heap/changes/barrier.ts";

/** The latest abort. It counts only while its turn is open. */
let abort: { readonly turn: number; readonly thrown: object } | undefined;
/** It begins at 1, because compiled code tests it for truth. */
let count = 1;
const rethrown = new WeakSet<object>();

/** Marks the open turn. The caller then throws `thrown`. The first mark of a turn wins, and ends with that turn. */
export function abortTurn(thrown: object): void {
  count++;
  if (!isAborted()) abort = { turn: turnCount(), thrown };
}

export function isAborted(): boolean {
  return abort !== undefined && abort.turn === turnCount() && isTurnOpen();
}

/** Refuses an operation in an aborted turn, by throwing again what has aborted it. Does nothing in any other turn, or between turns. */
export function throwIfAborted(): void {
  if (!isAborted()) return;
  count++;
  throw abort!.thrown;
}

/** A number that rises whenever an operation aborts a turn, or is refused because of that. */
export function abortCount(): number {
  return count;
}

/** Returns what has aborted the open turn, if `abortCount()` has risen since it was `earlier`. */
export function abortSince(earlier: number): object | undefined {
  return count !== earlier && isAborted() ? abort!.thrown : undefined;
}

export function throwIfAbortedSince(earlier: number): void {
  const thrown = abortSince(earlier);
  if (thrown === undefined) return;
  rethrown.add(thrown);
  throw thrown;
}

/** Whether this is an abort that the program was not allowed to catch. A native promise on its way is rejected with it. */
export function isRethrownAbort(thrown: unknown): boolean {
  return rethrown.has(thrown as object);
}
