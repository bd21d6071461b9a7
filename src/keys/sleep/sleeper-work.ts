/** The timers, calls and effects of keys that are not in the heap: their tables, and the tags by which the state counts them. */
import type { Heap } from "../../heap/heap.ts";
import { type SleeperHeader, sleeperTag, workTag } from "../../turn/sorted/sleeper-format.ts";
import {
  DeadLetter,
  DeferredState,
  EffectState,
  EventState,
  type NodeState,
  ReplyState,
  TimerState,
} from "../../turn/state/node-state.ts";
import { SuspendedCall } from "../../turn/state/suspended-call.ts";
import { promiseOfEvent, waitingCalls } from "../../turn/state/waiting-calls.ts";
import { TimedPromise } from "../../turn/state/timed-promises.ts";
import { isForwardedEvent } from "../../turn/work/open-answers.ts";
import { effectTagOf, forgottenEffectTag } from "../../turn/sorted/effect-entries.ts";
import { promiseOfLetter } from "../../turn/work/letter-view.ts";

/** The tags of a key that has other work than the timers of `schedule` and `every`. */
export const tagsOfWork: ReadonlySet<string> = new Set([
  ...[sleeperTag.calls, sleeperTag.suspended, sleeperTag.unfinishedRequest, sleeperTag.callers, sleeperTag.work],
  ...[workTag.awaitedTimer, workTag.continuation, workTag.awaitedReply],
]);

export type SleeperTables = Required<Pick<NodeState, "timers" | "calls" | "suspended" | "effects">>;

/** The entries that the node's tables have for a key, given the roots and objects of its image. */
export function workTablesOf(roots: readonly object[], objects: readonly object[]): SleeperTables {
  const tables: SleeperTables = { timers: new Map(), calls: new Map(), suspended: new Set(), effects: new Map() };
  for (const work of [...roots, ...objects.filter(isForwardedEvent)]) {
    if (work instanceof TimerState) tables.timers.set(work.id, work);
    else if (work instanceof ReplyState) tables.calls.set(work.call, work);
    else if (work instanceof SuspendedCall) tables.suspended.add(work);
    else if (work instanceof EffectState) tables.effects.set(work.key, work);
  }
  return tables;
}

/** The tags for each timer, call and effect of a key. */
export function workTagsOf(roots: readonly object[], objects: readonly object[]): string[] {
  if (roots.length === 1 && !objects.some((object) => object instanceof EventState)) return [];
  const tables = workTablesOf(roots, objects);
  const tags: string[] = [];
  for (const { service } of tables.timers.values())
    tags.push(service instanceof TimedPromise ? workTag.awaitedTimer : workTag.timer);
  for (const { promise } of tables.calls.values())
    tags.push(promise === undefined ? workTag.continuation : workTag.awaitedReply);
  const held = roots.filter((root) => root instanceof DeadLetter).map(promiseOfLetter);
  for (const { call } of waitingCalls(tables, [...objects.map(promiseOfEvent), ...held]))
    tags.push(call === undefined ? workTag.unawaitedCall : workTag.handler);
  for (const effect of tables.effects.values()) tags.push(workTag.effect, effectTagOf(effect));
  if (tables.effects.size > 0) tags.push(sleeperTag.work);
  return tags;
}

/** Tells from its header whether erasing a sleeper has to end or answer anything. No tag shows a deferred reply to a client. */
export function mayHaveWork({ shapes }: Heap, { entries, tags }: SleeperHeader): boolean {
  if (entries.length > 0 || tags.some((tag) => tagsOfWork.has(tag))) return true;
  const known = deferredShapes.get(shapes);
  if (known?.size === shapes.size) return known.exists;
  const exists = shapes.all.some(({ record }) => record?.type === DeferredState);
  deferredShapes.set(shapes, { size: shapes.size, exists });
  return exists;
}

/** Whether the log has ever stored a deferred reply, and how many shapes it had when that was found out. */
const deferredShapes = new WeakMap<object, { readonly size: number; readonly exists: boolean }>();

/** The sizes of the node's tables as they would be if all keys were awake. */
export function totalsOf(
  state: NodeState,
): Readonly<Record<"keys" | "timers" | "calls" | "suspended" | "effects", number>> {
  return {
    keys: (state.keyed?.size ?? 0) + countSleepers(state),
    timers: state.timers.size + countTags(state, workTag.timer, workTag.awaitedTimer),
    calls: state.calls.size + countTags(state, workTag.continuation, workTag.awaitedReply),
    suspended: (state.suspended?.size ?? 0) + countTags(state, workTag.handler),
    effects: state.effects.size + countTags(state, workTag.effect) - countTags(state, forgottenEffectTag),
  };
}

export function countTags({ sleep }: Pick<NodeState, "sleep">, ...tags: string[]): number {
  return tags.reduce((sum, tag) => sum + (sleep?.counts.get(tag) ?? 0), 0);
}

export function countSleepers({ sleep }: Pick<NodeState, "sleep">): number {
  let sum = 0;
  for (const [tag, count] of sleep?.counts ?? []) if (tag.startsWith(sleeperTag.space(""))) sum += count;
  return sum;
}
