/** Finds what waits for a promise: the handler, with its name for people, and effects that have called this node or feed a loop. */
import { firstWaiterOf, type DurablePromise } from "../../async/durable-promise.ts";
import type { Waiter } from "../../async/ready-jobs.ts";
import { describeFrame, isFrame, type SuspendedFunction, titleOfFrame } from "../../async/suspended-calls.ts";
import type { EffectState, NodeState, Origin } from "../state/node-state.ts";
import { SuspendedCall } from "../state/suspended-call.ts";
import { YieldedValues } from "../state/yielded-values.ts";
import { formatName } from "../../base/service-key.ts";

type Frame = Waiter & { readonly $result: DurablePromise; readonly $this?: unknown };
/** A waiter that may be a frame, or the end of a handler's call. */
type Link = Waiter & Partial<Frame>;

/** The first waiter of the promise, the first one of what that settles, and so on outwards. */
function waitersAbove(promise: DurablePromise): Link[] {
  const waiters: Link[] = [];
  for (let at: DurablePromise | undefined = promise; at !== undefined;) {
    const waiter = firstWaiterOf(at) as Link | undefined;
    if (waiter === undefined) break;
    // Functions may wait for each other in a cycle, which sooner or later leads back to the waiter in the middle (Floyd).
    if (waiter === waiters[waiters.length >> 1]) return [...new Set(waiters)];
    waiters.push(waiter);
    at = waiter.passesTo ?? waiter.$result;
  }
  return waiters;
}

/**
 * Returns a name such as `bank.transfer`. If several handlers wait, it is the one that has waited longest; a call that
 * nobody awaits has its own name. `services`: those of the node, by name. Also works for a log that is read without the
 * app's code, where frames have fields but no methods.
 */
export function whoWaitsFor(promise: DurablePromise, services: ReadonlyMap<string, object>): string {
  let outermost: Frame | undefined;
  for (const waiter of waitersAbove(promise)) {
    if (waiter instanceof SuspendedCall) return waiter.what;
    if (waiter.$result !== undefined) outermost = waiter as Frame;
  }
  return outermost === undefined ? "a call that nobody awaits" : nameOf(outermost, services);
}

/** The name of a call that nobody awaits, as far as it is known. `source`: that of its promise. `key`: the stored name of its key. */
export function nameOfUnawaited(
  source: object | null,
  key: string | undefined,
  services: ReadonlyMap<string, object>,
): string | undefined {
  if (source === null || !isFrame(source)) return key && formatName(key);
  if (key === undefined) return nameOf(source, services);
  const title = titleOfFrame(source);
  return `${formatName(key)}.${title.slice(title.indexOf(".") + 1)}`;
}

/** The function's title, with the service's name in place of the class. */
function nameOf(frame: Frame, services: ReadonlyMap<string, object>): string {
  const title = titleOfFrame(frame);
  for (const [name, service] of Map.prototype.entries.call(services) as Iterable<[string, object]>)
    if (service === frame.$this) return `${name}.${title.slice(title.indexOf(".") + 1)}`;
  return title;
}

/** The function that waits for the promise itself: where, and with which variables. */
export function waitingFunction(promise: DurablePromise): SuspendedFunction | undefined {
  for (let at: DurablePromise | undefined = promise, steps = 0; at !== undefined && steps < 100; steps++) {
    const waiter = firstWaiterOf(at) as (Waiter & { readonly $result?: DurablePromise }) | undefined;
    if (waiter?.$result !== undefined) return describeFrame(waiter);
    at = waiter?.passesTo;
  }
  return undefined;
}

/** The longest chain of calls of the node to itself that is followed between two effects. */
const maxSteps = 100;

/**
 * The keys of the effects that wait for this one, the latest first. `callers` have called the node, whose answer needs this
 * effect; the request from outside has listed them. `loops` yield values to a loop whose body needs it. Looking for those
 * takes time, so it is done only with `findsLoops`.
 */
export function effectsAbove(
  { calls }: NodeState,
  effect: EffectState,
  findsLoops: boolean,
): Readonly<Record<"callers" | "loops", readonly string[]>> {
  const loops: string[] = [];
  let { call } = effect;
  for (let steps = 0; steps < maxSteps; steps++) {
    const reply = calls.get(call);
    let origin: Origin | null | undefined = reply?.forward;
    for (const waiter of reply?.promise === undefined ? [] : waitersAbove(reply.promise)) {
      if (waiter instanceof SuspendedCall) origin = waiter.origin;
      else if (findsLoops) loops.push(...loopsIn(waiter).filter((key) => key !== effect.key));
    }
    if (origin?.kind === "external") return { callers: origin.effects?.split(",") ?? [], loops };
    if (origin?.kind !== "local") break;
    call = origin.call;
  }
  return { callers: [], loops };
}

/** A frame keeps the iterator of each loop that it is in. */
function loopsIn(frame: object): string[] {
  return Object.values(frame).flatMap((value) => (value instanceof YieldedValues ? (value.effect?.key ?? []) : []));
}
