/**
 * Runs `catch` and `finally` blocks again after an undone turn. An error that nobody caught undoes the turn, and with
 * it the cleaning up that these blocks did. So the turn is run again with the error thrown at the awaits of the
 * functions: their `finally` blocks run, and those `catch` blocks that ran before, each with the error it had then.
 * Other code after the await does not run. A block that waited itself continues to its end. This file knows which
 * blocks ran in this turn, and which functions are being ended in this way.
 */
import { turnCount } from "../heap/changes/barrier.ts";
import { isPersistent } from "../heap/objects/mark.ts";
import type { CallFrame } from "./call-frame.ts";
import { withoutCompilerNames } from "./frame-paths.ts";

/** The `catch` blocks that ran, by number in their function, each with its error. */
export type CaughtErrors = ReadonlyMap<CallFrame, ReadonlyMap<number, unknown>>;

interface Unwinding {
  readonly caught: ReadonlyMap<number, unknown> | undefined;
  /** Thrown again at the end of each block. */
  readonly error: unknown;
}

let turn = 0;
const caught = new Map<CallFrame, Map<number, unknown>>();
const unwinding = new Map<CallFrame, Unwinding>();

function enterTurn(): void {
  if (turn === turnCount()) return;
  turn = turnCount();
  caught.clear();
  unwinding.clear();
}

/** The blocks that ran in the open turn, or in the one that was undone last. */
export function caughtErrors(): CaughtErrors {
  return new Map(turn === turnCount() ? caught : []);
}

/** For the remainder of this turn, these functions run only their `catch` and `finally` blocks. */
export function beginUnwinding(frames: Iterable<CallFrame>, error: unknown, before: CaughtErrors): void {
  enterTurn();
  for (const frame of frames) unwinding.set(frame, { caught: before.get(frame), error });
}

export function unwindingOf(frame: CallFrame): Unwinding | undefined {
  return unwinding.size === 0 || turn !== turnCount() ? undefined : unwinding.get(frame);
}

/**
 * Called by compiled code at the beginning of a `catch` block. Returns the error that the block handles; throws it
 * again if the block must not run.
 */
export function enterCatch(frame: CallFrame, block: number, error: unknown): unknown {
  const state = unwindingOf(frame);
  if (state !== undefined) {
    if (state.caught?.has(block) !== true) throw error;
    return state.caught.get(block);
  }
  withoutCompilerNames(error, frame.$facts.details);
  // A function that began in this turn is undone as a whole.
  if (!isPersistent(frame)) return error;
  enterTurn();
  const blocks = caught.get(frame);
  if (blocks === undefined) caught.set(frame, new Map([[block, error]]));
  else blocks.set(block, error);
  return error;
}

/**
 * Called by compiled code at the end of a `catch` or `finally` block. Throws the error again if the function is being
 * unwound.
 */
export function leaveBlock(frame: CallFrame): void {
  const state = unwindingOf(frame);
  if (state !== undefined) throw state.error;
}
