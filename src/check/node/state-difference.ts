/**
 * Describes for people what a turn changed in a node's state: `bank.accounts.get("ann"): 10 -> 5`. Compares what two
 * states have at the same paths, so an object that moved is shown both where it was and where it is now.
 */
import { formatName } from "../../base/service-key.ts";
import { DurablePromise } from "../../async/durable-promise.ts";
import { propertyLabel, shortLabel } from "../../codec/value-path.ts";
import {
  type ChildMatch,
  type ChildValue,
  compareGraphs,
  type ObjectPair,
  type PairingRules,
} from "../../observe/log/compare-graphs.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { printView } from "../../observe/format/print-view.ts";
import { rhythmOf } from "../../observe/state/timers.ts";
import { defaultBounds, viewOf } from "../../observe/format/view.ts";
import { serviceName } from "../../turn/contract/turn-input.ts";
import { waitingOriginOf } from "../../turn/work/open-answers.ts";
import { DeferredState, EventState, ReplyState, TimerState, type NodeState } from "../../turn/state/node-state.ts";
import { whoWaitsFor } from "../../turn/contract/who-waits.ts";
import { formatTarget } from "../../sim/world/format-values.ts";

/** The maximum number of lines for one turn. Further changes are only counted. */
const maxLines = 40;
const shownWidth = 80;

const rules: PairingRules = {
  tracksIdentity: false,
  isOpaque: (object) =>
    ownText(object) !== undefined ||
    ArrayBuffer.isView(object) ||
    [Date, RegExp, ArrayBuffer].some((type) => object instanceof type),
  textOf: (value) => printView(viewOf(value, { ...defaultBounds, total: 200, formatObject: ownText })),
};

/** Two releases have different classes of the same name. */
const acrossReleases: PairingRules = {
  ...rules,
  classOf: (object) => shortName(classOfInstance(object)?.name ?? "") || Object.getPrototypeOf(object),
};

export function stateDifference(before: NodeState, after: NodeState, isStart = false): string[] {
  const lines: string[] = [];
  const printed = new Set<ObjectPair>();

  function print(path: string, { before, after, pair }: ChildMatch): void {
    if (pair === undefined || rules.isOpaque(pair.later)) {
      if (Object.is(before?.value, after?.value)) return;
      const [was, is] = [leafText(before?.value), leafText(after?.value)];
      if (was !== is) lines.push(`${path}: ${was} -> ${is}`);
    } else if (!printed.has(pair)) {
      printed.add(pair);
      printChildren(path, pair.children);
    }
  }

  function printChildren(path: string, children: readonly ChildMatch[]): void {
    const haveMoved = children.some(
      ({ before, after }) => before?.step.kind === "index" && after && before.step.key !== after.step.key,
    );
    for (const child of children) {
      if (child.after === undefined) continue;
      if (child.before !== undefined) print(path + labelOf(child.after), child);
      else
        lines.push(`${path}${labelOf(child.after)}: ${leafText(child.after.value)}, ${haveMoved ? "inserted" : "new"}`);
    }
    for (const child of children.filter((each) => each.after === undefined)) {
      const text = leafText(child.before!.value);
      lines.push(`${path}${labelOf(child.before!)}: ${haveMoved ? `${text}, removed` : `gone, was ${text}`}`);
    }
  }

  const servicesOf = ({ services, keyed }: NodeState): object => new Map([...services, ...(keyed ?? [])]);
  const [root] = compareGraphs("", servicesOf(before), servicesOf(after), isStart ? acrossReleases : rules);
  for (const child of root!.children) print(formatName((child.after ?? child.before)!.step.key as string), child);
  const [earlier, later] = [pendingWorkOf(before), pendingWorkOf(after)];
  for (const work of without(later, earlier)) lines.push(`+ ${work}`);
  for (const work of without(earlier, later)) lines.push(`- ${work}`);
  return lines.length <= maxLines ? lines : [...lines.slice(0, maxLines), `and ${lines.length - maxLines} more`];
}

function labelOf({ step: { kind, key } }: ChildValue): string {
  if (kind === "key" || kind === "item") return `.${kind === "key" ? "get" : "has"}(${shortLabel(key)})`;
  return /^#[\w$]+$/.test(key as string) ? `.${key}` : propertyLabel(key as string);
}

/**
 * Describes one of MaceKen's own objects, such as a deferred answer or a timer, whose fields would mean nothing to the
 * reader.
 */
function ownText(value: unknown): string | undefined {
  const origin = value instanceof DeferredState ? value.origin : value instanceof EventState ? value.forward : null;
  if (origin !== null) {
    const isOwed = waitingOriginOf(value as object) !== undefined;
    const caller = origin.kind === "node" ? origin.node : origin.kind === "local" ? "itself" : "a client";
    return `the answer ${isOwed ? "owed" : "given"} to ${caller}`;
  }
  if (value instanceof TimerState) return `the timer for ${value.method}`;
  if (value instanceof ReplyState) return `the reply of ${formatTarget(value.what)}`;
  return value instanceof DurablePromise ? "a promise" : undefined;
}

function leafText(value: unknown): string {
  const view = viewOf(value, { ...defaultBounds, depth: 2, items: 5, formatObject: ownText });
  return printView(view, "", shownWidth).replaceAll(/\s*\n\s*/g, " ");
}

/** Describes the pending work in the node's tables. */
export function pendingWorkOf(state: NodeState): string[] {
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

/** The difference of two multisets. */
export function without<T>(items: readonly T[], others: readonly T[] = []): T[] {
  const rest = [...items];
  for (const item of others) if (rest.includes(item)) rest.splice(rest.indexOf(item), 1);
  return rest;
}
