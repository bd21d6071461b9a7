/**
 * Finds the caller on whose behalf suspended functions resume, and thereby their asynchronous context
 * (base/async-context.ts).
 */
import { areContextsKept, type AsyncContext, contextOf } from "../base/async-context.ts";
import { type DurablePromise, waitersOf } from "./durable-promise.ts";

/**
 * Returns the context of the call that ultimately waits for this promise. Returns `otherwise` if there is no such call,
 * and the empty context if several calls with different contexts wait.
 */
export function contextAbove(promise: DurablePromise, otherwise: AsyncContext | undefined): AsyncContext | undefined {
  if (!areContextsKept()) return otherwise;
  const contexts = new Set<AsyncContext | undefined>();
  const above = new Set([promise]);
  for (const each of above)
    for (const waiter of waitersOf(each))
      if (waiter.passesTo === undefined) contexts.add(contextOf(waiter));
      else above.add(waiter.passesTo);
  if (contexts.size === 0) return otherwise;
  return contexts.size === 1 ? contexts.values().next().value : undefined;
}
