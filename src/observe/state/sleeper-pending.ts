/**
 * Reports the pending work (timers and calls) of sleeping keys, for the whole node or for one key. A *sleeper* is a key
 * that is only on disk, where its *tags* say which kinds of work it has. Only a bounded number of sleepers is read.
 */
import { callsOfKey, findCallOfKey } from "../../turn/keys/sleeper-operations.ts";
import { countTags } from "../../turn/keys/sleeper-work.ts";
import { type Sleeper, workTag } from "../../turn/sorted/sleeper-format.ts";
import { SleepingTimers } from "../../turn/sorted/sleeping-timers.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { type FirstOf, pendingOf, type PendingReport, suspendedText } from "./pending.ts";
import {
  copyOfSleeper,
  firstSleepers,
  hasAnyTag,
  sleepersAfter,
  type SleeperSource,
  stateWithKey,
} from "./sleeper-copies.ts";
import { suspendedCallReport, type SuspendedCallReport } from "./suspended.ts";
import { isOfProgram, soonestTimers, type TimerReport } from "./timers.ts";
import { storedNamesOf } from "../format/typed-keys.ts";
import { storedKinds } from "./key-figures.ts";
import type { WaitingCall } from "../../turn/state/suspended-call.ts";
import { serviceOfWork, nameOfLetter } from "../../turn/work/key-of-work.ts";

export const callTags: readonly string[] = [workTag.handler, workTag.unawaitedCall];

/** Reading the header of a key is this many times as quick as making a copy. */
const headersPerCopy = 10;

/** Separates the key from the token in the ID of a call. The token identifies the call among those of its key. */
export const callIdSeparator = "@";

/** The calls of a key that is in `state`. Their IDs are `NAME@TOKEN`, and stay valid when the key wakes or falls asleep. */
export function callReportsOfKey(state: NodeState, name: string): SuspendedCallReport<string>[] {
  return callsOfKey(state, name).map(({ token, waiting }) => reportWithToken(state, name, waiting, token));
}

/** Like `callReportsOfKey`, for one of the key's calls. */
export function callReportOfKey(state: NodeState, name: string, waiting: WaitingCall): SuspendedCallReport<string> {
  const { token } = callsOfKey(state, name).find((each) => each.waiting.promise === waiting.promise)!;
  return reportWithToken(state, name, waiting, token);
}

function reportWithToken(
  state: NodeState,
  name: string,
  waiting: WaitingCall,
  token: string,
): SuspendedCallReport<string> {
  return { ...suspendedCallReport(waiting, state), id: name + callIdSeparator + token };
}

export interface CallOfKey {
  readonly name: string;
  readonly token: string;
  readonly report: SuspendedCallReport<string>;
}

/** `id` is `KEY@TOKEN`, with the key as it is stored or printed. The key may be awake or asleep. */
export function findCallById(source: SleeperSource, id: string): CallOfKey | undefined {
  const at = id.lastIndexOf(callIdSeparator);
  const token = id.slice(at + 1);
  for (const name of at < 0 ? [] : storedNamesOf(id.slice(0, at), storedKinds(source.state))) {
    const state = stateWithKey(source, name);
    const waiting = state && findCallOfKey(state, name, token);
    if (waiting === undefined) continue;
    return { name, token, report: reportWithToken(state!, name, waiting, token) };
  }
  return undefined;
}

/** The counts are exact. The entries come from the heap and from about `maxKeys` sleepers. */
export function pendingWithSleepers(source: SleeperSource, max: number, maxKeys: number): PendingReport {
  const awake = pendingOf(source.state, max);
  if (source.state.sleep === undefined) return awake;
  const filled = (
    list: FirstOf,
    tags: readonly string[],
    textsOf: (state: NodeState, name: string) => readonly string[],
  ): FirstOf => {
    const count = list.count + countTags(source.state, ...tags);
    const wanted = Math.min(max, count);
    const first = [...list.first];
    for (const sleeper of firstSleepers(sleepersAfter(source), first.length < wanted ? headersPerCopy * maxKeys : 0)) {
      if (hasAnyTag(sleeper, tags))
        first.push(...textsOf(copyOfSleeper(source, sleeper).state, sleeper.name).slice(0, wanted - first.length));
      if (first.length === wanted) break;
    }
    return { count, first };
  };
  const suspended = filled(awake.suspended ?? { count: 0, first: [] }, callTags, (state, name) =>
    callReportsOfKey(state, name).map(suspendedText),
  );
  return {
    ...awake,
    timers: withSleepingTimers(source, awake.timers, max, maxKeys),
    ...(suspended.count > 0 && { suspended }),
    waiting: filled(awake.waiting, [workTag.continuation], (state) => pendingOf(state, max).waiting.first),
  };
}

function withSleepingTimers(
  source: SleeperSource,
  awake: FirstOf<TimerReport>,
  max: number,
  maxKeys: number,
): FirstOf<TimerReport> {
  const { state, executor } = source;
  const count = awake.count + countTags(state, workTag.timer);
  let first = awake.first;
  /** Yields sleepers in the order of their first timers, until none can have one of the `max` soonest timers. */
  function* candidates(): Generator<Sleeper, void> {
    for (const { name, dueAt } of SleepingTimers.all(executor.sleepers.store, state)) {
      if (first.length === count || (first.length === max && dueAt > Date.parse(first.at(-1)!.dueAt))) return;
      const sleeper = executor.sleepers.find(name);
      if (sleeper !== undefined) yield sleeper;
    }
  }
  for (const sleeper of firstSleepers(candidates(), count > awake.count && max > 0 ? maxKeys : 0)) {
    if (!sleeper.tags.includes(workTag.timer)) continue;
    const own = soonestTimers(copyOfSleeper(source, sleeper).state, max).first;
    first = [...first, ...own].sort((a, b) => Date.parse(a.dueAt) - Date.parse(b.dueAt) || a.id - b.id).slice(0, max);
  }
  return { count, first };
}

/** The work of one key. `state` has the key; `node` is the node's own state, which has the messages and letters of sleepers too. */
export function pendingOfKey(state: NodeState, node: NodeState, name: string, max: number): PendingReport {
  const service = state.keyed!.get(name);
  const own: NodeState = {
    ...state,
    timers: only(state.timers, (timer) => isOfProgram(timer) && serviceOfWork(state, timer) === service),
    calls: only(state.calls, (reply) => reply.promise === undefined && serviceOfWork(state, reply) === service),
    suspended: new Set(),
    local: only(node.local, (message) => "request" in message && message.request.service === name),
    deferred: only(node.deferred, (request) => request.service === name),
    effects: only(node.effects, (effect) => effect.service === name),
    dead: only(node.dead, (letter) => nameOfLetter(letter) === name),
  };
  const calls = callReportsOfKey(state, name);
  const suspended = { count: calls.length, first: calls.slice(0, max).map(suspendedText) };
  return { ...pendingOf(own, max), ...(calls.length > 0 && { suspended }) };
}

function only<K, V>(table: ReadonlyMap<K, V>, isOwn: (value: V) => boolean): Map<K, V> {
  const own = new Map<K, V>();
  for (const [key, value] of table) if (isOwn(value)) own.set(key, value);
  return own;
}
