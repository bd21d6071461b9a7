/** Finds the replies, events and timers for which a suspended call waits at present, and when each wait began. */
import type { DurablePromise } from "../../async/durable-promise.ts";
import { childrenOf, isFrame } from "../../async/suspended-calls.ts";
import { EventState, type NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import type { WaitingCall } from "../../turn/state/waiting-calls.ts";

export interface PresentWait {
  /** A call waits for an `operator` if it is held, because the code after its `await` has failed. */
  readonly kind: "effect" | "call" | "event" | "sleep" | "operator";
  /** The name of the effect or of the called method. For the other kinds it is the kind. */
  readonly name: string;
  /** The number of the reply, event or timer. */
  readonly id: number;
  /** For people: `reply of north/depot.move`, `an event`, `until 2026-01-01T00:00:00.000Z`. */
  readonly text: string;
  /** The node time at which the wait began. Undefined if a release before 0.8.0 has stored it. */
  readonly at: number | undefined;
}

type WaitTables = Pick<NodeState, "calls" | "timers" | "restoredAt">;

/** The waits of a call, in the order of its code. For a call of a sleeping key, pass the state of the key's copy. */
export function* presentWaits({ promise, call }: WaitingCall, state: WaitTables): Generator<PresentWait, void> {
  // A call that joins the wait of another call has not waited for as long as that one.
  const stack: [promise: DurablePromise | null, notBefore: number][] = [[promise, call?.since ?? 0]];
  const seen = new Set<DurablePromise>();
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const [awaited, notBefore] = next;
    if (awaited?.source == null || seen.has(awaited)) continue;
    seen.add(awaited);
    const { source } = awaited;
    if (source instanceof ReplyState || source instanceof TimerState) {
      const wait =
        source instanceof ReplyState ? waitForReply(awaited, source, state) : waitForTimer(awaited, source, state);
      yield wait.at !== undefined && wait.at < notBefore ? { ...wait, at: notBefore } : wait;
      continue;
    }
    const children = isFrame(source) ? [source.$awaits] : childrenOf(source).reverse();
    for (const child of children) stack.push([child, Math.max(notBefore, awaited.at ?? 0)]);
  }
}

/** When the oldest of these waits began. Undefined if none has a time. */
export function oldestWaitAt(waits: Iterable<PresentWait>): number | undefined {
  let oldest: number | undefined;
  for (const { at } of waits) if (at !== undefined) oldest = Math.min(at, oldest ?? at);
  return oldest;
}

function waitForReply(promise: DurablePromise, reply: ReplyState, { calls, restoredAt = -1 }: WaitTables): PresentWait {
  const { call: id, what } = reply;
  // Sending a refused message again does not make its wait younger.
  const at = reply.firstTry?.at ?? reply.at;
  const isEvent = reply instanceof EventState;
  // An event is in the table only between its outcome and the turn that continues the call.
  const isConsumed = reply.claimed && !calls.has(id) && (!isEvent || reply.outcome !== null);
  const isResent = reply.awaitsResend === true && reply.at! > restoredAt;
  if (isConsumed && !isResent) return waitForOperator(id, promise.at ?? at);
  if (isEvent) return { kind: "event", name: "event", id, text: what, at };
  const text = `reply of ${what}`;
  if (what.startsWith("outside ")) return { kind: "effect", name: what.slice("outside ".length), id, text, at };
  return { kind: "call", name: what.slice(what.lastIndexOf(".") + 1), id, text, at };
}

function waitForTimer({ at }: DurablePromise, { id, dueAt }: TimerState, { timers }: WaitTables): PresentWait {
  if (!timers.has(id)) return waitForOperator(id, dueAt);
  return { kind: "sleep", name: "sleep", id, text: `until ${new Date(dueAt).toISOString()}`, at };
}

function waitForOperator(id: number, at: number | undefined): PresentWait {
  const text = "an operator, because it has failed (see maceken dead ls)";
  return { kind: "operator", name: "operator", id, text, at };
}
