/**
 * Finds a word in the work that waits in a running node: in variables and arguments, however deep. It looks at one value at a
 * time, so that turns run in between. The state of services and messages on the disk are searched by a thread (find-stored.ts).
 */
import { performance } from "node:perf_hooks";
import { DurablePromise, pending } from "../../async/durable-promise.ts";
import { describeFrame, framesBelow } from "../../async/suspended-calls.ts";
import { refAddress } from "../../codec/ref-value.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { deferredReport } from "../../observe/state/deferred.ts";
import { effectReport } from "../../observe/state/effects.ts";
import { callHit, effectHit, Hits, letterHit, timerHit, type Hit, type HitKind } from "../../observe/state/hits.ts";
import { outcomeText, describePayload, requestText } from "../../observe/state/describe-payload.ts";
import { callReportOfKey } from "../../observe/state/key-reports.ts";
import { type SuspendedCallReport, suspendedCallReport } from "../../observe/state/suspended.ts";
import { timerReport } from "../../observe/state/timers.ts";
import { formatValueList } from "../../observe/format/print-view.ts";
import { containerContents, type ContainerContents } from "../../observe/format/view.ts";
import type { Matches } from "../../observe/format/word-match.ts";
import { Service } from "../../service/service.ts";
import { serviceName } from "../../turn/contract/turn-input.ts";
import {
  DeferredState,
  ReplyState,
  TimerState,
  type EffectState,
  type NodeState,
} from "../../turn/state/node-state.ts";
import { readPayload } from "../../turn/state/payload.ts";
import { promiseOfTimer } from "../../turn/state/suspended-call.ts";
import { type WaitingCall, waitingCallsByStep } from "../../turn/state/waiting-calls.ts";
import type { KeyContent } from "../../keys/view/key-view.ts";
import { deadLetterReport } from "./dead-letters.ts";
import { inSlices } from "../process/slices.ts";
import { effectOf, summarizeLetter } from "../../turn/work/letter-view.ts";
import { attempt } from "../../base/error.ts";

/** Something that waits. It may have ended when its values have been looked at: then there is no hit. */
interface Candidate {
  readonly values: readonly unknown[];
  hit(): Hit | undefined;
}

/** Undefined for a step that has found nothing. */
type Candidates = Iterable<Candidate | undefined>;

/** The limit for one candidate, because a variable may lead to all of the state. */
const maxValues = 10_000;

/** Ends after `timeoutMs`. The lists are searched side by side, so that a long one does not take the time of the others. */
export async function findWaiting(kernel: KernelView, matches: Matches, timeoutMs: number): Promise<Hits> {
  const hits = new Hits();
  const lists: readonly (readonly [HitKind, name: string, Candidates])[] = [
    ["call", "suspended calls", calls(kernel.state)],
    ["reply", "calls that wait for a reply", replies(kernel.state)],
    ["deferred", "deferred messages", deferred(kernel)],
    ["timer", "timers", timers(kernel.state)],
    ["effect", "effects", effects(kernel)],
    ["message", "messages to the node itself", localMessages(kernel)],
    ["message", "messages in outboxes", outboxes(kernel)],
    ["dead", "dead letters", letters(kernel)],
  ];
  const open = new Map(lists.map(([kind, name, all]) => [name, searching(all, kind, matches, hits)]));
  function* steps(): Iterable<void> {
    while (open.size > 0)
      for (const [name, search] of open) {
        if (search.next().done === true) open.delete(name);
        yield;
      }
  }
  const endMs = performance.now() + timeoutMs;
  await inSlices(steps(), () => performance.now() < endMs, 1);
  for (const name of open.keys()) hits.gaps.push(`There are too many ${name} to search all in ${timeoutMs / 1000} s.`);
  return hits;
}

/** Searches the calls and timers of a sleeping key, without a pause. */
export function findWaitingInKey(key: KeyContent, matches: Matches, hits: Hits): void {
  const { state } = key;
  const lists: readonly (readonly [HitKind, Candidates])[] = [
    ["call", calls(state, (waiting) => callReportOfKey(key, waiting))],
    ["reply", replies(state)],
    ["timer", timers(state)],
  ];
  for (const [kind, all] of lists) {
    const search = searching(all, kind, matches, hits);
    while (search.next().done !== true);
  }
}

type ReportOfCall = (waiting: WaitingCall, state: NodeState) => SuspendedCallReport<number | string>;

function* searching(candidates: Candidates, kind: HitKind, matches: Matches, hits: Hits): Generator<void, void> {
  const large = new Map<object, ContainerContents>();
  for (const candidate of candidates) {
    if (hits.isFull(kind)) return;
    const hit =
      candidate !== undefined && (yield* contains(candidate.values, matches, large)) ? candidate.hit() : undefined;
    if (hit !== undefined) hits.add(hit);
    yield;
  }
}

/**
 * Whether the search stops at this object. Services are searched with the state, and the IDs in calls and timers are
 * not the program's data.
 */
function isOpaque(value: object): boolean {
  return (
    refAddress(value) !== undefined ||
    [Service, DurablePromise, ReplyState, DeferredState, TimerState].some((type) => value instanceof type) ||
    ArrayBuffer.isView(value)
  );
}

/**
 * Whether one of the values, or a key or value below them, matches. Pauses after each. `large`: listing the fields of an
 * object cannot pause, so it is done only once for one that has very many.
 */
export function* contains(
  values: readonly unknown[],
  matches: Matches,
  large?: Map<object, ContainerContents>,
): Generator<void, boolean> {
  const seen = new Set<object>([values]);
  let left = maxValues;
  for (const object of seen) {
    const parts = large?.get(object) ?? containerContents(object, true);
    if (parts.size > maxValues) large?.set(object, parts);
    for (const [key, value] of parts.each()) {
      const name = typeof key === "object" ? key.key : key;
      if ((typeof key !== "number" && matches(name)) || matches(value)) return true;
      if (--left === 0) return false;
      if (typeof value === "object" && value !== null && !isOpaque(value)) seen.add(value);
      yield;
    }
  }
  return false;
}

function* calls(state: NodeState, reportOf: ReportOfCall = suspendedCallReport): Candidates {
  for (const waiting of waitingCallsByStep(state)) {
    if (waiting === undefined) {
      yield;
      continue;
    }
    const values: unknown[] = [waiting.call?.what];
    for (const frame of framesBelow(waiting.promise)) {
      const source = frame.$awaits?.source;
      values.push(
        ...Object.values(describeFrame(frame).locals),
        source instanceof ReplyState ? source.what : undefined,
      );
      if (values.length > maxValues) break;
    }
    const hit = (): Hit | undefined =>
      waiting.promise.state === pending ? callHit(reportOf(waiting, state)) : undefined;
    yield { values, hit };
  }
}

/** The calls whose reply goes to a callback method. Replies that are awaited are found with the suspended calls. */
function* replies(state: NodeState): Candidates {
  for (const { service, method, context, what } of state.calls.values()) {
    if (service === null || context === null) yield;
    else {
      const name = `${serviceName(service, state)}.${method}`;
      yield {
        values: [name, what, ...context],
        hit: () => ({
          kind: "reply",
          what: `${name}(${formatValueList(context)})`,
          about: [`waits for reply of ${what}`],
        }),
      };
    }
  }
}

function* deferred(kernel: KernelView): Candidates {
  const { state } = kernel;
  for (const [id, request] of state.deferred)
    yield {
      values: [`${request.service}.${request.method}`, ...request.args],
      hit() {
        if (!state.deferred.has(id)) return undefined;
        const { what, from, waitsFor } = deferredReport(id, kernel);
        return { kind: "deferred", id, what, about: [`from ${from}, waits for ${waitsFor}`] };
      },
    };
}

function* timers(state: NodeState): Candidates {
  for (const timer of state.timers.values()) {
    const { service, method, timetable, args } = timer;
    if (promiseOfTimer(timer) !== undefined) yield;
    else
      yield {
        values: [`${serviceName(service, state)}.${method}`, timetable?.name, ...args],
        hit: () => timerHit(timerReport(timer, state)),
      };
  }
}

function valuesOfEffect({ name, service, givenKey, args }: EffectState): unknown[] {
  return [name, service, givenKey, ...args];
}

/** Effects that have failed are found as dead letters. */
function* effects(kernel: KernelView): Candidates {
  for (const [key, effect] of kernel.state.effects)
    yield {
      values: valuesOfEffect(effect),
      hit: () => effectHit(effectReport({ effect }, kernel, kernel.effects.progressOf(key))),
    };
}

function* localMessages({ state }: KernelView): Candidates {
  const hit = (what: string): Hit => ({ kind: "message", what, about: ["waits for its turn"] });
  for (const message of state.local.values())
    yield "request" in message
      ? { values: valuesOfInput(message.request), hit: () => hit(requestText(message.request)) }
      : {
          values: valuesOfInput(message),
          hit: () => hit(`answer of call ${message.call}: ${outcomeText(message.outcome)}`),
        };
}

/** Searches only the messages that are in memory. */
function* outboxes(kernel: KernelView): Candidates {
  for (const outbox of kernel.channels.outboxes()) {
    const { peer, sent: last } = outbox;
    const first = (): number => outbox.sent - outbox.memoryLength + 1;
    for (let number = first(); number <= Math.min(last, outbox.sent); number = Math.max(number + 1, first())) {
      // A copy, because the outbox uses the memory again.
      const payload = new Uint8Array(outbox.peek(number)!);
      yield {
        values: valuesOfPayload(payload),
        hit: () => messageHit(peer, payload, kernel.peers.reachOf(peer).state),
      };
    }
    yield;
  }
}

/** `reach`: whether the peer can be reached. */
export function messageHit(peer: string, payload: Uint8Array, reach: string): Hit {
  return { kind: "message", what: describePayload(payload).text, about: [`in the outbox for ${peer} (${reach})`] };
}

function* letters(kernel: KernelView): Candidates {
  const { dead } = kernel.state;
  for (const [id, stored] of dead) {
    const { letter } = kernel.keys.readLetter(stored);
    const { what, args, context, outcome, promise, undelivered } = summarizeLetter(letter);
    const effect = effectOf(letter);
    const values = [
      // The stack is left out, because its line numbers could match a word that is a number.
      letter.error.split(/\n\s+at /, 1)[0],
      what,
      args,
      context,
      outcome?.value,
      outcome?.error,
      ...(undelivered === undefined ? [] : valuesOfPayload(undelivered.payload)),
      ...(effect === undefined ? [] : valuesOfEffect(effect)),
      ...Array.from(framesBelow(promise ?? null), (frame) => Object.values(describeFrame(frame).locals)),
    ];
    const hit = (): Hit | undefined => (dead.has(id) ? letterHit(deadLetterReport(id, kernel)!) : undefined);
    yield { values, hit };
  }
}

/** What the program has put into a message, or into the input of a turn. */
function valuesOfInput(input: unknown): unknown[] {
  const { service, method, what, args, context, outcome, error } = input as Readonly<Record<string, unknown>>;
  const { value, error: reason } = (outcome ?? {}) as Readonly<Record<string, unknown>>;
  return [typeof service === "string" ? `${service}.${String(method)}` : what, args, context, value, reason, error];
}

export function valuesOfPayload(payload: Uint8Array): unknown[] {
  return attempt(() => valuesOfInput(readPayload(payload))) ?? [];
}
