/**
 * Decides whether an outcome is still wanted, by following its promise outwards. Holding a call, sending a message again, aborting
 * an effect, removing a timer and reporting an error all ask here.
 */
import { none } from "../base/short-list.ts";
import { touch } from "../heap/changes/barrier.ts";
import { DurablePromise, pending, rejected, waitersOf } from "./durable-promise.ts";
import { waitsInBlock, withholds } from "./join-barrier.ts";
import { leftPromises } from "./left-promises.ts";
import type { Waiter } from "./ready-jobs.ts";
import { type RejectedPromise, rejections } from "./rejections.ts";
import { childrenOf, isFrame, isJoin } from "./suspended-calls.ts";
import { isReceiver, joinEvents, type TakenError } from "./taken-errors.ts";

/**
 * - "wanted": a handler or a job waits, or a function in a `catch` or `finally` block does.
 * - "unclear": only a join or a time limit waits that the program has not awaited yet, or whose timer is about to fire.
 * - "outlived": a function waits, but it has exceeded its time limit or lost its join.
 * - "withheld": a cancelled join waits, whose outcome counts only if all its functions catch the cancellation.
 * - "gone": no code will get the outcome.
 */
export type Interest = "wanted" | "unclear" | "outlived" | "withheld" | "gone";

/** A promise on the way outwards, with the number of its waiters that are still to be visited. */
interface Visit {
  readonly promise: DurablePromise;
  readonly isAboveFunction: boolean;
  left: number;
}

/** `isDue`: whether the promise is a time limit that is about to expire. */
export function interestIn(start: DurablePromise, isDue?: (promise: DurablePromise) => boolean): Interest {
  const found = { dueLimit: false, function: false, barrier: false, storedJoin: false };
  const seen = new Map<DurablePromise, boolean>();
  const stack: Visit[] = [];
  /** Returns true if the promise is the result of a job. */
  const enter = (promise: DurablePromise, isAboveFunction: boolean): boolean => {
    if (promise.state !== pending || seen.get(promise) === true || seen.get(promise) === isAboveFunction) return false;
    seen.set(promise, isAboveFunction);
    const left = waitersOf(promise).length;
    if (isDue?.(promise) === true) found.dueLimit = true;
    else if (left > 0) stack.push({ promise, isAboveFunction, left });
    else if (promise.isAbandoned !== true) {
      if (isAboveFunction || isResultOfFunction(promise)) return true;
      found.storedJoin ||= isJoin(promise) || (promise.source !== null && promise.hasTimeLimit);
    }
    return false;
  };
  if (enter(start, false)) return "wanted";
  for (let visit = stack.at(-1); visit !== undefined; visit = stack.at(-1)) {
    // Waiters usually leave in the order in which they came, so the last one is most likely still there.
    visit.left--;
    const waiter = waitersOf(visit.promise)[visit.left]!;
    if (visit.left === 0) stack.pop();
    const frame = isFrame(waiter) ? waiter : undefined;
    const outer = frame?.$result ?? waiter.passesTo;
    if (outer === undefined || (frame !== undefined && waitsInBlock(frame))) return "wanted";
    found.function ||= frame !== undefined;
    if (withholds(outer, visit.promise)) found.barrier = true;
    else if (enter(outer, visit.isAboveFunction || frame !== undefined)) return "wanted";
  }
  if (found.dueLimit) return "unclear";
  if (found.function) return "outlived";
  if (found.barrier) return "withheld";
  return found.storedJoin ? "unclear" : "gone";
}

/** The result of a function that has returned a promise follows that promise. */
function isResultOfFunction({ source, hasTimeLimit }: DurablePromise): boolean {
  return source !== null && (isFrame(source) || (source instanceof DurablePromise && !hasTimeLimit));
}

/** Whether code runs, or a caller is answered, when the promise settles. */
export function isAwaited(promise: DurablePromise): boolean {
  const interest = interestIn(promise);
  return interest !== "unclear" && interest !== "gone";
}

/** Whether a failure may hold the calls that wait, and a refused message may be sent again. */
export function mayBeWanted(interest: Interest): boolean {
  return interest === "wanted" || interest === "unclear";
}

/** All waiters that learn of the promise's outcome, directly or through other promises that are still pending. */
export function* waitersAbove(promise: DurablePromise): Iterable<Waiter> {
  const promises = new Set([promise]);
  for (const each of promises)
    for (const waiter of waitersOf(each)) {
      yield waiter;
      if (waiter.passesTo?.state === pending) promises.add(waiter.passesTo);
    }
}

/** A promise of this turn whose error no code has got, although something waited for it. */
export interface UnwantedError {
  readonly promise: DurablePromise;
  readonly source: object;
  /** The result of a barrier that will pass the error on in a later turn. Undefined if nothing will. */
  readonly keptBy: DurablePromise | undefined;
}

/**
 * To be called when no job is left. An error counts for the outermost function that it has left, or else for the
 * answer with which it came. The error of a time limit counts for nothing.
 */
export function unwantedErrors(): readonly UnwantedError[] {
  const records = rejections();
  if (records === undefined) return none;
  const owned = ownedRejections();
  const unwanted: UnwantedError[] = [];
  for (const [promise, { source, barrier }] of records) {
    if (source === null || owned.has(promise) || promise.hasTimeLimit || isErrorOfAny(promise, source)) continue;
    if (originsOf(promise, records).length > 0) continue;
    unwanted.push({ promise, source, keptBy: barrier?.state === pending ? barrier : undefined });
  }
  return unwanted;
}

/** An operand whose error a join has taken, and will never deliver. */
export interface UndeliveredError extends TakenError {
  /** Code has got the join's outcome, which does not contain the error. */
  readonly isPassedOver: boolean;
}

/** To be called when no job is left. Returns each error once. */
export function takeUndeliveredErrors(): readonly UndeliveredError[] {
  const events = joinEvents();
  if (events.length + leftPromises().length === 0) return none;
  const found: UndeliveredError[] = [];
  const close = (errors: readonly TakenError[], isPassedOver?: boolean): void => {
    for (const error of errors) {
      if (!error.isOpen) continue;
      touch(error).isOpen = false;
      if (isPassedOver !== undefined) found.push({ ...error, isPassedOver });
    }
  };
  const settled = events.filter((event) => "promise" in event);
  // The turn itself reports an error that nothing waits for.
  const received = settled.filter(
    ({ promise, waiters }) =>
      waiters.some(isReceiver) || (waiters.length === 0 && promise.state === rejected && promise.isAbandoned !== true),
  );
  for (const { promise } of received) {
    const delivered = errorsIn(promise.value);
    close(promise.taken!.filter(({ operand }) => delivered.has(operand.value)));
  }
  for (const { promise } of received) close(promise.taken!, promise.state !== rejected);
  const below = new Set([
    ...leftPromises(),
    ...events.flatMap((event) => ("decided" in event ? childrenOf(event.decided) : [])),
  ]);
  for (const { promise, waiters } of settled) {
    const outers = waiters.flatMap(({ passesTo }) => (passesTo?.taken === undefined ? [] : [passesTo]));
    for (const outer of outers) below.add(outer);
    const isDiscarded = promise.isDiscarded === true || promise.keeper?.hasEnded === true;
    const mayBeAwaited = waiters.length === 0 && promise.isAbandoned !== true && !isDiscarded;
    if (outers.length === 0 && !mayBeAwaited) close(promise.taken!, false);
  }
  // The loop also visits the promises that it adds.
  for (const promise of below) {
    if (promise === null || promise.source === null) continue;
    if (promise.taken !== undefined && interestIn(promise) === "gone") close(promise.taken, false);
    for (const child of childrenOf(promise.source)) below.add(child);
  }
  return found;
}

/** The values in the outcome of nested joins. */
function errorsIn(outcome: unknown): ReadonlySet<unknown> {
  const values = new Set([outcome]);
  // The loop also visits the values that it adds.
  for (const value of values) {
    const field = (name: string): unknown => Object.getOwnPropertyDescriptor(Object(value), name)?.value;
    for (const inner of Array.isArray(value) ? value : ["value", "reason", "errors"].map(field)) values.add(inner);
  }
  return values;
}

/** The promises of this turn whose errors code has got or the turn reports, also by way of other promises. */
export function ownedRejections(): ReadonlySet<DurablePromise> {
  const records = rejections() ?? new Map<DurablePromise, RejectedPromise>();
  const owned = new Set([...records.keys()].filter((promise) => records.get(promise)!.fate !== "relayed"));
  // The loop also visits the promises that it adds.
  for (const promise of owned) for (const origin of originsOf(promise, records)) owned.add(origin);
  return owned;
}

/** A cache. The operands of a join never change. */
const operandsOf = new WeakMap<object, ReadonlySet<DurablePromise | null>>();

/** The promises of this turn whose error this one passes on. */
function originsOf(promise: DurablePromise, records: ReadonlyMap<DurablePromise, RejectedPromise>): DurablePromise[] {
  const { source } = records.get(promise)!;
  if (source === null) return [];
  // A join may have far more operands than the turn has errors, and a held operand fails it again in each try.
  const children = operandsOf.get(source) ?? new Set(childrenOf(source));
  if (children.size > 1) operandsOf.set(source, children);
  const few = children.size > records.size ? [...records.keys()].filter((each) => children.has(each)) : [...children];
  return few.filter(
    (child): child is DurablePromise =>
      child?.state === rejected && child.value === promise.value && records.has(child),
  );
}

/** The errors that `Promise.any` joins count one by one. */
function isErrorOfAny({ value }: DurablePromise, source: object): boolean {
  return value instanceof AggregateError && !isFrame(source);
}
