/**
 * Records the promises that the open turn has rejected, and how far the error of each has come. wanted-outcomes.ts reads the
 * records when no job is left. Nothing here is stored.
 */
import { none } from "../base/short-list.ts";
import { turnCount } from "../heap/changes/barrier.ts";
import type { DurablePromise } from "./durable-promise.ts";

/**
 * - "unhandled": nothing waits for the promise, so the turn reports it.
 * - "relayed": at most a join or a time limit has got the error.
 * - "received": code has got it, `allSettled` or `any` keeps it for code that waits, or the node has reported it.
 */
type Fate = "unhandled" | "relayed" | "received";

export interface RejectedPromise {
  /** What has settled the promise, such as the frame of a function. */
  readonly source: object | null;
  readonly fate: Fate;
  /** The result of the barrier that keeps the error, to reject with it (join-barrier.ts). */
  readonly barrier?: DurablePromise;
}

let turn = 0;
const records = new Map<DurablePromise, RejectedPromise>();
const unhandled = new Set<DurablePromise>();
/** The earlier value of each record that has changed, for rollbacks to a savepoint. */
const undoLog: (readonly [DurablePromise, RejectedPromise | undefined])[] = [];

/** In the order in which the promises were rejected. Undefined if there are none. */
export function rejections(): ReadonlyMap<DurablePromise, RejectedPromise> | undefined {
  return records.size > 0 && turn === turnCount() ? records : undefined;
}

export function addRejection(promise: DurablePromise, record: RejectedPromise): void {
  if (turn !== turnCount()) {
    turn = turnCount();
    records.clear();
    unhandled.clear();
    undoLog.length = 0;
  }
  undoLog.push([promise, records.get(promise)]);
  setRecord(promise, record);
}

function setRecord(promise: DurablePromise, record: RejectedPromise | undefined): void {
  if (record === undefined) records.delete(promise);
  else records.set(promise, record);
  if (record?.fate === "unhandled") unhandled.add(promise);
  else unhandled.delete(promise);
}

/** Does nothing if the error was received already, or is that of an earlier turn. */
export function updateRejection(promise: DurablePromise | null, change: Partial<RejectedPromise>): void {
  if (promise === null) return;
  const record = rejections()?.get(promise);
  if (record !== undefined && record.fate !== "received") addRejection(promise, { ...record, ...change });
}

export function noteHandled(promise: DurablePromise | null): void {
  updateRejection(promise, { fate: "received" });
}

/** The function that has received the error of this promise lets no code see it. */
export function noteIgnored(promise: DurablePromise | null): void {
  const record = promise && rejections()?.get(promise);
  if (record) addRejection(promise, { ...record, fate: "relayed" });
}

/** The rejected promises that nothing waits for. To be called when no job is left. */
export function unhandledRejections(): readonly DurablePromise[] {
  return unhandled.size > 0 && turn === turnCount() ? [...unhandled] : none;
}

/** Returns a function that makes the records as they are now. */
export function saveRejections(): () => void {
  const length = turn === turnCount() ? undoLog.length : 0;
  return () => {
    while (undoLog.length > length) setRecord(...undoLog.pop()!);
  };
}
