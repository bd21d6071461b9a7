/**
 * A suspended handler: who sent its message, and where the answer goes when it ends. It is stored in the heap beside
 * the frames of its functions, and is notified of their end like any other waiter (async/). Runs nothing; async-turn.ts
 * decides what the end means for the turn.
 */
import { DurablePromise, waitersOf } from "../../async/durable-promise.ts";
import type { Waiter } from "../../async/ready-jobs.ts";
import { outermost } from "../../async/suspended-calls.ts";
import { registerClass } from "../../heap/classes/class-registry.ts";
import type { Heap } from "../../heap/heap.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { type Sender, runningTurn } from "../../service/turn-context.ts";
import type { NodeState, Origin, StateTurn, TimerState } from "./node-state.ts";

export class SuspendedCall implements Waiter {
  /** Null for timers and continuations, which have no caller to answer, and when the caller has been told that the call is held. */
  origin: Origin | null;
  /** The sender of the message; only its kind if `origin` contains the rest. */
  readonly sender: Sender | Sender["kind"];
  /** For people: `bank.transfer`. */
  readonly what: string;
  /** When it was suspended first, in ms of the node's clock. */
  readonly since: number;
  readonly promise: DurablePromise;
  /** The arguments, for a dead letter. Absent if there are none, or if a caller waits and the program has not said "hold". */
  declare args?: readonly unknown[];
  /**
   * Given while a call that was made with `finalCall` has had no effect (running/clean-calls.ts): the promises that it
   * waits for, and the objects that only it can reach.
   */
  declare clean?: { readonly promises: readonly DurablePromise[]; readonly locals: readonly object[] } | undefined;
  /** An operator has dropped the letter of this call while it was clean. */
  declare isDropped?: true;

  constructor(origin: Origin | null, sender: Sender, what: string, since: number, promise: DurablePromise) {
    this.origin = origin;
    const isImpliedByOrigin =
      sender.key === undefined &&
      sender.user === undefined &&
      sender.name === (sender.kind === "node" && origin?.kind === "node" ? origin.node : undefined);
    this.sender = isImpliedByOrigin ? sender.kind : sender;
    this.what = what;
    this.since = since;
    this.promise = promise;
  }

  get caller(): Sender {
    const { sender, origin } = this;
    if (typeof sender !== "string") return sender;
    return sender === "node" && origin?.kind === "node" ? { kind: "node", name: origin.node } : { kind: sender };
  }

  settled(ok: boolean, value: unknown): void {
    (runningTurn("the end of a call") as unknown as StateTurn).work.ended(this, ok, value);
  }
}

registerClass(SuspendedCall, "maceken#SuspendedCall");

/** The suspended handlers that wait for the promise, directly or through the functions that they have called. */
export function callsAbove(promise: DurablePromise): SuspendedCall[] {
  return [...outermost(promise), promise].flatMap((each) =>
    waitersOf(each).filter((waiter): waiter is SuspendedCall => waiter instanceof SuspendedCall),
  );
}

/** The promise that a timer settles, such as that of `this.turn.sleep`; undefined if it calls a method of a service. */
export function promiseOfTimer({ service }: TimerState): DurablePromise | undefined {
  return service instanceof DurablePromise ? service : undefined;
}

/** The node's table of suspended calls; made on first use. */
export function getOrCreateSuspended(state: NodeState, heap: Heap): Set<SuspendedCall> {
  let { suspended } = state;
  if (suspended === undefined) {
    suspended = new Set();
    touch(state).suspended = suspended;
    heap.declareUnordered(suspended);
  }
  return suspended;
}
