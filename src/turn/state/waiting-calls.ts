/**
 * Finds the suspended calls of a state. Handlers are in a table, and jobs are found from the timers, replies and events that they await. No
 * table lists events, because the program may drop one, and its waiting function with it. So the objects are searched, as a start searches
 * them for outdated functions. That costs as much as the searched services are large, and nothing in a node that has never stored an event.
 */
import { DurablePromise, pending } from "../../async/durable-promise.ts";
import { framesBelow, outermost } from "../../async/suspended-calls.ts";
import { canHaveChildren, visitChildren } from "../../heap/classes/children.ts";
import type { Heap } from "../../heap/heap.ts";
import { idOf, shapeIn } from "../../heap/objects/mark.ts";
import { EventState, type NodeState } from "./node-state.ts";
import { allServices, findService, lastNameOf } from "./service-table.ts";
import type { SuspendedCall } from "./suspended-call.ts";

export interface WaitingCall {
  readonly promise: DurablePromise;
  /** Undefined if no code awaits it. */
  readonly call: SuspendedCall | undefined;
}

type CallTables = Pick<NodeState, "timers" | "calls" | "suspended"> & Partial<Pick<NodeState, "dead">>;

type Events = Iterable<DurablePromise | undefined>;

/**
 * Every suspended call: those of handlers, and the *jobs*, which no code awaits, such as a loop that `born` has started. Of the jobs that
 * await only events, it finds those that await one of `events`, if that is given.
 */
export function waitingCalls(state: NodeState): Iterable<WaitingCall>;
export function waitingCalls(tables: CallTables, events: Events): Iterable<WaitingCall>;
export function* waitingCalls(state: CallTables, events = awaitedEvents(state as NodeState)): Iterable<WaitingCall> {
  for (const found of callsByStep(state, events)) if (found !== undefined) yield found;
}

/** The call whose promise has this ID. */
export function findWaitingCall(state: NodeState, id: number): WaitingCall | undefined {
  return Iterator.from(waitingCalls(state)).find(({ promise }) => idOf(promise) === id);
}

/** All suspended calls, for a caller that searches in slices: undefined after each step that has found none. */
export function waitingCallsByStep(state: NodeState): Generator<WaitingCall | undefined, void> {
  return callsByStep(state, awaitedEvents(state));
}

function* callsByStep(state: CallTables, events: Events): Generator<WaitingCall | undefined, void> {
  for (const call of state.suspended ?? []) yield { promise: call.promise, call };
  yield* jobsAbove(awaitedPromises(state, events));
}

/** The jobs that await one of these promises, with undefined after each step. */
export function* jobsAbove(promises: Events): Generator<WaitingCall | undefined, void> {
  const seen = new Set<DurablePromise>();
  for (const awaited of promises) {
    yield undefined;
    if (awaited === undefined) continue;
    for (const promise of outermost(awaited)) {
      // Without a suspended function below it, a promise is not a call: a cancelled call may have left such a join
      // behind.
      if (promise.waiters !== null || seen.has(promise) || framesBelow(promise).next().done === true) continue;
      seen.add(promise);
      yield { promise, call: undefined };
    }
  }
}

/** The promises that replies, timers, events and the retries of held calls will settle. */
function* awaitedPromises({ calls, timers, dead }: CallTables, events: Events): Events {
  for (const { promise } of calls.values()) if (promise !== undefined) yield promise;
  for (const { service } of timers.values()) if (service instanceof DurablePromise) yield service;
  for (const { input } of dead?.values() ?? []) yield "promise" in input ? input.promise : undefined;
  yield* events;
}

/** An object that holds no other, and at most this many values, is read again rather than remembered. */
const maxValuesOfLeaf = 32;

/** The promise of an event that has not happened and is awaited; undefined for any other object. */
export function promiseOfEvent(object: object): DurablePromise | undefined {
  return object instanceof EventState && object.promise?.state === pending ? object.promise : undefined;
}

/**
 * The promises of the awaited events, with undefined after each object, so that turns may run in between. With `key`, the other
 * services are not searched.
 */
export function* awaitedEvents(state: NodeState, key?: string): Iterable<DurablePromise | undefined> {
  const heap = shapeIn(state.services)?.heap as Heap | undefined;
  if (heap?.shapes.hasClass("maceken#EventState") === false) return;
  const named = new Set(state.services.values());
  const isService = (object: object): boolean => named.has(object) || lastNameOf(object) !== undefined;
  const seen = new Set<object>();
  function* search(root: object, isStillThere: () => boolean): Iterable<DurablePromise | undefined> {
    const found: DurablePromise[] = [];
    for (const object of objectsBelow(root, isService, seen)) {
      const promise = promiseOfEvent(object);
      if (promise !== undefined) found.push(promise);
      yield undefined;
    }
    if (isStillThere()) yield* found;
  }
  const services = key === undefined ? allServices(state) : [[key, findService(state, key)] as const];
  for (const [name, service] of services)
    if (service !== undefined) yield* search(service, () => findService(state, name) === service);
  // An event may also be only in a variable of another call, or in the arguments of a timer.
  for (const table of [state.suspended, state.timers, state.calls, state.dead])
    for (const [id, work] of table?.entries() ?? []) yield* search(work, () => table!.has(id as never));
  if (key !== undefined) return;
  for (const service of state.ended?.keys() ?? []) yield* search(service, () => state.ended!.has(service));
}

/**
 * The root and the objects that it reaches, depth first. It leaves out the constants of the program, the objects that `isLeftOut` names,
 * and those in `seen`, to which it adds. A small object may come twice.
 */
export function* objectsBelow(
  root: object,
  isLeftOut: (object: object) => boolean,
  seen = new Set<object>(),
): Iterable<object> {
  const stack = [root];
  while (stack.length > 0) {
    const object = stack.pop()!;
    if (seen.has(object) || (object !== root && isLeftOut(object))) continue;
    if (shapeIn(object)?.constant !== undefined) continue;
    const before = stack.length;
    let values = 0;
    visitChildren(object, (child) => {
      values++;
      if (canHaveChildren(child)) stack.push(child);
    });
    if (stack.length > before || values > maxValuesOfLeaf) seen.add(object);
    yield object;
  }
}
