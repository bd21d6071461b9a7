/**
 * Detects deadlocks of `exclusive` groups, as cycles in the wait-for graph: a message waits for a group, and the call that has locked the
 * group waits for that message. The message then fails, which ends the cycle. An `await` counts only if nothing else can end it. The graph
 * has the calls that are awake in this process, so a cycle through another node, another part or a sleeping key is not found.
 */
import type { CallFrame } from "../../async/call-frame.ts";
import { DurablePromise, pending } from "../../async/durable-promise.ts";
import { cleanUpsBehind } from "../../async/join-barrier.ts";
import { childrenOf } from "../../async/suspended-calls.ts";
import { canHaveChildren, visitChildren } from "../../heap/classes/children.ts";
import { MaceKenError } from "../../base/error.ts";
import { formatHandler, splitHandler } from "../../base/service-key.ts";
import { needsLock } from "../../service/message-table.ts";
import { classOfService } from "../../service/service-class.ts";
import { objectsBelow } from "../state/waiting-calls.ts";
import { EventState, type NodeState, type Origin, ReplyState, type RequestMessage } from "../state/node-state.ts";
import { findService } from "../state/service-table.ts";
import { callsAbove, type SuspendedCall } from "../state/suspended-call.ts";
import { Sleep, TimedPromise } from "../state/timed-promises.ts";
import { sendOutcome, type AnsweringTurn } from "../current/answers.ts";

/** A search gives up after this many promises, so that a large `Promise.all` is not searched again for each of its answers. */
const maxSteps = 2_000;

/** The message of `reply` waits for the group that `holder` has locked. */
interface LockWait {
  readonly reply: ReplyState;
  readonly holder: SuspendedCall;
}

/** What a promise waits for without end: the locks, and the functions on the way there. */
type Waits = readonly (LockWait | CallFrame)[];

/** The error for a request that is about to wait for its group, if the group's call waits for that request. */
export function deadlockOf(state: NodeState, { origin }: RequestMessage): MaceKenError | undefined {
  const reply = replyOf(state, origin);
  if (reply === undefined) return undefined;
  const search = new CycleSearch(state, origin, reply);
  const [first] = search.reachesLock ? search.confirmed(search.ofReply(reply)) : [];
  return first && deadlockError(first);
}

/** Fails the deferred messages for which these calls, which have just gone on, now wait in a cycle. */
export function endDeadlocks(turn: AnsweringTurn, promises: Iterable<DurablePromise>): void {
  const { state } = turn;
  for (const promise of promises)
    for (const call of callsAbove(promise)) {
      const search = new CycleSearch(state, call.origin, call.promise);
      if (!search.reachesLock && !holdsLock(state, call)) continue;
      for (const wait of search.confirmed(search.ofPromise(call.promise)).slice(0, 1)) {
        const [id, request] = search.deferredOf(wait.reply)!;
        state.deferred.delete(id);
        const error = deadlockError(wait);
        turn.ports.callWatch?.callEnded(`${request.service}.${request.method}`, error);
        sendOutcome(turn, request.origin, { ok: false, error }, wait.reply.what);
      }
    }
}

function deadlockError({ reply, holder }: LockWait): MaceKenError {
  const [inner, outer] = [handlerOf(reply), holder.what].map(formatHandler);
  return new MaceKenError(
    "MK_DEADLOCK",
    `${inner} would wait for ever: ${outer} has locked its \`exclusive\` group, and cannot end before ${inner} has run`,
  );
}

function handlerOf({ what }: ReplyState): string {
  return what.slice(what.indexOf("/") + 1);
}

function replyOf({ calls }: NodeState, origin: Origin | null): ReplyState | undefined {
  return origin?.kind === "local" ? calls.get(origin.call) : undefined;
}

function holdsLock({ holds }: NodeState, call: SuspendedCall): boolean {
  return holds?.get(splitHandler(call.what).service)?.call === call;
}

class CycleSearch {
  /** Whether a call that waits for the start of the search has locked a group. Without one, there is no cycle. */
  reachesLock = false;
  readonly #state: NodeState;
  /** The reply of the message that is about to be deferred. */
  readonly #arriving: ReplyState | undefined;
  /** For the replies that lead to the start of the search, the call or the forwarded reply that will settle each. No table has this direction. */
  readonly #settlers = new Map<ReplyState, DurablePromise | ReplyState>();
  readonly #path = new Set<DurablePromise>();
  #steps = 0;

  /** `start`: the reply of an arriving message, or the promise of a call. `origin`: where its answer goes. */
  constructor(state: NodeState, origin: Origin | null, start: ReplyState | DurablePromise) {
    this.#state = state;
    const reply = replyOf(state, origin);
    if (start instanceof ReplyState) this.#arriving = start;
    else if (reply !== undefined) this.#settlers.set(reply, start);
    const replies = new Set(reply === undefined ? [] : [reply]);
    const add = (from: Origin | null, settler: DurablePromise | ReplyState): void => {
      const outer = replyOf(state, from);
      if (outer === undefined) return;
      replies.add(outer);
      this.#settlers.set(outer, settler);
    };
    // The loop also visits the replies that it adds.
    for (const each of replies) {
      add(each.forward, each);
      for (const call of each.promise === undefined ? [] : callsAbove(each.promise)) {
        this.reachesLock ||= holdsLock(state, call);
        add(call.origin, call.promise);
      }
    }
  }

  /** Undefined if the promise may settle. */
  ofPromise(promise: DurablePromise | null): Waits | undefined {
    this.#steps++;
    if (promise?.state !== pending || promise instanceof TimedPromise || this.#steps > maxSteps) return undefined;
    if (this.#path.has(promise)) return [];
    this.#path.add(promise);
    const cleanUps = cleanUpsBehind(promise);
    // A cancelled join waits for each clean-up, however the others end.
    const source = cleanUps.length > 0 ? { kind: "allSettled", parts: cleanUps } : promise.source;
    const waits = source === null ? undefined : this.#ofSource(source);
    this.#path.delete(promise);
    return waits;
  }

  #ofSource(source: object): Waits | undefined {
    if (source instanceof DurablePromise) return this.ofPromise(source);
    if (source instanceof ReplyState) return this.ofReply(source);
    if (Object.hasOwn(source, "$at")) {
      const waits = this.ofPromise((source as CallFrame).$awaits);
      return waits && [source as CallFrame, ...waits];
    }
    const { kind } = source as { readonly kind?: string };
    if (kind !== "all" && kind !== "allSettled") return undefined;
    let all: Waits | undefined;
    for (const operand of childrenOf(source)) {
      if (operand?.state !== pending || operand instanceof Sleep) continue;
      const waits = this.ofPromise(operand);
      if (waits === undefined) {
        // The failure of this operand would end a `Promise.all`.
        if (kind === "all") return undefined;
      } else if (kind === "allSettled") return waits;
      else all = [...(all ?? []), ...waits];
    }
    return all;
  }

  ofReply(reply: ReplyState): Waits | undefined {
    if (reply.node !== "" || reply instanceof EventState) return undefined;
    const settler = this.#settlers.get(reply);
    if (settler !== undefined) return this.#ofSource(settler);
    const { service: name, method } = splitHandler(handlerOf(reply));
    const lock = this.#state.holds?.get(name);
    const service = findService(this.#state, name);
    // A time limit ends the wait.
    if (lock?.timer !== null || service === undefined || !needsLock(classOfService(service), method)) return undefined;
    const { call: holder } = lock;
    const waits = this.ofPromise(holder.promise);
    if (waits === undefined || replyOf(this.#state, holder.origin) === reply) return waits;
    // A message that is still on its way is checked when it arrives.
    return reply === this.#arriving || this.deferredOf(reply) !== undefined ? [{ reply, holder }, ...waits] : undefined;
  }

  /** It scans the table, but only once a cycle is found. */
  deferredOf({ call }: ReplyState): [id: number, request: RequestMessage] | undefined {
    return this.#state.deferred.entries().find(([, { origin }]) => origin.kind === "local" && origin.call === call);
  }

  /**
   * The waits for locks; none if a service keeps the promise of one of the functions, because it can then cancel that function. That does
   * not count for the functions of a cancelled join, because nobody expects to have to cancel them twice.
   */
  confirmed(waits: Waits | undefined = []): LockWait[] {
    const frames = waits.filter((each): each is CallFrame => Object.hasOwn(each, "$at"));
    const promises = new Set<unknown>(frames.map(({ $result }) => $result).filter(({ mayCleanUp }) => !mayCleanUp));
    let isKept = false;
    for (const service of new Set<unknown>(frames.map(({ $this }) => $this))) {
      if (!canHaveChildren(service)) continue;
      for (const object of objectsBelow(service, (each) => each instanceof DurablePromise))
        visitChildren(object, (child) => (isKept ||= promises.has(child)));
    }
    return isKept ? [] : waits.filter((each): each is LockWait => !Object.hasOwn(each, "$at"));
  }
}
