/**
 * Finds out whether a call that was made with `finalCall` (state/final-calls.ts) and fails after an `await` has had any
 * effect. A suspended call is *clean* while its turns have changed only its own variables and promises, have sent
 * nothing, and have started nothing that runs without it. When a clean call fails, its caller learns that it certainly
 * did not run. In any doubt a call is not clean.
 */
import { CallFrame } from "../../async/call-frame.ts";
import { type DurablePromise, pending, waitersOf } from "../../async/durable-promise.ts";
import { framesBelow, childrenOf } from "../../async/suspended-calls.ts";
import type { MaceKenError } from "../../base/error.ts";
import { splitHandler } from "../../base/service-key.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { KeyedChanges } from "../../heap/changes/keyed-changes.ts";
import type { Heap } from "../../heap/heap.ts";
import { isPersistent, isStored } from "../../heap/objects/mark.ts";
import { asDroppedError } from "../../service/refusal-texts.ts";
import { type Origin, ReplyState, TimerState } from "../state/node-state.ts";
import { withCertainty } from "../../codec/outcome-bytes.ts";
import { callsAbove, type SuspendedCall } from "../state/suspended-call.ts";
import { TimedPromise } from "../state/timed-promises.ts";
import type { ActiveTurn } from "./active-turn.ts";
import type { NewKey } from "../current/entered-keys.ts";
import { sendOutcome } from "../current/answers.ts";
import { childrenOfObject } from "../../heap/classes/children.ts";

/** How many objects in a call's variables are tracked. A change of any further one counts as a change of the service. */
const maxLocals = 1_000;
/** A call that waits for more promises at once is not clean, because each of its turns would have to list them all. */
const maxPromises = 1_000;

/** A call that was clean when the turn began. */
interface Watched {
  /** What belonged to the call at that time. */
  readonly promises: ReadonlySet<DurablePromise>;
  readonly frames: readonly CallFrame[];
  readonly objects: ReadonlySet<object>;
  /** The call has ended with this error in this turn. */
  failure?: { readonly origin: Origin; readonly error: MaceKenError };
}

/** The clean calls that take part in one turn. */
export class CleanCalls {
  readonly #turn: ActiveTurn;
  readonly #heap: Heap;
  readonly #watched = new Map<SuspendedCall, Watched>();

  constructor(turn: ActiveTurn, heap: Heap) {
    this.#turn = turn;
    this.#heap = heap;
  }

  /** The turn has suspended this final call for the first time. */
  begins(call: SuspendedCall): void {
    this.#watched.set(call, { promises: new Set(), frames: [], objects: new Set() });
  }

  /** Call it before the turn resumes or cancels the call. */
  continues(call: SuspendedCall): void {
    const { clean } = call;
    if (clean === undefined || this.#watched.has(call)) return;
    const promises = promisesOf(call);
    // A call that waits for something else has run in a turn that was not watched, for example under an older version.
    if (promises.length !== clean.promises.length || promises.some((each, at) => each !== clean.promises[at])) {
      touch(call).clean = undefined;
      return;
    }
    const objects = new Set([call, ...clean.locals, ...promises.flatMap(objectsOfPromise)]);
    this.#watched.set(call, { promises: new Set(promises), frames: [...framesBelow(call.promise)], objects });
  }

  /** The turn drops the letter of the watched calls. Their callers must learn that, whatever error the calls end with. */
  noteDrop(): void {
    for (const call of this.#watched.keys()) touch(call).isDropped = true;
  }

  /** Returns whether the caller's answer is left to `settle`, because the rest of the turn may still change something. */
  takesFailure(call: SuspendedCall, origin: Origin, error: MaceKenError): boolean {
    const watched = this.#watched.get(call);
    if (watched !== undefined) watched.failure = { origin, error };
    return watched !== undefined;
  }

  /** At the end of the turn: answers the calls that have failed, and notes in the others whether they are still clean. */
  settle(newborn: NewKey | undefined): void {
    const turn = this.#turn;
    const isTurnClean = (newborn === undefined || newborn.isChanged() === false) && this.#isTurnClean();
    for (const [call, watched] of this.#watched) {
      const isClean = isTurnClean && runsNothingElse(call, watched);
      if (watched.failure !== undefined) {
        const { origin, error } = watched.failure;
        const told = call.isDropped === true ? asDroppedError(error) : error;
        sendOutcome(turn, origin, { ok: false, error: withCertainty(told, isClean) }, call.what);
      } else if (call.promise.state !== pending) continue;
      else if (isClean) noteClean(call, watched, newborn?.objects ?? []);
      else if (call.clean !== undefined) touch(call).clean = undefined;
    }
  }

  /** Whether the turn has done nothing but advance the watched calls. */
  #isTurnClean(): boolean {
    const turn = this.#turn;
    const { state, outputs } = turn;
    const { hasRemovals, hasWritingCalls } = turn.entered;
    if (turn.sends.hasOutgoing || hasRemovals || hasWritingCalls || outputs.localIds.length > 0) return false;
    const tables = [state.calls, state.local, state.deferred, state.suspended, state.holds, state.keyed, state.dead];
    const own = new Set<unknown>([state, ...tables]);
    for (const [call, { objects }] of this.#watched) {
      for (const object of objects) own.add(object);
      for (const object of promisesOf(call).flatMap(objectsOfPromise)) own.add(object);
      const lock = state.holds?.get(splitHandler(call.what).service);
      if (lock?.call === call) own.add(lock.timer?.service);
    }
    // The work of a callee that wakes only returns to the tables.
    const woken = new Set(turn.entered.all.flatMap((key) => (key.state === "waking" ? key.copy!.subgraph.roots : [])));
    if (woken.size > 0) own.add(state.effects).add(state.keys);
    const isOfOthers = (timer: TimerState): boolean => !own.has(timer.service) && !woken.has(timer);
    if (outputs.timers.some((timer) => state.timers.has(timer.id) && isOfOthers(timer))) return false;
    const { count, objects, befores } = this.#heap.dirty;
    return objects
      .slice(0, count)
      .every((object, at) => (object === state.timers ? !cancelsTimer(befores[at]!) : own.has(object)));
  }
}

/** Call it before the turn settles the promise, or cancels the functions below it. */
export function watchCallsAbove(turn: ActiveTurn, promise: DurablePromise): void {
  for (const call of callsAbove(promise)) if (call.clean !== undefined) turn.cleanCalls.continues(call);
}

/** The promise of the call, and all that it waits for. */
function promisesOf({ promise }: SuspendedCall): DurablePromise[] {
  const promises = new Set([promise]);
  // The loop also visits the promises that it adds.
  for (const { source } of promises) {
    if (source === null) continue;
    for (const child of [(source as Partial<CallFrame>).$awaits, ...childrenOf(source)]) if (child) promises.add(child);
  }
  return [...promises];
}

/** The objects that change when a promise is awaited or settled. */
function objectsOfPromise(promise: DurablePromise): object[] {
  const { source, waiters } = promise;
  return [promise, ...(source === null ? [] : [source]), ...(Array.isArray(waiters) ? [waiters] : [])];
}

/** Whether these changes of the table of timers remove one that the program has set. */
function cancelsTimer(changes: object): boolean {
  if (!(changes instanceof KeyedChanges)) return true;
  return changes.undoValues.some((timer) => timer instanceof TimerState && !(timer.service instanceof TimedPromise));
}

/**
 * Whether the call waits for all functions that it has started, and for no others. The turns of a function that runs on its
 * own, such as the loser of a race, are not watched.
 */
function runsNothingElse(call: SuspendedCall, before: Watched): boolean {
  const promises = new Set(promisesOf(call));
  const isLeftRunning = ({ $result, $awaits }: CallFrame): boolean =>
    $result.state === pending && $awaits !== null && !promises.has($result);
  if (promises.size > maxPromises || before.frames.some(isLeftRunning)) return false;
  for (const promise of new Set([...before.promises, ...promises])) {
    const isShared = isPersistent(promise) && !before.promises.has(promise);
    if (isShared && promise.source !== null && !(promise.source instanceof ReplyState)) return false;
    const newWaiters = waitersOf(promise).filter((waiter) => waiter !== call && !isPersistent(waiter));
    if (newWaiters.some(({ passesTo }) => passesTo === undefined || !promises.has(passesTo))) return false;
  }
  return true;
}

/** `ofService`: new objects that belong to the service, and not to the call. */
function noteClean(call: SuspendedCall, { objects }: Watched, ofService: readonly unknown[]): void {
  const promises = promisesOf(call);
  const excluded = new Set<unknown>([call, ...ofService]);
  const reached = new Set<object>(promises.flatMap(objectsOfPromise));
  const locals: object[] = [];
  // The loop also visits the objects that it adds.
  for (const object of reached)
    for (const [, value] of childrenOfObject(object)) {
      if (locals.length >= maxLocals) break;
      if (typeof value !== "object" || value === null || reached.has(value) || excluded.has(value)) continue;
      if (value instanceof CallFrame || (isStored(value) && !objects.has(value))) continue;
      reached.add(value);
      locals.push(value);
    }
  for (const promise of promises) if (promise.isWatched !== true) touch(promise).isWatched = true;
  touch(call).clean = { promises, locals };
}
