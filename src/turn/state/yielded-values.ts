/**
 * The stored iterator that `this.turn.outside` returns for an effect that yields. Each batch of values is the outcome of
 * one ordinary call. When a batch is used up, the same effect is asked again, with the same key, number and reply. That
 * request leaves when the turn is durable (K2), so it is both the acknowledgement and the backpressure.
 *
 * Between two requests the effect is in no table. So a start runs only the effects for whose values a loop waits, and a
 * key can sleep while the body of its loop waits. node/effects/batch-sender.ts is the other end.
 */
import { awaited, type DurablePromise, fulfilled, pending, settle } from "../../async/durable-promise.ts";
import { leftPromises } from "../../async/left-promises.ts";
import { isCancellationPending } from "../../async/cancel-call.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { describeAs } from "../../codec/value-path.ts";
import { touch, touchArray } from "../../heap/changes/barrier.ts";
import { registerClass } from "../../heap/classes/class-registry.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import { type EffectState, type ReplyState, turnOf } from "./node-state.ts";

/** The outcome of one request for values. Only the last batch may be empty. */
export interface Batch {
  readonly values: readonly unknown[];
  readonly isLast: boolean;
  /** Only in simulations and checks: what the declared effect has still to yield (sim/world/chosen-outcomes.ts). */
  readonly plan?: unknown;
}

/** How far the loop has come when it asks for more values. */
export interface YieldPosition {
  readonly count: number;
  /** Undefined before the first value. */
  readonly last: unknown;
  readonly plan?: unknown;
}

/** Undefined for an effect that does not yield. */
export function yieldPositionOf({ yielded, last, plan }: EffectState): YieldPosition | undefined {
  return yielded === undefined ? undefined : { count: yielded, last, plan };
}

const what = "the values of an effect";

export class YieldedValues {
  /** Null when no further batch will come. */
  effect: EffectState | null;
  /** Its promise is that of the latest request. It has none until the loop begins. */
  readonly reply: ReplyState;
  /** The values of the batch that the loop has not taken yet, the next one last. Null if there are none. */
  left: unknown[] | null = null;

  constructor(effect: EffectState, reply: ReplyState) {
    this.effect = effect;
    this.reply = reply;
    effect.yielded = 0;
    effect.last = undefined;
    reply.reader = this;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Errors: MK_REPLY_USED. */
  next(): DurablePromise | IteratorResult<unknown> {
    const { effect, reply } = this;
    if (reply.promise?.state === pending)
      throw new MaceKenError("MK_REPLY_USED", `another loop already waits for the values of ${reply.what}`, {
        remedy: "Take the values in one loop, and store what others need in a field.",
      });
    // A loop does not close its iterator if the await of `next()` throws.
    if (isCancellationPending()) return this.return();
    if (effect === null || this.left !== null) return this.take();
    const turn = turnOf(what);
    if (reply.promise === undefined) {
      // The first batch may have come before the loop began.
      if (reply.outcome !== null) touch(reply).outcome = this.unpack(reply.outcome);
      return turn.awaitReply(reply);
    }
    // The latest batch was parked, so its values are lost.
    if (reply.promise.state !== fulfilled) return this.return();
    const written = touch(reply);
    written.promise = undefined;
    written.outcome = null;
    written.at = turn.now;
    turn.sends.addEffect({ state: effect, reply });
    return turn.awaitReply(reply);
  }

  /** Ends the effect, because the loop was left or its call has ended. */
  return(): IteratorResult<unknown> {
    const { effect, reply } = this;
    const written = touch(this);
    written.effect = null;
    written.left = null;
    if (effect === null) return this.take();
    const turn = turnOf(what);
    turn.sends.removeEffect(effect);
    turn.state.effects.delete(effect.key);
    turn.state.calls.delete(effect.call);
    turn.outputs.dropEffect(effect);
    turn.history?.noteAborted(effect, { ok: true, value: effect.yielded });
    if (reply.promise === undefined) touch(reply).outcome = { ok: true, value: undefined };
    else settle(reply.promise, true, this.take());
    return this.take();
  }

  /** Turns the outcome of the latest request into the outcome of `next()`. */
  receive(outcome: Outcome<unknown>): Outcome<unknown> {
    const promise = this.reply.promise!;
    // The loop has failed in an earlier try of this turn, and nothing else would close the iterator.
    if (promise.waiters === null && leftPromises().includes(promise)) return { ok: true, value: this.return() };
    return this.unpack(outcome);
  }

  unpack(outcome: Outcome<unknown>): Outcome<unknown> {
    if (!outcome.ok) {
      touch(this).effect = null;
      return outcome;
    }
    const { values, isLast, plan } = outcome.value as Batch;
    if (values.length > 1) touch(this).left = values.slice(1).reverse();
    if (isLast) touch(this).effect = null;
    else {
      const effect = touch(this.effect!);
      effect.yielded! += values.length;
      // A copy, because the loop may change the value that it gets.
      effect.last = ownCopy(values.at(-1));
      if (plan !== undefined) effect.plan = plan;
    }
    return { ok: true, value: values.length === 0 ? this.take() : { done: false, value: values[0] } };
  }

  take(): IteratorResult<unknown> {
    const { left } = this;
    if (left === null) return { done: true, value: undefined };
    const value = touchArray(left, "pop").pop();
    if (left.length === 0) touch(this).left = null;
    return { done: false, value };
  }

  [awaited](): never {
    throw new MaceKenError("MK_USAGE", `${this.reply.what} yields its values, so it cannot be awaited`, {
      remedy: "Take the values with `for await (const value of this.turn.outside(…))`, without another `await`.",
    });
  }
}

registerClass(YieldedValues, "maceken#YieldedValues");
describeAs(YieldedValues, "the values of an effect, which `for await` takes");
