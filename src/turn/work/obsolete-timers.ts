/**
 * Removes the timers of `sleep` and `within` that cancelled calls have left. A program may have stored such a promise, and await it
 * later. So a timer goes only if its promise has settled, was never in the program's hands, or is not reachable from its service.
 * The search for it is bounded. In case of doubt the timer stays until it is due. No search sees closures or the variables of modules,
 * so the promise is only *closed*: if the program uses it after all, its timer is set again.
 */
import { closePromise, DurablePromise, pending, waitersOf } from "../../async/durable-promise.ts";
import { type CancelledWait, takeCancelledWaits } from "../../async/left-promises.ts";
import { isFrame } from "../../async/suspended-calls.ts";
import { canHaveChildren, visitChildren } from "../../heap/classes/children.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { shapeIn } from "../../heap/objects/mark.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { type NodeState, ReplyState, TimerState } from "../state/node-state.ts";
import { lastNameOf } from "../state/service-table.ts";
import { Deadline } from "../state/timed-promises.ts";
import type { KeyWork } from "./key-work.ts";
import { isAwaited } from "../../async/wanted-outcomes.ts";
import { forgetMessage } from "../state/kept-messages.ts";

/** A search gives up after this many values, so that a cancellation does not cost what its service holds. */
const maxSearchedValues = 10_000;

type Owner = DurablePromise["owner"];

/** When the turn's code has run: puts the work that it has begun into the tables, and removes the timers and kept messages that it has made obsolete. */
export function settleWork(turn: ActiveTurn, indexes?: { readonly work: KeyWork; readonly isLive: boolean }): void {
  turn.settleSends();
  const waits = takeCancelledWaits();
  if (waits.length === 0) return;
  for (const { promise, source } of waits)
    if (source instanceof ReplyState && !isAwaited(promise)) forgetMessage(source);
  removeObsoleteTimers(turn.state, waits, indexes?.isLive === true ? indexes.work : undefined);
}

function removeObsoleteTimers(state: NodeState, waits: readonly CancelledWait[], work: KeyWork | undefined): void {
  const unawaited = waits.filter(({ promise, source }) => !(source instanceof ReplyState) && !isAwaited(promise));
  const doubtful = new Map<Owner, TimerState[]>();
  for (const { promise, source, isPrivate } of unawaited) {
    const timer = promise instanceof Deadline ? promise.timer : source;
    if (!(timer instanceof TimerState) || state.timers.get(timer.id) !== timer) continue;
    if (isPrivate || promise.state !== pending) removeTimer(state, timer);
    else doubtful.getOrInsert(promise.owner, []).push(timer);
  }
  if (doubtful.size === 0) return;
  work?.addUncommitted();
  const left = new Set<object>(unawaited.map(({ promise }) => promise));
  for (const [owner, timers] of doubtful) {
    const held = findHeld(rootsOf(state, owner, work), left);
    if (held === undefined) continue;
    for (const timer of timers) if (!held.has(timer.service)) removeTimer(state, timer);
  }
}

/** Also closes the races and joins that the timer would have decided, so that a late error of another operand is not reported. */
function removeTimer({ timers }: NodeState, timer: TimerState): void {
  timers.delete(timer.id);
  const promises = new Set([timer.service as DurablePromise]);
  // The loop also visits the promises that it adds.
  for (const promise of promises) {
    if (promise.state !== pending) continue;
    for (const { passesTo } of waitersOf(promise)) promises.add(passesTo!);
    closePromise(promise);
  }
}

/** Where the service may keep a promise: in its fields, in the variables of its other calls, and in the arguments of its work. */
function rootsOf(state: NodeState, owner: Owner, work: KeyWork | undefined): unknown[] {
  const name = owner ? lastNameOf(owner) : undefined;
  if (name !== undefined && work !== undefined)
    return [owner, ...[work.timers, work.calls, work.suspended, work.dead, work.local].map((table) => table.of(name))];
  const services = owner === undefined ? [state.services, state.keyed, state.ended] : [owner ?? state.services];
  return [...services, state.timers, state.calls, state.suspended, state.dead, state.local];
}

/** The objects that the program can reach from the roots; undefined if they are too many. `left`: the promises that nobody awaits. */
function findHeld(roots: readonly unknown[], left: ReadonlySet<object>): ReadonlySet<object> | undefined {
  const held = new Set<object>([roots]);
  let values = 0;
  const add = (child: unknown): void => {
    values++;
    if (!canHaveChildren(child) || shapeIn(child)?.constant !== undefined) return;
    if (!(child instanceof TimerState && left.has(child.service))) held.add(child);
  };
  // The loop also visits the objects that it adds.
  for (const object of held) {
    if (values + sizeOf(object) > maxSearchedValues) return undefined;
    if (object instanceof DurablePromise) visitPromise(object, left, add);
    else visitChildren(object, add);
    for (const name of classOfInstance(object)?.volatiles.keys() ?? [])
      add(Object.getOwnPropertyDescriptor(object, name)?.value);
  }
  return held;
}

/** An operand of a race refers to that race and so to the other operands, but gives the program no access to them. */
function visitPromise(promise: DurablePromise, left: ReadonlySet<object>, visit: (child: unknown) => void): void {
  visit(promise.value);
  visit(promise.source);
  for (const waiter of waitersOf(promise)) {
    const next = isFrame(waiter) ? undefined : waiter.passesTo;
    if (next === undefined || (next.state === pending && !left.has(next))) visit(waiter);
  }
}

function sizeOf(object: object): number {
  if (object instanceof Map || object instanceof Set) return object.size;
  if (object instanceof DurablePromise) return waitersOf(object).length;
  return Array.isArray(object) ? object.length : 0;
}
