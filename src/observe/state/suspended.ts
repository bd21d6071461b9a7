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
import type { NodeState } from "../../turn/state/node-state.ts";
import { waitingCalls, type WaitingCall } from "../../turn/state/waiting-calls.ts";
import { callTitle, type JoinProgress, waitText } from "../format/phrase.ts";
import { formatValue } from "../format/print-view.ts";
import { firstItems, takeFirst } from "../../base/first-items.ts";
import { serviceOfCall } from "../../turn/work/key-of-work.ts";
import { oldestWaitAt, presentWaits } from "./waits.ts";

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
  /** When the handler was first suspended; null for a call that nobody awaits. */
  readonly since: string | null;
  /** When the oldest present wait began. Null for waits that a release before 0.8.0 has stored. */
  readonly waitingSince?: string | null;
  /** The first of the present waits, each with its beginning. */
  readonly waits?: readonly { readonly for: string; readonly since: string | null }[];
  /** Only in a listing by filter: an ID that stays valid when the key wakes or falls asleep, until the call goes on. */
  readonly idInKey?: string;
  /** `reply of north/depot.move`, `until 2026-01-01T00:00:00.000Z`, `an operator …` for a held call that has failed */
  readonly waitsFor: readonly string[];
  /** Given if the call awaits a join, such as `Promise.all`, of more operands than a person would read. */
  readonly join?: JoinProgress;
  /** Each caller comes before the function that it calls. */
  readonly functions: readonly SuspendedFunctionReport[];
}

/** At most this many functions of one call, and things it waits for, are listed. */
const maxPerCall = 20;
const maxNamedOperands = 3;

/** How many calls are suspended, and the first `max` in the order of their IDs. */
export function suspendedCallReports(state: NodeState, max: number): { calls: SuspendedCallReport[]; count: number } {
  const { first, count } = firstItems(waitingCalls(state), max, (a, b) => idOf(a.promise) - idOf(b.promise));
  return { calls: first.map((call) => suspendedCallReport(call, state)), count };
}

export function suspendedCallReport({ promise, call }: WaitingCall, state: NodeState): SuspendedCallReport {
  const frames = takeFirst(framesBelow(promise), maxPerCall);
  const join = largeJoinOf(promise, frames);
  const owner = call === undefined && state.keyed !== undefined ? serviceOfCall(state, promise) : undefined;
  const service = owner && nameOfService(state, owner);
  const waits = [...presentWaits({ promise, call }, state)];
  return {
    id: idOf(promise),
    what: call?.what ?? "",
    ...(service !== undefined && { service }),
    since: timeText(call?.since),
    waitingSince: timeText(oldestWaitAt(waits)),
    waitsFor: [...new Set(waits.map(({ text }) => text))].slice(0, maxPerCall),
    waits: waits.slice(0, maxPerCall).map(({ text, at }) => ({ for: text, since: timeText(at) })),
    ...(join !== undefined && { join }),
    functions: frames.map((frame) => {
      const { title, file, line, locals } = describeFrame(frame);
      const texts = Object.entries(locals).map(([name, value]) => [name, formatValue(value)]);
      return { function: title, file, line, locals: Object.fromEntries(texts) };
    }),
  };
}

function timeText(at: number | undefined): string | null {
  return at === undefined ? null : new Date(at).toISOString();
}

function largeJoinOf(promise: DurablePromise, frames: readonly CallFrame[]): JoinProgress | undefined {
  for (const awaited of [promise, ...frames.map(({ $awaits }) => $awaits)]) {
    const { parts = [], left = 0 } = (awaited?.source ?? {}) as { parts?: readonly unknown[]; left?: number };
    if (parts.length > maxNamedOperands) return { left, all: parts.length };
  }
  return undefined;
}

/** `waits for reply of north/depot.move`, or `waits until …`. */
export function formatWaits({ waitsFor, join }: Pick<SuspendedCallReport, "waitsFor" | "join">): string {
  const sources = waitText(waitsFor, join);
  return sources.startsWith("until ") ? `waits ${sources}` : `waits for ${sources}`;
}

/** `12  bank.transfer, since …, waits for reply of north/depot.move`, and a line for each function. */
export function suspendedCallText(call: SuspendedCallReport<number | string>): string {
  const { id, what, service, since, waitingSince = null, functions } = call;
  const lines = functions.map(({ function: title, file, line, locals }) => {
    const location = file === "" ? "" : ` (${file}:${line})`;
    const values = Object.entries(locals)
      .map(([name, value]) => `${name}=${value}`)
      .join(" ");
    return `    at ${title}${location}${values === "" ? "" : `  ${values}`}`;
  });
  const later = waitingSince === null || waitingSince === since ? "" : ` (since ${waitingSince})`;
  const head = `${id}  ${callTitle(what, service)}${since === null ? "" : `, since ${since}`}, ${formatWaits(call)}${later}`;
  return [head, ...lines].map((line) => `${visibleLine(line)}\n`).join("");
}
