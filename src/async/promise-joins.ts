/**
 * `Promise` in durable code: `all`, `allSettled`, `race`, `any`, `resolve` and `reject` over durable promises and plain
 * values. A join that waits is an object of the heap, and so is each of its operands; they settle in the same order of
 * microtasks as native ones do.
 */
import { Rejection } from "../base/rejection.ts";
import { touch, touchKey } from "../heap/changes/barrier.ts";
import { registerClass } from "../heap/classes/class-registry.ts";
import { abortCount, throwIfAbortedSince } from "./aborted-turn.ts";
import { barrierOf, settleOperand } from "./join-barrier.ts";
import { type Combination, DurablePromise, Forward, passOn, promiseOf, settle, subscribe } from "./durable-promise.ts";
import { enqueue, noteThrown, type Waiter } from "./ready-jobs.ts";
import { noteHandled, rejections } from "./rejections.ts";
import { childrenOf, isFrame } from "./suspended-calls.ts";
import { addTaken } from "./taken-errors.ts";
import { unwindingOf } from "./unwinding.ts";
import { interestIn } from "./wanted-outcomes.ts";

type JoinKind = "all" | "allSettled" | "any";

/** The state of one `Promise.all`, `allSettled` or `any`. */
export class Join implements Combination {
  readonly kind: JoinKind;
  readonly result: DurablePromise;
  readonly values: unknown[] = [];
  /** The promises that are joined, by index; null for plain values. */
  readonly parts: (DurablePromise | null)[] = [];
  /** The number of operands that have not settled, plus one until all operands have been registered. */
  left = 1;

  constructor(kind: JoinKind) {
    this.kind = kind;
    this.result = new DurablePromise(this);
  }

  /** Called when one operand has settled. */
  finishPart(): void {
    touch(this).left--;
    if (this.left > 0) return;
    if (this.kind === "any") settle(this.result, false, new AggregateError(this.values, "All promises were rejected"));
    else settle(this.result, true, this.values);
  }

  combineAgain(): DurablePromise {
    const { kind, parts, values } = this;
    const plainValue = (entry: unknown): unknown =>
      kind === "allSettled" ? (entry as PromiseFulfilledResult<unknown>).value : entry;
    const operands = parts.map((part, index) => part ?? plainValue(values[index]));
    return join(kind, operands);
  }
}

export class JoinPart implements Waiter {
  readonly join: Join;
  readonly index: number;

  constructor(join: Join, index: number) {
    this.join = join;
    this.index = index;
  }

  get passesTo(): DurablePromise {
    return this.join.result;
  }

  settled(ok: boolean, value: unknown, promise: DurablePromise | null): void {
    const { join } = this;
    if (barrierOf(join.result) === join) return settleOperand(join, this.index, ok, value);
    if (join.kind !== "allSettled" && ok !== (join.kind === "all")) return passOn(promise, join.result, ok, value);
    // The call above has failed, so it must not go on waiting for another operand.
    if (join.kind === "any" && isUnwound(promise)) return passOn(promise, join.result, ok, value);
    if (!ok && !["withheld", "gone"].includes(interestIn(join.result))) {
      // The error of an earlier turn has been reported or handled there.
      const { fate, source } = rejections()?.get(promise!) ?? {};
      const isAnswer = source instanceof Object && !isFrame(source) && childrenOf(source).length === 0;
      if (fate === "relayed" && !(value instanceof Rejection))
        addTaken(join.result, [{ operand: promise!, isAnswer, isOpen: true }]);
      noteHandled(promise);
    }
    const entry =
      join.kind !== "allSettled" ? value : ok ? { status: "fulfilled", value } : { status: "rejected", reason: value };
    touchKey(join.values, this.index)[this.index] = entry;
    join.finishPart();
  }
}

/** Whether the promise has just been rejected by a function that runs only its blocks, because its turn was undone (unwinding.ts). */
function isUnwound(promise: DurablePromise | null): boolean {
  const source = promise && rejections()?.get(promise)?.source;
  if (source === null || source === undefined) return false;
  return isFrame(source) ? unwindingOf(source) !== undefined : childrenOf(source).some(isUnwound);
}

registerClass(Join, "maceken#Join");
registerClass(JoinPart, "maceken#JoinPart");

function join(kind: JoinKind, values: Iterable<unknown>): DurablePromise {
  const all = new Join(kind);
  const aborts = abortCount();
  try {
    for (const value of values) {
      const index = all.parts.length;
      const promise = promiseOf(value) ?? null;
      all.parts.push(promise);
      all.values.push(undefined);
      all.left++;
      const part = new JoinPart(all, index);
      if (promise === null) enqueue(part, true, value, null);
      else subscribe(promise, part);
    }
    all.finishPart();
  } catch (error) {
    throwIfAbortedSince(aborts);
    settle(all.result, false, error);
  }
  return all.result;
}

/** Stands for `Promise`. Using it with `new` throws an error that says what to write instead. */
export class PromiseInDurableCode extends DurablePromise {
  static all(values: Iterable<unknown>): DurablePromise {
    return join("all", values);
  }

  static allSettled(values: Iterable<unknown>): DurablePromise {
    return join("allSettled", values);
  }

  static any(values: Iterable<unknown>): DurablePromise {
    return join("any", values);
  }

  static race(values: Iterable<unknown>): DurablePromise {
    const race = new Race();
    const aborts = abortCount();
    try {
      for (const value of values) {
        const promise = promiseOf(value) ?? null;
        race.parts.push(promise);
        if (promise === null) enqueue(new Forward(race.result), true, value, null);
        else subscribe(promise, new Forward(race.result));
      }
    } catch (error) {
      throwIfAbortedSince(aborts);
      settle(race.result, false, error);
    }
    return race.result;
  }

  /** Called by compiled code with the value of a statement such as `void Promise.allSettled(…)`. */
  static discard(promise: DurablePromise): void {
    promise.isDiscarded = true;
  }

  /** Called by compiled code with the value of a variable that the function with this result does nothing with but await it. */
  static keep(result: DurablePromise, join: DurablePromise): DurablePromise {
    join.keeper = result.keeps ?? (touch(result).keeps = { hasEnded: false, joins: new Set() });
    return join;
  }

  static resolve(value: unknown): DurablePromise {
    const promise = promiseOf(value);
    if (promise !== undefined) return promise;
    const made = new DurablePromise(null);
    settle(made, true, value);
    return made;
  }

  static reject(reason: unknown): DurablePromise {
    const made = new DurablePromise(null);
    // The program has raised this error itself, so it undoes the turn like one that is thrown.
    noteThrown(reason);
    settle(made, false, reason);
    return made;
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof DurablePromise;
  }
}

class Race implements Combination {
  readonly parts: (DurablePromise | null)[] = [];
  readonly result = new DurablePromise(this);

  combineAgain(): DurablePromise {
    return PromiseInDurableCode.race(this.parts);
  }
}

registerClass(Race, "maceken#Race");
