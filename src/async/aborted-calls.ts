/**
 * Unwinds the durable async functions of an aborted turn (aborted-turn.ts). A call that began before the abort is *interrupted*: only its
 * `catch` and `finally` blocks still run, and it ends with what has aborted the turn. A call that such a block begins runs as usual.
 */
import { abortCount, abortSince, isAborted, throwIfAbortedSince } from "./aborted-turn.ts";
import { runJobs } from "./ready-jobs.ts";

/** A clean-up may poll for something that an aborted turn never does. */
const maxCleanUpJobs = 100_000;

/** For the frames that began in an aborted turn, `abortCount()` at that moment. */
const lateStarts = new WeakMap<object, number>();

export function noteStart(frame: object): void {
  if (isAborted()) lateStarts.set(frame, abortCount());
}

/** Returns what has aborted the turn, if it has interrupted this call. */
export function abortOf(frame: object): object | undefined {
  return isAborted() ? abortSince(lateStarts.get(frame) ?? 0) : undefined;
}

export function throwIfInterrupted(frame: object): void {
  if (isAborted()) throwIfAbortedSince(lateStarts.get(frame) ?? 0);
}

/**
 * Call it after a function's first step. An interrupted call throws to its caller, which a rejected promise would let go on. The
 * ready jobs run first, because they lead to the blocks of other interrupted calls, and the turn may end without running them.
 */
export function unwindCaller(frame: object): void {
  if (abortOf(frame) === undefined) return;
  runJobs(maxCleanUpJobs);
  throwIfInterrupted(frame);
}
