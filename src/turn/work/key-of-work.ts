/**
 * Says whose work this is: the key, or the service, of a timer, a reply, a suspended call, an effect, a message, a dead letter or an input.
 * The two differ when a key has ended while calls go on in it, and a new key has the same name. Reads no sorted file, and writes nothing.
 *
 * A promise stores its key when it is made (active-turn.ts). Promises of releases before 0.4.0 store none, and neither do those that
 * initialisers of new fields have made. Their key is the one that reaches the waiting functions. That is found in memory and not written,
 * because a start must not rewrite a million waiting calls.
 */
import { DurablePromise, pending } from "../../async/durable-promise.ts";
import { childrenOf } from "../../async/suspended-calls.ts";
import { splitHandler, upkeepService } from "../../base/service-key.ts";
import { reachedObjects } from "../../heap/classes/children.ts";
import { shapeIn } from "../../heap/objects/mark.ts";
import { promiseOfLetter, unawaitedEffectOf } from "./letter-view.ts";
import { requestOf, type TurnInput } from "../contract/turn-input.ts";
import { keyToWake } from "../running/upkeep-messages.ts";
import { whoWaitsFor } from "../contract/who-waits.ts";
import type { Kinds } from "../../service/kinds.ts";
import { Service } from "../../service/service.ts";
import { nameOfLetter } from "../state/letter-inputs.ts";
import {
  type NodeState,
  DeadLetter,
  EffectState,
  ReplyState,
  type RequestMessage,
  TimerState,
  type WorkTables,
} from "../state/node-state.ts";
import { allServices, findService, isNamed, lastNameOf, nameOfService } from "../state/service-table.ts";
import { SuspendedCall } from "../state/suspended-call.ts";
import { isAwaited, waitersAbove } from "../../async/wanted-outcomes.ts";

export { nameOfLetter };

/** An entry of one of the node's tables. */
export type Work = TimerState | ReplyState | SuspendedCall | EffectState | RequestMessage | DeadLetter;

/**
 * The stored name of the key that the work belongs to, whether that key is awake, asleep, ended or not yet born. Undefined for the work of a
 * named service or of the node itself, and for the last effects of an erased key (keys/life/erasing.ts).
 */
export function keyOfWork(state: NodeState, kinds: Kinds, work: Work): string | undefined {
  if (work instanceof TimerState || work instanceof ReplyState) return keyOfService(serviceOfWork(state, work));
  if (work instanceof SuspendedCall) return keyNamed(state, kinds, splitHandler(work.what).service);
  if (work instanceof EffectState) return work.isLast === true ? undefined : keyNamed(state, kinds, work.service);
  if (!(work instanceof DeadLetter)) return keyNamed(state, kinds, keyToWake(work) ?? work.service);
  if (unawaitedEffectOf(work)?.isLast === true) return undefined;
  return keyOfService(serviceOfWork(state, work)) ?? keyNamed(state, kinds, nameOfLetter(work));
}

/**
 * Like `keyOfWork`, for an input that is not consumed yet. `reply`: the one that the input settles. It costs a few lookups, and for a key that
 * is not awake the parsing of its name. So it is also undefined for an outcome that a handler only passes on, and for a peer's or the node's
 * own outcome that a sleeping key waits for: only the sorted files know that key.
 */
export function keyOfInput(
  state: NodeState,
  kinds: Kinds,
  input: TurnInput,
  reply: ReplyState | undefined,
): string | undefined {
  if (state.keyed === undefined) return undefined;
  const work = workOfInput(state, input, reply);
  return work && keyOfWork(state, kinds, work);
}

/** Like `keyOfInput`, but also the name of a named service. Functions that wait belong to the service whose handler has called them. */
export function receiverOfInput(
  state: NodeState,
  kinds: Kinds,
  input: TurnInput,
  reply: ReplyState | undefined,
): string | undefined {
  const work = workOfInput(state, input, reply);
  if (work === undefined) return undefined;
  const key = state.keyed && keyOfWork(state, kinds, work);
  if (key !== undefined) return key;
  if (!(work instanceof TimerState || work instanceof ReplyState))
    return (work as EffectState | RequestMessage).service;
  const target = work instanceof TimerState ? work.service : (work.service ?? work.promise);
  if (!(target instanceof DurablePromise)) return target && nameOfService(state, target);
  const { service } = splitHandler(whoWaitsFor(target, state.services));
  return state.services.has(service) ? service : undefined;
}

function workOfInput(state: NodeState, input: TurnInput, reply: ReplyState | undefined): Work | undefined {
  switch (input.kind) {
    case "request":
    case "deferred":
      return input.request;
    case "local":
      return reply ?? requestOf(input, state);
    case "outcome":
      return reply;
    case "timer":
      return state.timers.get(input.id);
    case "effect":
      return reply !== undefined && serviceOfWork(state, reply) !== undefined ? reply : state.effects.get(input.key);
    case "system":
    case "unusable":
      return undefined;
  }
}

function keyOfService(service: object | undefined): string | undefined {
  return service && lastNameOf(service);
}

/** The stored name of the key that a name stands for; undefined if it is no name of a key of this node. */
export function keyNamed({ services, keyed }: NodeState, kinds: Kinds, name: string | undefined): string | undefined {
  if (name === undefined || services.has(name)) return undefined;
  if (keyed?.has(name) === true) return name;
  // A message in part 0 may be on its way to another node.
  return name === upkeepService || name.includes("/") ? undefined : kinds.storedName(name);
}

/** The service whose method a timer or a reply calls, or else the keyed service whose call waits for the timer, the reply or the letter. */
export function serviceOfWork(state: NodeState, work: TimerState | ReplyState | DeadLetter): object | undefined {
  const target =
    work instanceof DeadLetter
      ? promiseOfLetter(work)
      : work instanceof TimerState
        ? work.service
        : (work.service ?? work.promise);
  return target instanceof DurablePromise ? serviceOfPromise(state, target) : target;
}

/** The service whose timer, continuation, waiting call or message to itself an input is for. `reply`: the one that the input settles. */
export function serviceOfInput(state: NodeState, input: TurnInput, reply: ReplyState | undefined): object | undefined {
  if (reply !== undefined) return serviceOfWork(state, reply);
  const timer = input.kind === "timer" ? state.timers.get(input.id) : undefined;
  if (timer !== undefined) return serviceOfWork(state, timer);
  const message = input.kind === "local" ? state.local.get(input.id) : undefined;
  return message !== undefined && "request" in message ? message.target : undefined;
}

/** The services of promises that store no owner, and whose functions do not show it. */
const adopted = new WeakMap<DurablePromise, object | null>();

/** The keyed service that waits for the promise; undefined if it is a named one, or none. */
export function serviceOfPromise(state: NodeState, promise: DurablePromise): object | undefined {
  if (promise.owner !== undefined) return promise.owner ?? undefined;
  const service = adopted.get(promise) ?? serviceAbove(state, promise);
  return service === undefined || isNamed(state, service) ? undefined : service;
}

/** The keyed service of a call, which is that of the promises that it waits for. */
export function serviceOfCall(state: NodeState, call: DurablePromise): object | undefined {
  const promises = new Set([call]);
  // The loop also visits the promises that it adds.
  for (const promise of promises) {
    const { source } = promise;
    const inner = source === null ? [] : [(source as { $awaits?: DurablePromise }).$awaits, ...childrenOf(source)];
    const awaited = inner.filter((each) => each instanceof DurablePromise);
    if (awaited.length === 0 && promise.state === pending) return serviceOfPromise(state, promise);
    for (const each of awaited) promises.add(each);
  }
  return undefined;
}

/** The keyed service of a suspended function. */
export function serviceOfFrame(state: NodeState, frame: object): object | undefined {
  return serviceOfCall(state, (frame as { readonly $result: DurablePromise }).$result);
}

/** The service that is `this` of a waiting function, or whose handler waits. */
function serviceAbove(state: NodeState, promise: DurablePromise): object | undefined {
  for (const waiter of waitersAbove(promise)) {
    const { $this } = waiter as { readonly $this?: unknown };
    if (isService(state, $this)) return $this;
    if (waiter instanceof SuspendedCall) return findService(state, splitHandler(waiter.what).service);
  }
  return undefined;
}

/** Whether the value is a service of the node, or was one. A program may also use the class for its own objects. */
function isService(state: NodeState, value: unknown): value is object {
  return value instanceof Service && (lastNameOf(value) !== undefined || isNamed(state, value));
}

/** In the first turn of a process: finds the services of the promises for which `serviceOfPromise` needs more than their waiters. */
export function adoptPromises(state: NodeState, suspects: WorkTables): void {
  /** For each object that their functions can reach, the promises. */
  const reached = new Map<object, DurablePromise[]>();
  for (const promise of storedPromises(suspects)) {
    if (promise.owner !== undefined || adopted.has(promise)) continue;
    if (!isAwaited(promise) || serviceAbove(state, promise) !== undefined) continue;
    const objects = [...reachableFrom(state, [promise])];
    const service = objects.find((object) => isService(state, object));
    adopted.set(promise, service ?? null);
    if (service !== undefined) continue;
    for (const object of objects) reached.set(object, [...(reached.get(object) ?? []), promise]);
  }
  // Only now are services searched, and only for functions that refer to none.
  let left = new Set([...reached.values()].flat()).size;
  for (const [, service] of allServices(state)) {
    if (left === 0) return;
    for (const object of reachableFrom(state, [service], service))
      for (const promise of reached.get(object) ?? []) {
        if (adopted.get(promise) !== null) continue;
        adopted.set(promise, service);
        left--;
      }
  }
}

function* storedPromises({ timers, calls, dead }: WorkTables): Iterable<DurablePromise> {
  for (const { service } of timers.values()) if (service instanceof DurablePromise) yield service;
  for (const { promise } of calls.values()) if (promise !== undefined) yield promise;
  for (const letter of dead.values()) {
    const promise = promiseOfLetter(letter);
    if (promise !== undefined) yield promise;
  }
}

/** The roots, and the objects that they reach. Services other than `own`, and constants of the program, are listed but not entered. */
export function reachableFrom(state: NodeState, roots: readonly object[], own?: object): ReadonlySet<object> {
  const isLeaf = (object: object): boolean => isService(state, object) || shapeIn(object)?.constant !== undefined;
  return reachedObjects(roots, (object) => object === own || !isLeaf(object));
}
