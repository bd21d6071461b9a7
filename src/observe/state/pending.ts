/**
 * Lists the work that a node still has to do: timers, calls whose outcome is awaited, messages to itself, deferred
 * messages, running effects, dead letters. The lists are bounded, and come as data and as text for people.
 */
import { visibleLine } from "../../base/visible-text.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { formatValue, formatValueList } from "../format/print-view.ts";
import { type SuspendedCallReport, suspendedCallReports, suspendedCallText } from "./suspended.ts";
import { rhythmOf, soonestTimers, type TimerReport } from "./timers.ts";
import { serviceName } from "../../turn/contract/turn-input.ts";
import { requestText } from "./describe-payload.ts";
import { countLetters } from "../../turn/sorted/letter-entries.ts";

/** The first few entries of a list, and how many there are. */
export interface FirstOf<T = string> {
  readonly count: number;
  readonly first: readonly T[];
}

export interface PendingReport {
  readonly timers: FirstOf<TimerReport>;
  /** Handlers and callers that wait for a reply: `bank.onMoved, for north/depot.move`. */
  readonly waiting: FirstOf;
  /** Suspended calls, each as `suspendedCallText` (suspended.ts) describes it. Absent when there are none. */
  readonly suspended?: FirstOf;
  readonly toItself: FirstOf;
  readonly deferred: FirstOf;
  readonly effects: FirstOf;
  readonly deadLetters: number;
}

export function pendingOf(state: NodeState, max: number): PendingReport {
  const { calls, count } = suspendedCallReports(state, max);
  const { timers, ...others } = pendingInTables(state, max);
  return { timers, ...(count > 0 && { suspended: { count, first: calls.map(suspendedText) } }), ...others };
}

/** Leaves out the suspended calls, for which the services have to be searched. */
export function pendingInTables(state: NodeState, max: number): PendingReport {
  return {
    timers: soonestTimers(state, max),
    waiting: firstOf(
      state.calls,
      max,
      ({ service, method, what }) =>
        service === null ? `a caller, for ${what}` : `${serviceName(service, state)}.${method}, for ${what}`,
      ({ promise }) => promise === undefined,
    ),
    toItself: firstOf(state.local, max, (message) =>
      "request" in message
        ? requestText(message.request)
        : `outcome of call ${message.call}: ${formatValue(message.outcome)}`,
    ),
    deferred: firstOf(state.deferred, max, requestText),
    effects: firstOf(state.effects, max, ({ name, args }) => `${name}(${formatValueList(args)})`),
    deadLetters: countLetters(state),
  };
}

/** A call as an entry of `PendingReport`. */
export function suspendedText(call: SuspendedCallReport<number | string>): string {
  return suspendedCallText(call).trimEnd().replaceAll("\n", "\n  ");
}

/** Counts the entries for which `counts` is true, and describes the first `max` of them. */
function firstOf<T>(
  table: ReadonlyMap<unknown, T>,
  max: number,
  report: (entry: T) => string,
  counts: (entry: T) => boolean = () => true,
): FirstOf {
  const first: string[] = [];
  let count = 0;
  for (const entry of table.values()) {
    if (!counts(entry)) continue;
    if (count < max) first.push(report(entry));
    count++;
  }
  return { count, first };
}

/** A section for each list that is not empty. */
export function printPending({ timers, suspended, deadLetters, ...work }: PendingReport): string {
  const section = (title: string, count: number, rows: readonly string[]): string => {
    const lines = rows.map((row) => `  ${visibleLine(row)}\n`);
    return count === 0 ? "" : `${title} (${count.toLocaleString("en")})\n${lines.join("")}`;
  };
  const list = (title: string, { count, first }: FirstOf = { count: 0, first: [] }): string => {
    const more = count > first.length ? [`… ${(count - first.length).toLocaleString("en")} more`] : [];
    return section(title, count, [...first, ...more]);
  };
  const timerText = (timer: TimerReport): string =>
    `${timer.dueAt.replace("T", " ")}  ${timer.what}${timer.periodMs > 0 ? `, ${rhythmOf(timer)}` : ""}`;
  return [
    list("timers", { count: timers.count, first: timers.first.map(timerText) }),
    list("suspended calls", suspended),
    list("waiting", work.waiting),
    list("to itself", work.toItself),
    list("deferred", work.deferred),
    list("effects", work.effects),
    section("dead letters", deadLetters, ["see `maceken dead ls`"]),
  ].join("");
}
