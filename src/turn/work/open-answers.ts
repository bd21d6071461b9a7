/**
 * Finds the events and deferred replies of a key for which somebody waits. No table of the node lists them, because the program may drop
 * them, so the key's objects are searched. That costs as much as the key is large, once, when the key goes.
 */
import { DeferredState, EventState, type Origin } from "../state/node-state.ts";
import { SuspendedCall } from "../state/suspended-call.ts";
import { isAwaited } from "../../async/wanted-outcomes.ts";

export type OpenAnswer = EventState | DeferredState;

export function openAnswersAmong(objects: Iterable<object>, service: object): OpenAnswer[] {
  // An object that keys share may hold the events of other keys. Data of earlier releases do not say whose they are.
  const isOwn = (owner: object | null | undefined): boolean => owner === undefined || owner === service;
  const answers: OpenAnswer[] = [];
  for (const object of objects) {
    if (object instanceof DeferredState && !object.settled && isOwn(object.owner)) answers.push(object);
    if (!(object instanceof EventState) || !object.claimed || !object.isOpen) continue;
    const { promise } = object;
    if (promise === undefined ? isOwn(object.service ?? undefined) : isOwn(promise.owner) && isAwaited(promise))
      answers.push(object);
  }
  return answers;
}

/** An event that a handler has returned. The table of calls has it, but does not say whose it is. */
export function isForwardedEvent(object: object): object is EventState {
  return object instanceof EventState && object.forward !== null && object.outcome === null;
}

/** The origin of the request for whose answer this object of a key stands; undefined for any other object. */
export function waitingOriginOf(object: object): Origin | undefined {
  if (object instanceof SuspendedCall) return object.origin ?? undefined;
  if (object instanceof DeferredState) return object.settled ? undefined : object.origin;
  return isForwardedEvent(object) ? object.forward! : undefined;
}

export type ServiceOrigin = Exclude<Origin, { kind: "external" }>;

/** Like `waitingOriginOf`, but only for requests of services. */
export function callingServiceOf(object: object): ServiceOrigin | undefined {
  const origin = waitingOriginOf(object);
  return origin?.kind === "external" ? undefined : origin;
}
