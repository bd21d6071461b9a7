/** Reports the timers and calls of keys, awake or asleep: those of one key, and the first ones of the whole node. */
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { WaitingCall } from "../../turn/state/waiting-calls.ts";
import { firstKeys, type KeyContent, type KeyView, type WorkSort } from "../../keys/view/key-view.ts";
import { storedNamesOf } from "../format/typed-keys.ts";
import { type FirstOf, pendingInTables, pendingOf, type PendingReport, suspendedText } from "./pending.ts";
import { suspendedCallReport, type SuspendedCallReport } from "./suspended.ts";
import { soonestTimers, type TimerReport } from "./timers.ts";
import { longTokenOf } from "../../keys/sleep/sleeper-operations.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { serviceOfWaiting, type WorkMatcher } from "./work-filter.ts";

/** The sorts of work that are reported as suspended calls. */
export const callSorts: readonly WorkSort[] = ["handler", "unawaitedCall"];

/** Reading the header of a sleeping key is this many times as quick as making a copy. */
const headersPerCopy = 10;

/** Separates the key from the token in the ID of a call. The token identifies the call among those of its key. */
export const callIdSeparator = "@";

/** The IDs of the calls are `NAME@TOKEN`, and stay valid when the key wakes or falls asleep. */
export function callReportsOfKey(key: KeyContent, matcher?: WorkMatcher): SuspendedCallReport<string>[] {
  return key
    .calls()
    .filter(({ waiting }) => matcher?.matchesCall(waiting, key.state) !== false)
    .map(({ token, waiting }) => ({
      ...reportWithToken(key, waiting, token),
      ...(matcher && idInKeyOf(waiting, key.state)),
    }));
}

/** Like `callReportsOfKey`, for one of the key's calls. */
export function callReportOfKey(key: KeyContent, waiting: WaitingCall): SuspendedCallReport<string> {
  const { token } = key.calls().find((each) => each.waiting.promise === waiting.promise)!;
  return reportWithToken(key, waiting, token);
}

function reportWithToken(key: KeyContent, waiting: WaitingCall, token: string): SuspendedCallReport<string> {
  return { ...suspendedCallReport(waiting, key.state), id: key.name + callIdSeparator + token };
}

/** The field `idInKey` for the report of a call. A call of a named service has none. */
export function idInKeyOf(waiting: WaitingCall, state: NodeState): { idInKey?: string } {
  const name = serviceOfWaiting(waiting, state);
  return name !== undefined && state.keyed?.has(name) ? { idInKey: name + callIdSeparator + longTokenOf(waiting) } : {};
}

export interface CallOfKey {
  readonly key: KeyContent;
  readonly token: string;
  readonly waiting: WaitingCall;
}

/** `id` is `KEY@TOKEN`, with the key as it is stored or printed. */
export function findCallById(keys: KeyView, id: string): CallOfKey | undefined {
  const at = id.lastIndexOf(callIdSeparator);
  const token = id.slice(at + 1);
  for (const name of at < 0 ? [] : storedNamesOf(id.slice(0, at), keys.kinds)) {
    const key = keys.read(name);
    const waiting = key?.findCall(token);
    if (waiting !== undefined) return { key: key!, token, waiting };
  }
  return undefined;
}

/** The counts are exact. The entries come from the heap and from about `maxKeys` sleeping keys. */
export function pendingOfNode(
  { state, keys }: Pick<KernelView, "state" | "keys">,
  max: number,
  maxKeys: number,
): PendingReport {
  const awake = pendingOf(state, max);
  if (state.sleep === undefined) return awake;
  const filled = (
    list: FirstOf,
    sorts: readonly WorkSort[],
    textsOf: (key: KeyContent) => readonly string[],
  ): FirstOf => {
    const count = list.count + keys.asleep.countWork(sorts);
    const isUncounted = count === list.count && keys.asleep.mayHaveWork(sorts);
    const wanted = isUncounted ? max : Math.min(max, count);
    const first = [...list.first];
    for (const key of firstKeys(keys.asleep.after(""), first.length < wanted ? headersPerCopy * maxKeys : 0)) {
      if (key.hasWork(sorts)) first.push(...textsOf(key.read()).slice(0, wanted - first.length));
      if (first.length === wanted) break;
    }
    return { count: Math.max(count, first.length), first };
  };
  const suspended = filled(awake.suspended ?? { count: 0, first: [] }, callSorts, (key) =>
    callReportsOfKey(key).map(suspendedText),
  );
  return {
    ...awake,
    timers: withSleepingTimers(keys, awake.timers, max, maxKeys),
    ...(suspended.count > 0 && { suspended }),
    waiting: filled(awake.waiting, ["continuation"], (key) => pendingInTables(key.state, max).waiting.first),
    effects: filled(awake.effects, ["effect"], (key) => pendingInTables(key.state, max).effects.first),
  };
}

function withSleepingTimers(
  { asleep }: KeyView,
  awake: FirstOf<TimerReport>,
  max: number,
  maxKeys: number,
): FirstOf<TimerReport> {
  const count = awake.count + asleep.countWork(["timer"]);
  let first = awake.first;
  const mayBeAmongFirst = (dueAt: number): boolean =>
    first.length !== count && (first.length !== max || dueAt <= Date.parse(first.at(-1)!.dueAt));
  for (const key of firstKeys(asleep.byFirstTimer(mayBeAmongFirst), count > awake.count && max > 0 ? maxKeys : 0)) {
    if (!key.hasWork(["timer"])) continue;
    const own = soonestTimers(key.read().state, max).first;
    first = [...first, ...own].sort((a, b) => Date.parse(a.dueAt) - Date.parse(b.dueAt) || a.id - b.id).slice(0, max);
  }
  return { count, first };
}

export function pendingOfKey(keys: KeyView, key: KeyContent, max: number): PendingReport {
  const own = pendingInTables({ ...key.state, ...keys.workOf(key) }, max);
  const calls = callReportsOfKey(key);
  const suspended = { count: calls.length, first: calls.slice(0, max).map(suspendedText) };
  return { ...own, ...(calls.length > 0 && { suspended }) };
}
