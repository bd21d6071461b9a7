/** Describes the durable timers of a node for operators. Those that async functions wait for are shown with their calls. */
import { formatName } from "../../base/service-key.ts";
import { exactSpan } from "../../base/span.ts";
import type { NodeState, TimerState } from "../../turn/state/node-state.ts";
import { promiseOfTimer } from "../../turn/state/suspended-call.ts";
import type { Timetable } from "../../turn/state/timetable.ts";
import { formatValueList } from "../format/print-view.ts";
import { firstItems } from "../../base/first-items.ts";
import { serviceName } from "../../turn/contract/turn-input.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";

export interface TimerReport extends Pick<Timetable, "name" | "cron" | "months" | "timeZone" | "catchUp"> {
  readonly id: number;
  /** `bank.onTick("x")` */
  readonly what: string;
  /** The path of its key, such as `orders/17`. Absent for a named service. */
  readonly key?: string;
  readonly dueAt: string;
  /** 0 for a timer that fires once. */
  readonly periodMs: number;
  /** Only in a listing by filter: `NAME@ID`, by which the timer is found whether its key sleeps or not. */
  readonly idInKey?: string;
}

export interface TimerReports {
  readonly timers: readonly TimerReport[];
  /** Whether more timers follow the last one. */
  readonly more: boolean;
  /** How many timers of calls the listing leaves out. Absent if there are none. */
  readonly ofCalls?: number;
}

/** How many timers there are, and the first `max` in the order in which they are due. */
export function soonestTimers(state: NodeState, max: number): { count: number; first: readonly TimerReport[] } {
  const ofProgram = state.timers.values().filter(isOfProgram);
  const { first, count } = firstItems(ofProgram, max, (a, b) => a.dueAt - b.dueAt || a.id - b.id);
  return { count, first: first.map((timer) => timerReport(timer, state)) };
}

/** False for a timer that an async function waits for. */
export function isOfProgram(timer: TimerState): boolean {
  return promiseOfTimer(timer) === undefined;
}

/** The number of all other timers, awake or asleep. */
export function countTimersOfCalls({ state, keys }: KernelView): Pick<TimerReports, "ofCalls"> {
  let ofCalls = keys.asleep.countWork(["awaitedTimer"]);
  for (const timer of state.timers.values()) if (!isOfProgram(timer)) ofCalls++;
  return ofCalls === 0 ? {} : { ofCalls };
}

export function timerReport(timer: TimerState, state: NodeState): TimerReport {
  const { id, service, method, args, dueAt, periodMs, timetable } = timer;
  const name = serviceName(service, state);
  return {
    id,
    what: `${name}.${method}(${formatValueList(args)})`,
    ...(state.keyed?.has(name) === true && { key: formatName(name) }),
    dueAt: new Date(dueAt).toISOString(),
    periodMs,
    ...timetable,
  };
}

/** `every 90 s`, or `0 2 * * * in Europe/Berlin`; empty for a timer that fires once. */
export function rhythmOf(timer: Pick<TimerReport, "periodMs" | "cron" | "months" | "timeZone">): string {
  const { periodMs, cron, months, timeZone } = timer;
  if (months !== undefined) return `every ${months === 1 ? "month" : `${months} months`} in ${timeZone}`;
  if (cron !== undefined) return `${cron} in ${timeZone}`;
  return periodMs === 0 ? "" : `every ${exactSpan(periodMs)}`;
}
