/**
 * Describes for people what a turn changed in a node's state: `bank.accounts.get("ann"): 10 -> 5`. Compares what two
 * states have at the same paths, so an object that moved is shown both where it was and where it is now.
 */
import { formatName } from "../../base/service-key.ts";
import { DurablePromise } from "../../async/durable-promise.ts";
import { propertyLabel } from "../../codec/value-path.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { childrenOfObject } from "../../heap/heap.ts";
import { isTrackingMethod } from "../../heap/changes/tracked-collections.ts";
import { printView } from "../../observe/format/print-view.ts";
import { rhythmOf } from "../../observe/state/timers.ts";
import { defaultBounds, viewOf } from "../../observe/format/view.ts";
import { serviceName } from "../../turn/contract/turn-input.ts";
import { DeferredState, ReplyState, TimerState, type NodeState } from "../../turn/state/node-state.ts";
import { whoWaitsFor } from "../../turn/contract/who-waits.ts";
import { canonicalForm } from "./canonical-form.ts";
import { formatTarget } from "../../sim/world/format-values.ts";

/** The maximum number of lines for one turn. Further changes are only counted. */
const maxLines = 40;
const shownWidth = 80;
/** The items of longer arrays are compared only by index. */
const maxCompared = 100;

export function stateDifference(before: NodeState, after: NodeState): string[] {
  const lines: string[] = [];
  const seen = new Map<object, Set<object>>();
  for (const [name, service] of after.services) compare(name, before.services.get(name), service, lines, seen);
  for (const name of new Set([...(before.keyed?.keys() ?? []), ...(after.keyed?.keys() ?? [])]))
    compare(formatName(name), before.keyed?.get(name), after.keyed?.get(name), lines, seen);
  compareLists(pendingOf(before), pendingOf(after), lines);
  return lines.length <= maxLines ? lines : [...lines.slice(0, maxLines), `and ${lines.length - maxLines} more`];
}

function compare(path: string, before: unknown, after: unknown, lines: string[], seen: Map<object, Set<object>>): void {
  if (Object.is(before, after)) return;
  if (!isContainer(before) || !isContainer(after) || Object.getPrototypeOf(before) !== Object.getPrototypeOf(after)) {
    if (leafText(before) !== leafText(after)) lines.push(`${path}: ${leafText(before)} -> ${leafText(after)}`);
    return;
  }
  let compared = seen.get(before);
  if (compared === undefined) {
    compared = new Set();
    seen.set(before, compared);
  }
  if (compared.has(after)) return;
  compared.add(after);
  if (Array.isArray(before) && Array.isArray(after) && compareLengths(path, before, after, lines)) return;
  const was = childrenByLabel(before);
  const is = childrenByLabel(after);
  for (const [label, value] of is) {
    const old = was.get(label);
    if (old === undefined && !was.has(label)) lines.push(`${path}${label}: ${leafText(value)}, new`);
    else compare(`${path}${label}`, old, value, lines, seen);
  }
  for (const [label, value] of was) if (!is.has(label)) lines.push(`${path}${label}: gone, was ${leafText(value)}`);
}

/** If items were only inserted into an array or only removed from it, reports that and returns true. */
function compareLengths(path: string, before: unknown[], after: unknown[], lines: string[]): boolean {
  const [short, long] = before.length < after.length ? [before, after] : [after, before];
  const more = long.length - short.length;
  if (more === 0 || long.length > maxCompared) return false;
  let at = 0;
  while (at < short.length && isSame(short[at], long[at])) at++;
  if (at === short.length) return false;
  for (let rest = at; rest < short.length; rest++) if (!isSame(short[rest], long[rest + more])) return false;
  const what = long === before ? "removed" : "inserted";
  for (let i = at; i < at + more; i++) lines.push(`${path}[${i}]: ${leafText(long[i])}, ${what}`);
  return true;
}

function isSame(before: unknown, after: unknown): boolean {
  return isContainer(before) && isContainer(after)
    ? canonicalForm(before).text === canonicalForm(after).text
    : leafText(before) === leafText(after);
}

/**
 * Describes one of MaceKen's own objects, such as a deferred answer or a timer, whose fields would mean nothing to the
 * reader.
 */
function ownText(value: unknown): string | undefined {
  if (value instanceof DeferredState) {
    const { origin, settled } = value;
    const caller = origin.kind === "node" ? origin.node : origin.kind === "local" ? "itself" : "a client";
    return `the answer ${settled ? "given" : "owed"} to ${caller}`;
  }
  if (value instanceof TimerState) return `the timer for ${value.method}`;
  if (value instanceof ReplyState) return `the reply of ${formatTarget(value.what)}`;
  return value instanceof DurablePromise ? "a promise" : undefined;
}

function isContainer(value: unknown): value is object {
  return (
    ownText(value) === undefined &&
    typeof value === "object" &&
    value !== null &&
    refAddress(value) === undefined &&
    !(value instanceof Date) &&
    !(value instanceof RegExp) &&
    !ArrayBuffer.isView(value) &&
    !(value instanceof ArrayBuffer)
  );
}

function childrenByLabel(object: object): Map<string, unknown> {
  const children = new Map<string, unknown>();
  for (const [label, value] of childrenOfObject(object)) {
    if (label.startsWith(".keys(") || isTrackingMethod(value) || label === propertyLabel("length")) continue;
    children.set(label, value);
  }
  return children;
}

function leafText(value: unknown): string {
  const view = viewOf(value, { ...defaultBounds, depth: 2, items: 5, formatObject: ownText });
  return printView(view, "", shownWidth).replaceAll(/\s*\n\s*/g, " ");
}

/** Describes the pending work in the node's tables. */
function pendingOf(state: NodeState): string[] {
  const lines: string[] = [];
  for (const { service, method, periodMs, timetable } of state.timers.values())
    if (!(service instanceof DurablePromise)) {
      const period = periodMs === 0 ? "" : `, ${rhythmOf({ periodMs, ...timetable })}`;
      lines.push(`a timer for ${formatName(serviceName(service, state))}.${method}${period}`);
    }
  for (const { service, method } of state.deferred.values()) lines.push(`${formatName(service)}.${method} deferred`);
  for (const message of state.local.values())
    lines.push(
      "request" in message
        ? `${formatTarget(`${message.request.service}.${message.request.method}`)} to itself`
        : "an answer to itself",
    );
  for (const { name } of state.effects.values()) lines.push(`the effect ${name} under way`);
  for (const { promise, what } of state.calls.values())
    if (promise !== undefined)
      lines.push(`${formatTarget(whoWaitsFor(promise, state.services))} waits for ${formatTarget(what)}`);
  for (const { service } of state.timers.values())
    if (service instanceof DurablePromise)
      lines.push(`${formatTarget(whoWaitsFor(service, state.services))} waits for a timer`);
  for (const reply of state.calls.values())
    if (reply.service !== null)
      lines.push(
        `${formatName(serviceName(reply.service, state))}.${reply.method} waits for ${formatTarget(reply.what)}`,
      );
  for (const { error } of state.dead.values()) lines.push(`a dead letter: ${error.split("\n", 1)[0]!}`);
  return lines;
}

function compareLists(before: readonly string[], after: readonly string[], lines: string[]): void {
  const left = [...before];
  for (const line of after) {
    const at = left.indexOf(line);
    if (at >= 0) left.splice(at, 1);
    else lines.push(`+ ${line}`);
  }
  for (const line of left) lines.push(`- ${line}`);
}
