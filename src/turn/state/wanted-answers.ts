/** Says whether the node still waits for the answer to a message, by following its promise outwards. Writes nothing. */
import { DurablePromise, pending, waitersOf } from "../../async/durable-promise.ts";
import { isFrame } from "../../async/suspended-calls.ts";
import type { ReplyState, TimerState } from "./node-state.ts";
import { Deadline } from "./timed-promises.ts";
import type { Waiter } from "../../async/ready-jobs.ts";
import { keptMessage } from "./kept-messages.ts";

/** All waiters that learn of the promise's outcome, directly or through other promises that are still pending. */
export function* waitersAbove(promise: DurablePromise): Iterable<Waiter> {
  const promises = new Set([promise]);
  for (const each of promises)
    for (const waiter of waitersOf(each)) {
      yield waiter;
      if (waiter.passesTo?.state === pending) promises.add(waiter.passesTo);
    }
}

/** Whether code runs, or a caller is answered, when the promise settles. That is not so for the loser of a race, for example. */
export function isAwaited(promise: DurablePromise): boolean {
  for (const waiter of waitersAbove(promise))
    if (waiter.passesTo === undefined || Object.hasOwn(waiter, "$at")) return true;
  return false;
}

/**
 * "wanted": a handler or a job waits. "gone": all that waited have timed out, lost a race or been cancelled. "unclear":
 * only a join waits that the program has not awaited yet, or a time limit whose timer is about to fire.
 */
export type Interest = "wanted" | "unclear" | "gone";

export function interestIn(answer: DurablePromise, isDue?: (timer: TimerState) => boolean): Interest {
  let isUnclear = false;
  const promises = new Set([answer]);
  // The loop also visits the promises that it adds.
  for (const promise of promises) {
    if (promise.state !== pending || promise.cancellation?.waits.includes(answer) === true) continue;
    if (promise instanceof Deadline && isDue?.(promise.timer!) === true) {
      isUnclear = true;
      continue;
    }
    const waiters = waitersOf(promise);
    if (waiters.length === 0 && promise !== answer) {
      if (isResultOfFunction(promise)) return "wanted";
      // A cancelled call leaves such a join behind too, but the cancellation removes the message from its reply.
      isUnclear ||= keptMessage(answer.source as ReplyState) !== undefined;
    }
    for (const waiter of waiters) {
      const outer = isFrame(waiter) ? waiter.$result : waiter.passesTo;
      if (outer === undefined) return "wanted";
      promises.add(outer);
    }
  }
  return isUnclear ? "unclear" : "gone";
}

/** The result of a function that has returned a promise follows that promise. */
function isResultOfFunction({ source, hasTimeLimit }: DurablePromise): boolean {
  return source !== null && (isFrame(source) || (source instanceof DurablePromise && !hasTimeLimit));
}
