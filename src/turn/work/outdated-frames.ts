/**
 * Handles suspended functions whose code has changed or is no longer in the program. Their frames are loaded with
 * stand-ins for their classes (heap/), so their variables and the await are known, but they cannot run. A method that
 * the class names in `static resume` continues the function, or else the frame is *moved* to the matching await in the
 * function's new source (async/moved-frames.ts), or else the call is lost.
 */
import { type DurablePromise, resolveWith, settle, unsubscribe } from "../../async/durable-promise.ts";
import { findMove, type FrameMove, moveFrame } from "../../async/moved-frames.ts";
import { awaitNumberOf } from "../../async/same-awaits.ts";
import { describeFrame } from "../../async/suspended-calls.ts";
import type { Waiter } from "../../async/ready-jobs.ts";
import { noteHandled } from "../../async/rejections.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { resumeMethodOf, whyNotResumed } from "./resume-entries.ts";
import { findMethod } from "../../service/service-class.ts";

/** A frame as it was loaded: fields as in async/call-frame.ts, and no methods. */
interface StoredFrame extends Waiter {
  $at: number;
  $result: DurablePromise;
  $awaits: DurablePromise | null;
  readonly $this: unknown;
}

/** What becomes of an outdated frame: a method, a place in the new text, or why it is lost. */
export type FrameFate = { readonly method: string } | { readonly move: FrameMove } | { readonly why: string };

export function fateOf(frame: object): FrameFate {
  const method = resumeMethodOf(frame);
  const move = findMove(frame);
  // An entry of `static resume` applies to an unchanged function only if its call would otherwise be refused.
  if (method !== undefined && (typeof move === "string" || !move.isInPlace)) return { method };
  if (typeof move !== "string") return { move };
  const remark = whyNotResumed(frame, false);
  return { why: remark === undefined ? move : `${move}; ${remark}` };
}

/**
 * Runs at the beginning of the first turn. Moves frames into the new text of their functions. The other frames are unsubscribed,
 * because they have no code that could be resumed.
 */
export function applyFates(fates: ReadonlyMap<object, FrameFate>): void {
  for (const [frame, fate] of fates) {
    if ("move" in fate) moveFrame(frame, fate.move);
    else unsubscribe((frame as StoredFrame).$awaits!, frame as StoredFrame);
  }
}

export interface ResumedFrame {
  readonly frame: object;
  /** A method of the frame's `this`. */
  readonly method: string;
}

/**
 * Formats a frame as `Bank.transfer, waiting at its await 1`. The awaits are counted as a person would count them in
 * the source.
 */
export function formatCallFrame(frame: object): string {
  return `${describeFrame(frame).title}, waiting at its await ${awaitNumberOf(frame) ?? (frame as StoredFrame).$at}`;
}

export const keptArguments = "the call that it has made keeps its old arguments";

/** The list of a start's findings in which a move appears. */
export function listOfMove({ note }: FrameMove): "moved" | "doubtful" {
  return note === undefined ? "moved" : "doubtful";
}

/** Describes a moved frame, for the notes of a start. */
export function formatFrameMove(frame: object, { file, line, hasOtherArguments, note }: FrameMove): string {
  const remarks = [hasOtherArguments ? keptArguments : undefined, note && `note: ${note}`, whyNotResumed(frame, true)];
  const all = [`${formatCallFrame(frame)}, goes on in ${file}:${line}`, ...remarks];
  return all.filter((each) => each !== undefined).join("; ");
}

/**
 * In the first turn: calls the method with the function's variables and the promise that it waits for. Callers of the
 * function now wait for the method.
 */
export function resumeElsewhere(frame: object, method: string): void {
  const stored = frame as StoredFrame;
  const { $this, $awaits, $result } = stored;
  const { locals } = describeFrame(frame);
  touch(stored).$awaits = null;
  resolveWith($result, findMethod($this as object, method)!.call($this, locals, $awaits));
}

/** In the first turn: the function fails where it waits, and its callers may catch the error. */
export function failFrame(frame: object, error: Error): void {
  const stored = frame as StoredFrame;
  touch(stored).$awaits = null;
  settle(stored.$result, false, error);
  noteHandled(stored.$result);
}
