/**
 * The replies of a node for which something waits: a continuation, a forward, an `await`, or the program, which has
 * stored them in its objects. Finds the one that an input settles. Runs nothing, and writes nothing to the heap.
 */
import type { DurablePromise } from "../../async/durable-promise.ts";
import { isPersistent } from "../../heap/objects/mark.ts";
import { EventState, type NodeState, type ReplyState } from "../state/node-state.ts";
import { TimedPromise } from "../state/timed-promises.ts";
import { callOfInput, type TurnInput } from "../contract/turn-input.ts";
import { noteDelete } from "../../heap/changes/hash-tables.ts";
import { withoutFinalMark } from "../state/final-calls.ts";
import { partitionPoint } from "../../base/first-items.ts";

export class WaitingReplies {
  readonly #stateNow: () => NodeState;
  /** Not stored: collected from the loaded objects after a recovery. */
  #open = new Map<number, ReplyState>();
  /** By peer, while its calls are gone through in batches: the numbers of the remaining ones, the highest first. Some may be settled. */
  readonly #sorted = new Map<string, { readonly lastId: number; after: number; readonly calls: number[] }>();

  constructor(stateNow: () => NodeState) {
    this.#stateNow = stateNow;
  }

  /** How many replies are indexed. */
  get size(): number {
    return this.#open.size;
  }

  /**
   * After recovery or waking, for each loaded reply. One whose continuation has run may still be in the log, but it is
   * no longer in the table. Events are left out: the program may drop one at any time, and one whose outcome is on its
   * way is in the table of calls.
   */
  loaded(reply: ReplyState): void {
    if (!reply.isOpen || reply instanceof EventState) return;
    if (reply.claimed && this.#stateNow().calls.get(reply.call) !== reply) return;
    this.#open.set(reply.call, reply);
    const { calls, after } = this.#sorted.get(reply.node) ?? {};
    if (calls === undefined || reply.call <= after!) return;
    const at = partitionPoint(calls, (call) => call > reply.call);
    if (calls[at] !== reply.call) calls.splice(at, 0, reply.call);
  }

  /** Takes the place of `loaded` for all claimed replies. Call it first. */
  adopt(claimed: Map<number, ReplyState>): void {
    this.#open = claimed;
  }

  /** The model checker is about to load the replies of another state. */
  forget(): void {
    if (this.#open.size > 0) this.#open.clear();
    if (this.#sorted.size > 0) this.#sorted.clear();
  }

  /** After the patch of the turn that sent the call is written. Returns whether something waits for the reply. */
  readonly sent = (reply: ReplyState): boolean => {
    if (!reply.claimed && !isPersistent(reply)) return false;
    this.#open.set(reply.call, reply);
    return true;
  };

  /** After the patch of the turn that consumed the call's outcome is written. */
  settled(call: number): void {
    if (call === 0 || !this.#open.has(call)) return;
    // An effect that yields has the same call for each of its batches.
    noteDelete(this.#open, call);
    this.#open.delete(call);
  }

  /** After the patch of the turn that gave up these calls is written. */
  dropped(calls: readonly number[]): void {
    for (const call of calls) this.#open.delete(call);
  }

  /** The reply that waits for this call's outcome. */
  to(call: number): ReplyState | undefined {
    return this.#open.get(call) ?? this.#stateNow().calls.get(call);
  }

  /** The replies that wait for a peer. */
  of(peer: string): ReplyState[] {
    return [...this.#open.values()].filter(({ node }) => node === peer);
  }

  /**
   * The first `max` replies behind the number `after` that wait for a peer, in order. Those of calls after `lastId` are left out. The
   * replies are sorted only once for all batches, because part 0 has all calls of its node awake.
   */
  nextOf(peer: string, lastId: number, after: number, max: number): ReplyState[] {
    let sorted = this.#sorted.get(peer);
    if (sorted?.lastId !== lastId || after < sorted.after) {
      const numbers = this.of(peer).map(({ call }) => call);
      sorted = { lastId, after, calls: numbers.sort((a, b) => b - a) };
      this.#sorted.set(peer, sorted);
    }
    const { calls } = sorted;
    sorted.after = after;
    calls.length = partitionPoint(calls, (call) => call > after);
    const found: ReplyState[] = [];
    for (let at = calls.length - 1; at >= 0 && found.length < max; at--) {
      const reply = this.#open.get(calls[at]!);
      if (reply !== undefined && withoutFinalMark(reply.call) <= lastId) found.push(reply);
    }
    return found;
  }

  /** The last batch of `nextOf` is done. */
  endBatches(peer: string): void {
    this.#sorted.delete(peer);
  }

  /**
   * The call whose outcome the input carries; 0 for none, and also when the outcome comes from a node other than the
   * one that was called.
   */
  callSettledBy(input: TurnInput): number {
    // With the shortcuts in `settled` and in the kernel's outputs, this saves 3 % of a request's instructions.
    if (input.kind === "request") return 0;
    const call = callOfInput(input, this.#stateNow());
    return input.kind === "outcome" && this.to(call)?.node !== input.node ? 0 : call;
  }

  /** The promise that the input settles and suspended functions wait for. */
  promiseSettledBy(input: TurnInput): DurablePromise | undefined {
    const service = input.kind === "timer" ? this.#stateNow().timers.get(input.id)?.service : undefined;
    return service instanceof TimedPromise ? service : this.to(this.callSettledBy(input))?.promise;
  }
}
