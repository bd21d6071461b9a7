/**
 * Suspended calls, seen from outside: which functions a promise waits for, where they wait and with what variables, and
 * how they are ended. Reads frames (the stored state of one call of a function, call-frame.ts) and nothing else of
 * the node.
 */
import { splitClassName } from "../base/frame-class.ts";
import { touch } from "../heap/changes/barrier.ts";
import { classOfInstance, isOfUnloadedClass, StandInRecord } from "../heap/classes/class-registry.ts";
import { type CallFrame, frameFields } from "./call-frame.ts";
import { DurablePromise, pending, settle, subscribe, unsubscribe, waitersOf } from "./durable-promise.ts";
import { fileOf } from "./passages.ts";
import { leave } from "./left-promises.ts";
import type { Waiter } from "./ready-jobs.ts";
import { beginUnwinding, type UndoneRuns } from "./unwinding.ts";

/** The suspended functions that a promise waits for, callers before what they call. */
export function* framesBelow(promise: DurablePromise | null): Generator<CallFrame, void> {
  const stack: (DurablePromise | null)[] = [promise];
  const seen = new Set<object>();
  while (stack.length > 0) {
    const source = stack.pop()?.source;
    if (source === null || source === undefined || seen.has(source)) continue;
    seen.add(source);
    if (isFrame(source)) {
      yield source;
      stack.push(source.$awaits);
    } else for (const child of childrenOf(source).reverse()) stack.push(child);
  }
}

/** Also true for a frame whose function is not in the program: it has the fields, but no methods. */
export function isFrame(source: object): source is CallFrame {
  return Object.hasOwn(source, "$at");
}

/** Whether the promise is the result of `Promise.all`, `race` or the like, and pending. */
export function isJoin({ source }: DurablePromise): boolean {
  return source !== null && !isFrame(source) && "parts" in source;
}

export function isSuspended(frame: object): boolean {
  const { $awaits, $result } = frame as CallFrame;
  return $awaits?.state === pending && $result.state === pending;
}

/** The promises that a `Promise.all` or the like waits for, or the one promise that another follows. */
export function childrenOf(source: object): (DurablePromise | null)[] {
  if (source instanceof DurablePromise) return [source];
  // A function may have a variable called `parts`.
  if (isFrame(source)) return [];
  const { parts } = source as { parts?: (DurablePromise | null)[] };
  return Array.isArray(parts) ? parts.slice() : [];
}

/**
 * Throws `error` at the await of the frame, as a job, so that its `catch` and `finally` blocks run. The frame no longer
 * waits for its promise. Does nothing if the function has ended.
 */
export function cancelFrame(frame: CallFrame, error: unknown): void {
  if (frame.$result.state !== pending) return;
  const reason = new DurablePromise(null);
  if (frame.$awaits !== null) {
    unsubscribe(frame.$awaits, frame);
    leave(frame.$awaits);
  }
  touch(frame).$awaits = reason;
  subscribe(reason, frame);
  settle(reason, false, error);
}

/**
 * Ends a call after the turn in which `error` was thrown was undone: only `catch` and `finally` blocks run, to clean up
 * (unwinding.ts). Returns false if no function waits there.
 */
export function unwindCall(promise: DurablePromise, error: unknown, before: UndoneRuns): boolean {
  const frames = [...framesBelow(promise)];
  beginUnwinding(frames, error, before);
  for (const frame of frames)
    if (isInnermost(frame) && !frame.$facts.inBlocks.includes(frame.$at)) cancelFrame(frame, error);
  return frames.length > 0;
}

/**
 * The promises at the outer ends of all chains that lead from this one: no further promise depends on them. The chain of a function
 * that has lost a race or exceeded its time limit ends with that function. A cycle ends with the promise that closes it.
 */
export function outermost(promise: DurablePromise): ReadonlySet<DurablePromise> {
  const ends = new Set<DurablePromise>();
  const seen = new Set([promise]);
  for (const each of seen) {
    const next = dependentsOf(each);
    const closesCycle = next.some((dependent) => seen.has(dependent) && leadsTo(dependent, each));
    if (each !== promise && (next.length === 0 || closesCycle)) ends.add(each);
    for (const dependent of next) seen.add(dependent);
  }
  return ends;
}

/** The pending promises whose outcome depends directly on this one. */
function dependentsOf(promise: DurablePromise): DurablePromise[] {
  return waitersOf(promise)
    .map((waiter) => waiter.passesTo ?? (isFrame(waiter) ? waiter.$result : undefined))
    .filter((dependent): dependent is DurablePromise => dependent?.state === pending);
}

function leadsTo(promise: DurablePromise, outer: DurablePromise): boolean {
  const seen = new Set([promise]);
  for (const each of seen) for (const dependent of dependentsOf(each)) seen.add(dependent);
  return seen.has(outer);
}

/**
 * Searches outwards from the frame for the first waiter for which `isMeant` is true. That waiter will learn how the
 * frame's function ends.
 */
export function waiterAbove<T extends Waiter>(
  frame: CallFrame,
  isMeant: (waiter: Waiter) => waiter is T,
): T | undefined {
  const seen = new Set([frame.$result]);
  for (const promise of seen) {
    for (const waiter of waitersOf(promise)) {
      if (isMeant(waiter)) return waiter;
      if (waiter.passesTo !== undefined) seen.add(waiter.passesTo);
    }
  }
  return undefined;
}

/** Whether the function waits for no other function. */
export function isInnermost(frame: CallFrame): boolean {
  return framesBelow(frame.$awaits).next().done === true;
}

export interface SuspendedFunction {
  /** The function's name in messages, such as `Bank.transfer`. The names of inner functions end in a number. */
  readonly title: string;
  /** The file that contains it; empty when the program does not have the function any more. */
  readonly file: string;
  /** The line at which it waits; 0 when that is not known. */
  readonly line: number;
  /** The variables that it needs, and small ones that it needed before. */
  readonly locals: Readonly<Record<string, unknown>>;
}

/**
 * Describes a suspended function for people. For one that the program does not have any more, it uses what the log
 * contains.
 */
export function describeFrame(frame: object): SuspendedFunction {
  const title = titleOfFrame(frame);
  const locals = localsOf(frame);
  const facts = (frame as Partial<CallFrame>).$facts;
  if (facts === undefined) return { title, file: "", line: 0, locals };
  return { title, file: fileOf(facts), line: facts.lines[(frame as CallFrame).$at] ?? 0, locals };
}

/** The name of the frame's function, such as `Bank.transfer`. */
export function titleOfFrame(frame: object): string {
  const facts = (frame as Partial<CallFrame>).$facts;
  return facts?.title ?? splitClassName(classOfInstance(frame)?.name ?? "")[1].replace(/@.*/, "");
}

/**
 * Returns the frame's variables under their source names. Variables that inner functions share are in separate objects
 * named `$1`, `$2` and so on. Temporaries (`$t1`) are left out, and the suffix of a renamed variable (`name$1`) is
 * removed.
 */
export function localsOf(frame: object): Record<string, unknown> {
  const locals: Record<string, unknown> = {};
  for (const name of Object.keys(frame)) {
    const value = frameFields.has(name) ? undefined : (frame as typeof locals)[name];
    if (value === undefined || value === frame) continue;
    if (!name.includes("$")) locals[name] = value;
    else if (/^\$(?:\d+_)?\d+$/.test(name)) Object.assign(locals, value);
    else if (!/^\$(?:\d+_)?t\d+$/.test(name)) locals[name.replace(/\$\d+$/, "")] = value;
  }
  return locals;
}

/** Whether the program no longer has the text of the function in which the frame waits. */
export function isOutdated(frame: object): boolean {
  return classOfInstance(frame) instanceof StandInRecord && !isOfUnloadedClass(frame);
}
