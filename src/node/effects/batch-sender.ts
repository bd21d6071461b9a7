/**
 * Carries the values of an effect that yields to its loop, in batches with credit-based flow control: each request of
 * the loop allows one batch, and the generator is suspended while a full batch waits. A sender that has values left also
 * serves the next try, so values of a failed try still arrive, and before its error.
 * turn/state/yielded-values.ts is the other end.
 */
import type { Outcome } from "../../base/rejection.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import { copiedLength, copyValue } from "../../turn/state/payload.ts";
import type { Batch, YieldPosition } from "../../turn/state/yielded-values.ts";
import { EffectMistake, type EffectTimers, type Try } from "./effect-try.ts";

/** A batch is full when it has reached either limit. */
const maxBatch = { values: 256, bytes: 256 * 1024 } as const;
/** An effect whose loop asks for nothing for this long is ended. The next request starts it again. */
export const maxUnreadMs = 60_000;

export interface BatchPorts {
  readonly timers: EffectTimers;
  /** The least time between two batches, unless the second is full or the last. */
  readonly gatherMs: number;
  /** Whether a try that does not read `last` skips the values of earlier tries. If not, it fails. */
  readonly skipsRepeated: boolean;
  send(outcome: Outcome<unknown>, isLast: boolean): void;
  /** Called when the generator begins to wait at `yield` for its loop, and when it goes on. */
  suspends(isSuspended: boolean): void;
  /** Called when the loop has asked for nothing for `maxUnreadMs`. */
  unread(): void;
}

export class BatchSender {
  readonly #name: string;
  readonly #ports: BatchPorts;
  /** The last value that the loop has got or will get. */
  #last: unknown;
  #sentCount: number;
  #values: unknown[] = [];
  #bytes = 0;
  /** How the effect has ended; undefined while it may yield more. */
  #end: Outcome<unknown> | undefined;
  #isAsked = true;
  #gatherTimer: object | undefined;
  #unreadTimer: object | undefined;
  /** Lets the suspended generator go on. */
  #resume: (() => void) | undefined;

  constructor(name: string, { count, last }: YieldPosition, ports: BatchPorts) {
    this.#name = name;
    this.#sentCount = count;
    this.#last = last;
    this.#ports = ports;
  }

  /** A copy of the last value, for a try that begins. */
  get last(): unknown {
    return ownCopy(this.#last);
  }

  /** Whether the loop has all values and has asked for more, so that the state knows as much as this sender. */
  get isIdle(): boolean {
    return this.#isAsked && this.#values.length === 0;
  }

  /** Takes the values of one try. `made` is what the effect's function has returned. Closes the generator at every exit. */
  async takeFrom(made: unknown, current: Try): Promise<void> {
    const name = this.#name;
    if (!isIterable(made)) {
      // Nobody else would handle the failure of its promise.
      Promise.resolve(made).catch(() => {});
      throw new EffectMistake(`a loop waits for its values, but ${name} is no longer an async generator`);
    }
    let repeated = this.#sentCount + this.#values.length;
    for await (const value of made) {
      if (current.isOver) return;
      if (repeated > 0 && !current.hasReadLast) {
        if (!this.#ports.skipsRepeated) throw repetitionError();
        repeated--;
        continue;
      }
      if (value === undefined) throw new EffectMistake("it has yielded undefined, which `last` uses for no value");
      this.#add(value);
      if (this.#isFull) {
        current.suspendLimit();
        const waitsForLoop = !this.#isAsked;
        await new Promise<void>((resume) => {
          this.#resume = resume;
          if (waitsForLoop) this.#ports.suspends(true);
          else this.#flush();
        });
        if (waitsForLoop && !current.isOver) this.#ports.suspends(false);
      } else this.#flush();
      if (current.isOver) return;
      current.restartLimit();
    }
  }

  #add(value: unknown): void {
    this.#last = copyValue(value, `a value of ${this.#name}`);
    this.#bytes += copiedLength();
    this.#values.push(this.#last);
  }

  get #isFull(): boolean {
    return this.#values.length >= maxBatch.values || this.#bytes >= maxBatch.bytes;
  }

  /** The loop has used up all values before `count`. A repeated request is ignored. */
  ask({ count }: YieldPosition): void {
    if (count !== this.#sentCount) return;
    this.#ports.timers.cancel(this.#unreadTimer);
    this.#unreadTimer = undefined;
    this.#isAsked = true;
    this.#flush();
  }

  /** Call it when the last try is over. */
  end(outcome: Outcome<unknown>): void {
    this.#end = outcome;
    this.#flush();
  }

  /** Sends nothing any more. End the running try first, so that a suspended generator is closed. */
  close(): void {
    this.#isAsked = false;
    this.#ports.timers.cancel(this.#gatherTimer);
    this.#ports.timers.cancel(this.#unreadTimer);
    this.#resume?.();
  }

  #flush(): void {
    const values = this.#values;
    const end = this.#end;
    const isDue = end !== undefined || this.#isFull || (values.length > 0 && this.#gatherTimer === undefined);
    if (!this.#isAsked || !isDue) return;
    this.#isAsked = false;
    this.#values = [];
    this.#bytes = 0;
    this.#sentCount += values.length;
    const isFailure = end?.ok === false && values.length === 0;
    const batch: Batch = { values, isLast: end?.ok === true };
    const isLast = isFailure || batch.isLast;
    if (isLast) this.close();
    else this.#awaitRequest();
    this.#ports.send(isFailure ? end : { ok: true, value: batch }, isLast);
  }

  #awaitRequest(): void {
    const { timers, gatherMs } = this.#ports;
    // Through the event loop, which a generator that never waits would otherwise starve.
    if (this.#resume !== undefined) timers.after(0, this.#resume, true);
    this.#resume = undefined;
    if (gatherMs === 0) this.#watchUnread();
    else this.#gatherTimer ??= timers.after(gatherMs, this.#gathered, true);
  }

  readonly #gathered = (): void => {
    this.#gatherTimer = undefined;
    if (this.#isAsked) this.#flush();
    else this.#watchUnread();
  };

  #watchUnread(): void {
    this.#unreadTimer = this.#ports.timers.after(maxUnreadMs, this.#ports.unread);
  }
}

function isIterable(made: unknown): made is AsyncIterable<unknown> | Iterable<unknown> {
  return typeof made === "object" && made !== null && (Symbol.asyncIterator in made || Symbol.iterator in made);
}

function repetitionError(): EffectMistake {
  return new EffectMistake(
    "a later try has yielded without reading `last` of its context, so values would come twice. Go on behind `last`, or first yield a value that tells the loop to start again",
  );
}
