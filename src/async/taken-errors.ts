/**
 * Follows the errors that `Promise.allSettled` and `Promise.any` have taken from their operands, until code gets them. They are stored
 * with the join's promise, and move on with its outcome. One that no code will get any more is reported at the end of the turn.
 */
import { appended, none } from "../base/short-list.ts";
import { touch, touchArray, turnCount } from "../heap/changes/barrier.ts";
import type { DurablePromise } from "./durable-promise.ts";
import type { Waiter } from "./ready-jobs.ts";

export interface TakenError {
  /** The promise that has failed. */
  readonly operand: DurablePromise;
  /** It was the reply to a message or an effect, or an event. */
  readonly isAnswer: boolean;
  /** False once code has got the error, or the node has reported it. Several joins may share the entry. */
  isOpen: boolean;
}

/** Stands for a function whose variables have joins. It keeps neither the function nor its result alive. */
export interface JoinKeeper {
  hasEnded: boolean;
  /** Those that have settled with taken errors, and have not been awaited yet. */
  readonly joins: Set<DurablePromise>;
}

/** A promise of this turn that passes on taken errors, or the source of one that no longer waits for all its operands. */
export type JoinEvent =
  { readonly promise: DurablePromise; readonly waiters: readonly Waiter[] } | { readonly decided: object };

let turn = 0;
let events: readonly JoinEvent[] = none;

export function addTaken(promise: DurablePromise, errors: readonly TakenError[]): void {
  const taken = promise.taken ?? (touch(promise).taken = []);
  for (const error of errors) if (error.isOpen) touchArray(taken, "push").push(error);
}

export function noteJoinEvent(event: JoinEvent): void {
  events = appended(joinEvents(), event);
  turn = turnCount();
}

/** Call it when the waiters get the outcome of a promise that has taken errors. */
export function passTakenOn(promise: DurablePromise, waiters: readonly Waiter[]): void {
  noteJoinEvent({ promise, waiters });
  if (waiters.length === 0) promise.keeper?.joins.add(promise);
  else promise.keeper?.joins.delete(promise);
  for (const waiter of waiters) {
    const outer = isReceiver(waiter) ? undefined : waiter.passesTo!;
    if (outer?.source) addTaken(outer, promise.taken!);
  }
}

/** Call it when the function has ended. Nothing can await its joins any more. */
export function endKeeper(keeper: JoinKeeper): void {
  touch(keeper).hasEnded = true;
  for (const promise of keeper.joins) noteJoinEvent({ promise, waiters: none });
}

/** Whether the waiter is a function, or answers a caller. */
export function isReceiver(waiter: Waiter): boolean {
  return Object.hasOwn(waiter, "$at") || waiter.passesTo === undefined;
}

export function joinEvents(): readonly JoinEvent[] {
  return turn === turnCount() ? events : none;
}

/** Returns a function that forgets the events from now on. */
export function saveJoinEvents(): () => void {
  const { length } = joinEvents();
  return () => {
    events = joinEvents().slice(0, length);
  };
}
