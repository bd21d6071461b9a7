/**
 * Says which key waits for a promise that a reply or a timer settles. The promise stores that when it is made (active-turn.ts).
 *
 * Promises of releases before 0.4.0 store no key, and neither do those that initialisers of new fields have made. Their key is the one that
 * reaches the waiting functions. That is found in memory and not written, because a start must not rewrite a million waiting calls.
 */
import { DurablePromise, pending, waitersOf } from "../../async/durable-promise.ts";
import type { Waiter } from "../../async/ready-jobs.ts";
import { childrenOf } from "../../async/suspended-calls.ts";
import { visitChildren, canHaveChildren } from "../../heap/classes/children.ts";
import { shapeIn } from "../../heap/objects/mark.ts";
import { Service } from "../../service/service.ts";
import type { NodeState } from "../state/node-state.ts";
import { allServices, findService, isNamed, lastNameOf } from "../state/service-table.ts";
import { SuspendedCall } from "../state/suspended-call.ts";

/** The services of promises that store no owner, and whose functions do not show it. */
const adopted = new WeakMap<DurablePromise, object | null>();

/** The keyed service that waits for the promise; undefined if it is a named one, or none. */
export function ownerOf(state: NodeState, promise: DurablePromise): object | undefined {
  if (promise.owner !== undefined) return promise.owner ?? undefined;
  const service = adopted.get(promise) ?? serviceAbove(state, promise);
  return service === undefined || isNamed(state, service) ? undefined : service;
}

/** The keyed service of a call, which is that of the promises that it waits for. */
export function ownerOfCall(state: NodeState, call: DurablePromise): object | undefined {
  const promises = new Set([call]);
  // The loop also visits the promises that it adds.
  for (const promise of promises) {
    const { source } = promise;
    const inner = source === null ? [] : [(source as { $awaits?: DurablePromise }).$awaits, ...childrenOf(source)];
    const awaited = inner.filter((each) => each instanceof DurablePromise);
    if (awaited.length === 0 && promise.state === pending) return ownerOf(state, promise);
    for (const each of awaited) promises.add(each);
  }
  return undefined;
}

/** The keyed service of a suspended function. */
export function ownerOfFrame(state: NodeState, frame: object): object | undefined {
  return ownerOfCall(state, (frame as { readonly $result: DurablePromise }).$result);
}

/** All waiters that learn of the promise's outcome, directly or through other promises that are still pending. */
function* waitersAbove(promise: DurablePromise): Iterable<Waiter> {
  const promises = new Set([promise]);
  for (const each of promises)
    for (const waiter of waitersOf(each)) {
      yield waiter;
      if (waiter.passesTo?.state === pending) promises.add(waiter.passesTo);
    }
}

/** Whether code runs, or a caller is answered, when the promise settles. That is not so for the loser of a race, for example. */
export function isAwaited(promise: DurablePromise): boolean {
  for (const waiter of waitersAbove(promise))
    if (waiter.passesTo === undefined || Object.hasOwn(waiter, "$at")) return true;
  return false;
}

/** The service that is `this` of a waiting function, or whose handler waits. */
function serviceAbove(state: NodeState, promise: DurablePromise): object | undefined {
  for (const waiter of waitersAbove(promise)) {
    const { $this } = waiter as { readonly $this?: unknown };
    if (isService(state, $this)) return $this;
    if (waiter instanceof SuspendedCall) return findService(state, waiter.what.slice(0, waiter.what.lastIndexOf(".")));
  }
  return undefined;
}

/** Whether the value is a service of the node, or was one. A program may also use the class for its own objects. */
function isService(state: NodeState, value: unknown): value is object {
  return value instanceof Service && (lastNameOf(value) !== undefined || isNamed(state, value));
}

/** In the first turn of a process: finds the services of the promises for which `ownerOf` needs more than their waiters. */
export function adoptPromises(state: NodeState): void {
  /** For each object that their functions can reach, the promises. */
  const reached = new Map<object, DurablePromise[]>();
  for (const promise of storedPromises(state)) {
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

function* storedPromises({ timers, calls, dead }: NodeState): Iterable<DurablePromise> {
  for (const { service } of timers.values()) if (service instanceof DurablePromise) yield service;
  for (const { promise } of calls.values()) if (promise !== undefined) yield promise;
  for (const { input } of dead.values()) {
    const { promise } = input as { readonly promise?: DurablePromise };
    if (promise !== undefined) yield promise;
  }
}

/** The roots, and the objects that they reach. Services other than `own`, and constants of the program, are listed but not entered. */
export function reachableFrom(state: NodeState, roots: readonly object[], own?: object): ReadonlySet<object> {
  const objects = new Set(roots);
  const add = (child: unknown): void => {
    if (canHaveChildren(child)) objects.add(child);
  };
  // The loop also visits the objects that it adds.
  for (const object of objects)
    if (object === own || !(isService(state, object) || shapeIn(object)?.constant !== undefined))
      visitChildren(object, add);
  return objects;
}
