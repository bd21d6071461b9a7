/**
 * Promises that a durable timer settles: `this.turn.sleep` and `this.turn.within`. The timer calls their `due` as it
 * calls the method of a service.
 */
import { DurablePromise, pending, reopenIfClosed, settle, subscribe } from "../../async/durable-promise.ts";
import { cancellationBehind } from "../../async/join-barrier.ts";
import { leave } from "../../async/left-promises.ts";
import type { Waiter } from "../../async/ready-jobs.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { registerClass } from "../../heap/classes/class-registry.ts";
import { type TimerState, turnOf } from "./node-state.ts";

/** A promise that a timer may have in place of a service. */
export abstract class TimedPromise extends DurablePromise {
  abstract due(): void;

  /** What `due` settles it with; undefined if no function waits for that. */
  get outcome(): Outcome<unknown> | undefined {
    return undefined;
  }

  protected setAgain({ method, dueAt }: TimerState): TimerState {
    return turnOf("a timer").startTimer(this, method, [], dueAt, 0);
  }
}

export class Sleep extends TimedPromise {
  constructor() {
    super(null);
  }

  due(): void {
    settle(this, true, undefined);
  }

  override waitAgain(timer: TimerState): void {
    touch(this).source = this.setAgain(timer);
  }

  override get outcome(): Outcome<unknown> {
    return { ok: true, value: undefined };
  }
}

/** Settles as another promise does, if that settles in time. A later outcome is ignored. */
export class Deadline extends TimedPromise implements Waiter {
  readonly delayMs: number;
  timer: TimerState | null = null;

  constructor(inner: DurablePromise, delayMs: number) {
    super(inner);
    this.delayMs = delayMs;
  }

  get passesTo(): DurablePromise {
    return this;
  }

  override get hasTimeLimit(): boolean {
    return true;
  }

  begin(timer: TimerState): void {
    this.timer = timer;
    subscribe(this.source as DurablePromise, this);
  }

  override waitAgain(inner: DurablePromise): void {
    touch(this).source = reopenIfClosed(inner);
    this.begin(this.setAgain(this.timer!));
  }

  settled(ok: boolean, value: unknown): void {
    if (this.state !== pending) return;
    this.timer!.cancel();
    settle(this, ok, value);
  }

  due(): void {
    // Releases before 0.6.0 have kept the timer of a time limit that was cancelled.
    if (this.state !== pending) return;
    const inner = this.source as DurablePromise;
    leave(inner);
    // The limit also ends the wait for a clean-up, but must not turn the cancellation into a timeout.
    settle(this, false, cancellationBehind(inner) ?? this.outcome.error);
  }

  override get outcome(): Outcome<unknown> {
    return { ok: false, error: new MaceKenError("MK_TIMED_OUT", `no answer within ${this.delayMs} ms`) };
  }
}

for (const [name, type] of Object.entries({ TimedPromise, Sleep, Deadline }))
  registerClass(type as never, `maceken#${name}`);
