/**
 * Describes suspended calls for operators: their functions, lines and variables, the things they wait for, and since
 * when. Reads the heap between turns.
 */
import { visibleLine } from "../../base/visible-text.ts";
import type { CallFrame } from "../../async/call-frame.ts";
import type { DurablePromise } from "../../async/durable-promise.ts";
import { describeFrame, framesBelow } from "../../async/suspended-calls.ts";
import { idOf } from "../../heap/objects/mark.ts";
import { nameOfService } from "../../turn/state/service-table.ts";
import { EventState, ReplyState, TimerState, type NodeState } from "../../turn/state/node-state.ts";
import { waitingCalls, type WaitingCall } from "../../turn/state/waiting-calls.ts";
import { callTitle, type JoinProgress, waitText } from "../format/phrase.ts";
import { formatValue } from "../format/print-view.ts";
import { firstItems } from "../../base/first-items.ts";
import { serviceOfCall } from "../../turn/work/key-of-work.ts";

export interface SuspendedFunctionReport {
  /** `Bank.transfer` */
  readonly function: string;
  /** Empty where the app's code is not loaded. */
  readonly file: string;
  readonly line: number;
  readonly locals: Readonly<Record<string, string>>;
}

export interface SuspendedCallReport<Id = number> {
  /** For a call of a sleeping key it is a text (key-reports.ts). */
  readonly id: Id;
  /** `bank.transfer`; empty for a call that nobody awaits. */
  readonly what: string;
  /** Given for a call that nobody awaits, if it belongs to a keyed service: the stored name of that service. */
  readonly service?: string;
  readonly since: string | null;
  /** `reply of north/depot.move`, `until 2026-01-01T00:00:00.000Z`, `an operator …` for a held call that has failed */
  readonly waitsFor: readonly string[];
  /** Given if the call awaits a join, such as `Promise.all`, of more operands than a person would read. */
  readonly join?: JoinProgress;
  /** Each caller comes before the function that it calls. */
  readonly functions: readonly SuspendedFunctionReport[];
}

export interface SuspendedCallReports {
  /** In the order of their IDs. */
  readonly calls: readonly SuspendedCallReport[];
  /** How many calls come after the requested ID, whether listed here or not. */
  readonly count: number;
  /** Whether more calls follow the last one listed. */
  readonly more: boolean;
}

/** At most this many functions of one call, and things it waits for, are listed. */
const maxPerCall = 20;
const maxNamedOperands = 3;

/** The first `max` suspended calls with an ID greater than `after`. */
export function suspendedCallReports(state: NodeState, after: number, max: number): SuspendedCallReports {
  const calls = waitingCalls(state);
  const byId = (a: WaitingCall, b: WaitingCall): number => idOf(a.promise) - idOf(b.promise);
  const { first, count } = firstItems(calls, max, byId, ({ promise }) => idOf(promise) > after);
  return { calls: first.map((call) => suspendedCallReport(call, state)), count, more: count > max };
}

export function suspendedCallReport({ promise, call }: WaitingCall, state: NodeState): SuspendedCallReport {
  const frames = firstFew(framesBelow(promise));
  const join = largeJoinOf(promise, frames);
  const owner = call === undefined && state.keyed !== undefined ? serviceOfCall(state, promise) : undefined;
  const service = owner && nameOfService(state, owner);
  return {
    id: idOf(promise),
    what: call?.what ?? "",
    ...(service !== undefined && { service }),
    since: call === undefined ? null : new Date(call.since).toISOString(),
    waitsFor: sourcesOfCall(promise, frames, state).slice(0, maxPerCall),
    ...(join !== undefined && { join }),
    functions: frames.map((frame) => {
      const { title, file, line, locals } = describeFrame(frame);
      return {
        function: title,
        file,
        line,
        locals: Object.fromEntries(Object.entries(locals).map(([name, value]) => [name, formatValue(value)])),
      };
    }),
  };
}

function largeJoinOf(promise: DurablePromise, frames: readonly CallFrame[]): JoinProgress | undefined {
  for (const awaited of [promise, ...frames.map(({ $awaits }) => $awaits)]) {
    const { parts = [], left = 0 } = (awaited?.source ?? {}) as { parts?: readonly unknown[]; left?: number };
    if (parts.length > maxNamedOperands) return { left, all: parts.length };
  }
  return undefined;
}

/** Whether the call waits for an answer or an event, and not only for a timer. */
export function waitsForOthers({ promise }: Pick<WaitingCall, "promise">, state: NodeState): boolean {
  return sourcesOfCall(promise, firstFew(framesBelow(promise)), state).some(
    (source) => source !== waitsForOperator && !source.startsWith("until "),
  );
}

/** The call's own promise is included, because a handler that has returned a promise has no frames left. */
function sourcesOfCall(promise: DurablePromise, frames: readonly CallFrame[], state: NodeState): string[] {
  return [...new Set([promise, ...frames.map(({ $awaits }) => $awaits)].flatMap((each) => sourcesOf(each, state)))];
}

function firstFew<T>(items: Iterable<T>): T[] {
  const first: T[] = [];
  for (const item of items) {
    first.push(item);
    if (first.length === maxPerCall) break;
  }
  return first;
}

/** A call is *held* if the code after its `await` has failed. It then waits until an operator retries or drops it. */
const waitsForOperator = "an operator, because it has failed (see maceken dead ls)";

/** Whether the reply or timer has already been consumed, which means that the call is held after a failure. */
function hasCome(source: object | null | undefined, { calls, timers }: NodeState): boolean {
  if (source instanceof TimerState) return !timers.has(source.id);
  return source instanceof ReplyState && source.claimed && !calls.has(source.call);
}

/** The replies and timers that a promise waits for, directly or through the promises it is made of. */
function sourcesOf(awaited: DurablePromise | null, state: NodeState): string[] {
  const found: string[] = [];
  const seen = new Set([awaited]);
  for (const promise of seen) {
    const source = promise?.source;
    if (source instanceof EventState) found.push(source.what);
    else if (hasCome(source, state)) found.push(waitsForOperator);
    else if (source instanceof ReplyState) found.push(`reply of ${source.what}`);
    else if (source instanceof TimerState) found.push(`until ${new Date(source.dueAt).toISOString()}`);
    else if (source !== null && source !== undefined && !Object.hasOwn(source, "$at")) {
      for (const child of "waiters" in source
        ? [source as DurablePromise]
        : ((source as { parts?: DurablePromise[] }).parts ?? []))
        seen.add(child);
    }
  }
  return found;
}

/** `12  bank.transfer, since …, waits for reply of north/depot.move`, and a line for each function. */
export function suspendedCallText({
  id,
  what,
  service,
  since,
  waitsFor,
  join,
  functions,
}: SuspendedCallReport<number | string>): string {
  const lines = functions.map(({ function: title, file, line, locals }) => {
    const location = file === "" ? "" : ` (${file}:${line})`;
    const values = Object.entries(locals)
      .map(([name, value]) => `${name}=${value}`)
      .join(" ");
    return `    at ${title}${location}${values === "" ? "" : `  ${values}`}`;
  });
  const sources = waitText(waitsFor, join);
  const waits = sources.startsWith("until ") ? `waits ${sources}` : `waits for ${sources}`;
  const head = `${id}  ${callTitle(what, service)}${since === null ? "" : `, since ${since}`}, ${waits}`;
  return [head, ...lines].map((line) => `${visibleLine(line)}\n`).join("");
}
