/** One call of an effect's function: its context, its time limit, and the means to end it from outside. */
import { MaceKenError } from "../../base/error.ts";
import type { EffectContext } from "../../service/turn-context.ts";

/** The timers for time limits and batches. */
export interface EffectTimers {
  /** With `keepsAlive`, the timer keeps the process from ending. */
  after(ms: number, action: () => void, keepsAlive?: boolean): object;
  cancel(timer: object | undefined): void;
}

/** A mistake in an effect's code, which another try would only repeat. */
export class EffectMistake extends Error {}

export class Try {
  hasReadLast = false;
  hasTimedOut = false;
  readonly #name: string;
  readonly #timeoutMs: number;
  readonly #timers: EffectTimers;
  #timer: object | undefined;
  /** Created when the function first reads its signal, because a controller takes a tenth of the time of a whole effect. */
  #controller: AbortController | undefined;
  #ended: { readonly why: unknown } | undefined;
  #reject: ((why: unknown) => void) | undefined;
  /** The promise of the effect's function. */
  #work: Promise<unknown> | undefined;

  constructor(name: string, timeoutMs: number, timers: EffectTimers) {
    this.#name = name;
    this.#timeoutMs = timeoutMs;
    this.#timers = timers;
  }

  contextOf(idempotencyKey: string, mayHaveRun: boolean): EffectContext {
    const self = this;
    let signal: AbortSignal | undefined;
    return {
      idempotencyKey,
      get signal() {
        signal ??= self.#makeSignal();
        return signal;
      },
      set signal(other) {
        signal = other;
      },
      effect: this.#name,
      mayHaveRun,
    };
  }

  /** Adds `last` to the context of an effect that yields, and records whether the effect reads it. */
  offerLast(context: EffectContext, last: unknown): void {
    const get = (): unknown => {
      this.hasReadLast = true;
      return last;
    };
    Object.defineProperty(context, "last", { get, enumerable: true });
  }

  #makeSignal(): AbortSignal {
    this.#controller = new AbortController();
    if (this.#ended !== undefined) this.#controller.abort(this.#ended.why);
    return this.#controller.signal;
  }

  /** Gives the try its whole time limit, from now on. */
  restartLimit(): void {
    const timeoutMs = this.#timeoutMs;
    if (timeoutMs === Infinity) return;
    this.suspendLimit();
    const expire = (): void => {
      this.hasTimedOut = true;
      this.end(new MaceKenError("MK_TIMED_OUT", `the effect ${this.#name} took longer than ${timeoutMs} ms`));
    };
    this.#timer = this.#timers.after(timeoutMs, expire, true);
  }

  suspendLimit(): void {
    this.#timers.cancel(this.#timer);
  }

  /** The accessors of the context keep this object alive until a full garbage collection, so it lets go of the rest. */
  release(): void {
    this.suspendLimit();
    this.#timer = this.#reject = this.#work = undefined;
  }

  untilEnded(call: () => unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      this.#work = Promise.resolve(call());
      this.#work.then(resolve, reject);
    });
  }

  /** Calls `report` if the function is still running after this time. */
  reportUnlessDone(ms: number, report: () => void): void {
    if (this.#work === undefined) return;
    const timer = this.#timers.after(ms, report);
    const cancel = (): void => this.#timers.cancel(timer);
    this.#work.then(cancel, cancel);
  }

  /** Whether the try was ended from outside. Its function may still be running. */
  get isOver(): boolean {
    return this.#ended !== undefined;
  }

  end(why?: MaceKenError): void {
    this.#ended ??= { why };
    this.#reject?.(why ?? new MaceKenError("MK_CANCELLED", "the node has stopped"));
    this.#controller?.abort(why);
  }
}
