/**
 * Finds the events and deferred replies of a key for which somebody waits. No table of the node lists them, because the program may drop
 * them, so the key's objects are searched. That costs as much as the key is large, once, when the key goes.
 */
import { DeferredState, EventState, type NodeState } from "../state/node-state.ts";
import type { KeyWork } from "./key-work.ts";
import { isAwaited, reachableFrom } from "./promise-owners.ts";

export interface OpenAnswers {
  readonly events: readonly EventState[];
  readonly deferredReplies: readonly DeferredState[];
}

export function findOpenAnswers(state: NodeState, work: KeyWork, name: string, service: object): OpenAnswers {
  // An event in a local variable is reached through the call that waits for it.
  const calls = work.suspended.of(name).map(([call]) => call.promise);
  const replies = work.calls.of(name).map(([, reply]) => reply);
  // An object that keys share may hold the events of other keys. Data of earlier releases do not say whose they are.
  const isOwn = (owner: object | null | undefined): boolean => owner === undefined || owner === service;
  const events: EventState[] = [];
  const deferredReplies: DeferredState[] = [];
  for (const object of reachableFrom(state, [service, ...calls, ...replies], service)) {
    if (object instanceof DeferredState && !object.settled && isOwn(object.owner)) deferredReplies.push(object);
    if (!(object instanceof EventState) || !object.claimed || !object.isOpen) continue;
    const { promise } = object;
    if (promise === undefined ? isOwn(object.service ?? undefined) : isOwn(promise.owner) && isAwaited(promise))
      events.push(object);
  }
  return { events, deferredReplies };
}

/** Removes a reply from the table, if it is there. The executor forgets the calls in `dropped` after the commit. */
export function dropReply({ calls }: NodeState, call: number, dropped: number[]): void {
  calls.delete(call);
  dropped.push(call);
}
