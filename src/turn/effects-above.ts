/** Finds the outside effects that wait for an effect: they have called this node, and the answer needs it. */
import type { DurablePromise } from "../async/durable-promise.ts";
import type { NodeState } from "./state/node-state.ts";
import type { Origin } from "./running/turn-input.ts";
import type { SuspendedCall } from "./state/suspended-call.ts";
import { waitersAbove } from "./running/who-waits.ts";

/** So many calls of the node to itself may be between them. */
const mostSteps = 100;

/** Their keys, the latest first: those that came with the request from outside. */
export function effectsAbove({ calls, effects }: NodeState, key: string): readonly string[] {
  let call = effects.get(key)?.call;
  for (let steps = 0; call !== undefined && steps < mostSteps; steps++) {
    const reply = calls.get(call);
    const origin: Origin | null | undefined =
      reply?.forward ?? (reply?.promise === undefined ? null : originThatWaits(reply.promise));
    if (origin?.kind === "external") return origin.effects?.split(",") ?? [];
    call = origin?.kind === "local" ? origin.call : undefined;
  }
  return [];
}

/** Where the answer goes of the handler's call that waits for the promise; undefined if nobody awaits it. */
function originThatWaits(promise: DurablePromise): Origin | null | undefined {
  for (const waiter of waitersAbove(promise))
    if (waiter.sender !== undefined) return (waiter as unknown as SuspendedCall).origin;
  return undefined;
}
