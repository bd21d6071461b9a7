/**
 * `this.turn.end()`: the key leaves the table of services and its timers are dropped, but its waiting calls go on. While they do, the state
 * keeps the key's name (`ended`). When no call is left that could run code of the key, nobody can resolve its events and deferred
 * replies any more, so they are rejected. After that nothing refers to the key.
 */
import { describeFrame, framesBelow, outermost } from "../../async/suspended-calls.ts";
import { MaceKenError } from "../../base/error.ts";
import { formatName, splitHandler } from "../../base/service-key.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { Service } from "../../service/service.ts";
import { classOfService } from "../../service/service-class.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import {
  DeferredState,
  EventState,
  type NodeState,
  type ReplyState,
  TimerState,
  type WorkTables,
} from "../../turn/state/node-state.ts";
import { findService, nameOfService } from "../../turn/state/service-table.ts";
import { callsAbove, promiseOfTimer, SuspendedCall } from "../../turn/state/suspended-call.ts";
import { TimedPromise } from "../../turn/state/timed-promises.ts";
import { dropSuspended } from "./erasing.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import type { KeyWork } from "../../turn/work/key-work.ts";
import { type OpenAnswer, openAnswersAmong, waitingOriginOf } from "../../turn/work/open-answers.ts";
import { serviceOfWork, serviceOfCall, reachableFrom } from "../../turn/work/key-of-work.ts";
import { isHeldLetter, unawaitedEffectOf } from "../../turn/work/letter-view.ts";
import { isAwaited } from "../../async/wanted-outcomes.ts";

/** At the end of the turn in which the key has ended, and of each turn that has changed its work since. */
export function settleEnded(turn: ActiveTurn, indexes: KeyIndexes, name: string, service: object): void {
  const { state } = turn;
  const { work } = indexes;
  dropTimers(turn, work, name, service);
  const entry = state.ended?.get(service);
  const ownCalls = callsToItself(state, work, name, service);
  const canRun = canStillRun(state, work, name, service, ownCalls);
  if (canRun && entry !== undefined) return;
  const answers = openAnswersAmong(work.objectsOf(name, service), service);
  if (canRun) {
    addEndedKey(state, service, name, false);
    if (answers.some(hasCaller)) noteWaitingCaller(turn, name);
    if (turn.ports.warnOfMistake !== undefined) warnOfOutlivingCalls(turn, work, name, service);
    return;
  }
  const events = answers.filter((answer) => answer instanceof EventState);
  for (const answer of answers) if (answer instanceof DeferredState) answer.reject(endedError(name));
  // The rejection of an event that a handler has returned goes to its caller, and no later turn of the key would come.
  const resumesKey = ownCalls.size > 0 || events.some(({ forward }) => forward === null);
  // Events are rejected only once, because a loop that catches the error and waits for a new event would run for ever.
  if (resumesKey && entry?.hasRejected !== true) {
    for (const event of events) event.reject(endedError(name));
    addEndedKey(state, service, name, true);
    return;
  }
  for (const event of events) {
    if (event.promise !== undefined) dropSuspended(turn, callsAbove(event.promise), endedError(name));
    else if (event.forward !== null) event.reject(endedError(name));
  }
  for (const { promise } of ownCalls)
    if (promise !== undefined) dropSuspended(turn, callsAbove(promise), endedError(name));
  // What is left wakes no code, such as the timer that has lost a race, but would keep the service's data.
  for (const [id, timer] of work.timers.of(name)) if (serviceOfWork(state, timer) === service) state.timers.delete(id);
  for (const [call, reply] of work.calls.of(name)) if (serviceOfWork(state, reply) === service) turn.dropReply(call);
  // Its effects stay with its name, and must not be taken for last effects (erasing.ts) at the next start.
  const running = work.effects.of(name).map(([, effect]) => effect);
  const failed = work.dead.of(name).map(([, letter]) => unawaitedEffectOf(letter));
  for (const effect of [...running, ...failed])
    if (effect !== undefined && effect.isLast === undefined) touch(effect).isLast = false;
  state.ended?.delete(service);
}

/** Drops the timers that would call the service's methods, and rejects the answers that only their arguments held. */
function dropTimers(turn: ActiveTurn, work: KeyWork, name: string, service: object): void {
  const { state } = turn;
  const args: object[] = [];
  for (const [id, timer] of work.timers.of(name)) {
    if (timer.service !== service) continue;
    state.timers.delete(id);
    args.push(timer.args);
  }
  const answers = openAnswersAmong(reachableFrom(state, args), service);
  if (answers.length === 0) return;
  const kept = work.objectsOf(name, service);
  for (const answer of answers) if (!kept.has(answer)) answer.reject(endedError(name));
  work.addUncommitted();
}

function endedError(name: string): MaceKenError {
  return new MaceKenError("MK_CANCELLED", `the key ${formatName(name)} has ended, so it can no longer answer`, {
    remedy: "Resolve or reject the events of a key before it calls this.turn.end().",
  });
}

export function addEndedKey(state: NodeState, service: object, name: string, hasRejected: boolean): void {
  if (state.ended === undefined) touch(state).ended = new Map();
  state.ended!.set(service, { name, hasRejected });
}

/** The replies for which the key waits, and which only the key itself could give. They do not keep it going. */
function callsToItself(state: NodeState, work: KeyWork, name: string, service: object): ReadonlySet<ReplyState> {
  const replies = work.calls.of(name).map(([, reply]) => reply);
  const local = replies.filter((reply) => reply.node === "" && !(reply instanceof EventState));
  const candidates = local.filter((reply) => serviceOfWork(state, reply) === service);
  if (candidates.length === 0) return new Set();
  const received = new Set<number>();
  for (const object of work.objectsOf(name, service)) {
    const origin = waitingOriginOf(object);
    // A later key of the same name may have got the call.
    const owner = object instanceof SuspendedCall ? serviceOfCall(state, object.promise) : service;
    if (owner !== service) continue;
    // Handlers on the way may have passed the call on.
    for (let from = origin; from?.kind === "local"; from = state.calls.get(from.call)?.forward ?? undefined)
      received.add(from.call);
  }
  return new Set(candidates.filter(({ call }) => received.has(call)));
}

/** Whether an input will come that runs code of the key. */
function canStillRun(
  state: NodeState,
  work: KeyWork,
  name: string,
  service: object,
  ownCalls: ReadonlySet<ReplyState>,
): boolean {
  for (const [, timer] of work.timers.of(name)) {
    const promise = timer.service;
    // The time limit of an `exclusive` group has no outcome, and only cancels.
    if (!(promise instanceof TimedPromise) || promise.outcome === undefined) continue;
    if (serviceOfWork(state, timer) === service && isAwaited(promise)) return true;
  }
  for (const [, reply] of work.calls.of(name)) {
    if (serviceOfWork(state, reply) !== service || (reply instanceof EventState && reply.outcome === null)) continue;
    if (ownCalls.has(reply)) continue;
    if (reply.promise === undefined || isAwaited(reply.promise)) return true;
  }
  if (work.local.of(name).some(([, message]) => "target" in message && message.target === service)) return true;
  return work.dead.of(name).some(([, letter]) => isHeldLetter(letter) && serviceOfWork(state, letter) === service);
}

function hasCaller(answer: OpenAnswer): boolean {
  if (answer instanceof DeferredState || answer.forward !== null) return true;
  return answer.promise !== undefined && callsAbove(answer.promise).length > 0;
}

function warnOfOutlivingCalls({ state, ports }: ActiveTurn, work: KeyWork, name: string, service: object): void {
  const titles = new Set<string>();
  for (const [, each] of [...work.timers.of(name), ...work.calls.of(name)]) {
    const awaited = each instanceof TimerState ? promiseOfTimer(each) : each.promise;
    if (awaited === undefined || serviceOfWork(state, each) !== service || !isAwaited(awaited)) continue;
    for (const call of outermost(awaited))
      for (const frame of framesBelow(call)) titles.add(describeFrame(frame).title);
  }
  for (const title of titles)
    ports.warnOfMistake!(
      `${classOfService(service).name} has called this.turn.end(), but its call of ${title} is suspended, and goes on after the key is gone. To stop it, cancel it first with this.turn.cancel, or call this.turn.erase() instead`,
    );
}

function noteWaitingCaller({ outputs }: ActiveTurn, name: string): void {
  outputs.note(
    "info",
    `the key ${formatName(name)} has ended while a caller waits for it. Its other calls go on, and may still answer; when they are over, the caller gets MK_CANCELLED`,
  );
}

/** The ended keys in which a handler still waits, and that `ended` does not list because a release before 0.4.0 has ended them. */
export function* endedOfOldReleases(state: NodeState, suspects: WorkTables): Iterable<[service: object, name: string]> {
  for (const { promise, what } of suspects.suspended ?? []) {
    const service = (promise.source as { readonly $this?: unknown } | null)?.$this;
    if (isUnlisted(state, service) && findService(state, splitHandler(what).service) === undefined)
      yield [service, splitHandler(what).service];
  }
}

/** Whether the value is a service that the state no longer lists, because a release before 0.4.0 has ended its key. */
export function isUnlisted(state: NodeState, service: unknown): service is object {
  return (
    service instanceof Service && nameOfService(state, service) === undefined && state.ended?.has(service) !== true
  );
}
