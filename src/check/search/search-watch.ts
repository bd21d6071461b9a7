/** Runs a search in slices: reports its progress, and stops it when time is up or it is asked to, even inside a handler. */
import { createContext, Script } from "node:vm";
import { type DurationLike, isTemporalDuration, maxTimerMs, optionMs } from "../../base/duration.ts";
import { attempt } from "../../base/error.ts";
import { useRelease } from "../../heap/classes/module-instances.ts";
import { leaveTrapped } from "../../sim/time/turn-traps.ts";

const sliceMs = 200;
/** A slice that is still running this long after the time limit is interrupted. */
const graceMs = 300;

export interface WatchOptions {
  readonly maxSeconds?: DurationLike | undefined;
  readonly signal?: { readonly aborted: boolean } | undefined;
  /** Whether Ctrl-C stops the search, even inside a handler. */
  readonly heedsInterrupt?: boolean | undefined;
}

export class SearchWatch {
  readonly #options: WatchOptions;
  readonly #maxSeconds: number;
  readonly #begun = performance.now();
  #isEnded = false;
  #guarded: { readonly script: Script; readonly context: { run?: () => void } } | undefined;

  constructor(options: WatchOptions) {
    this.#options = options;
    const { maxSeconds = Infinity } = options;
    // A number without a unit means seconds, also when it is given as a string.
    const hasUnit =
      isTemporalDuration(maxSeconds) || (typeof maxSeconds === "string" && Number.isNaN(Number(maxSeconds)));
    this.#maxSeconds = hasUnit ? optionMs("maxSeconds", maxSeconds) / 1000 : Number(maxSeconds ?? Infinity);
  }

  get seconds(): number {
    return (performance.now() - this.#begun) / 1000;
  }

  get secondsLeft(): number {
    return Math.max(0, this.#maxSeconds - this.seconds);
  }

  get isOver(): boolean {
    return this.#isEnded || this.#options.signal?.aborted === true || this.seconds >= this.#maxSeconds;
  }

  /** Calls `step` until it returns something. `onProgress` is called several times a second. */
  async run<End>(step: () => End | undefined, onProgress: () => void): Promise<End | "stopped"> {
    let end: End | undefined;
    const leftMs = (): number => (this.#maxSeconds - this.seconds) * 1000;
    let slices = 0;
    const slice = (): void => {
      // Progress is reported inside the slice. A user may answer the report with Ctrl-C, and Node may lose a Ctrl-C
      // that comes just before a slice.
      if (slices > 0) onProgress();
      slices++;
      const until = performance.now() + Math.min(sliceMs, leftMs());
      do end = step();
      while (end === undefined && performance.now() < until);
    };
    for (;;) {
      this.#guard(slice, leftMs());
      // Other code of the process may run between two slices.
      useRelease(undefined);
      if (end !== undefined) return end;
      await new Promise((resolve) => setImmediate(resolve));
      if (this.isOver) return "stopped";
    }
  }

  /** Takes steps until one of them yields a finding. */
  firstFinding<T>(steps: Iterator<T | undefined>, isOverLimit: () => boolean): Promise<T | "complete" | "stopped"> {
    const step = (): T | "complete" | "stopped" | undefined => {
      const { done, value } = steps.next();
      return done ? "complete" : (value ?? (isOverLimit() ? "stopped" : undefined));
    };
    return this.run(step, () => {});
  }

  /**
   * Runs a function after the search was stopped, with a short time limit. An interruption comes at any instruction,
   * and may leave a table of the search half updated. The function may then fail, and its error is dropped.
   */
  briefly(run: () => void): void {
    if (this.#isEnded) attempt(() => this.#guard(run, 0));
    else this.#guard(run, 0);
  }

  #guard(run: () => void, leftMs: number): void {
    const breakOnSigint = this.#options.heedsInterrupt === true;
    if (leftMs === Infinity && !breakOnSigint) return run();
    this.#guarded ??= { script: new Script("run()"), context: createContext({}) };
    const { script, context } = this.#guarded;
    context.run = run;
    const { prepareStackTrace, stackTraceLimit } = Error;
    const timeout = Math.min(maxTimerMs, Math.ceil(Math.max(0, leftMs)) + graceMs);
    try {
      script.runInContext(context, { breakOnSigint, ...(leftMs === Infinity ? {} : { timeout }) });
    } catch (error) {
      if (!String((error as { code?: unknown } | undefined)?.code).startsWith("ERR_SCRIPT_EXECUTION_")) throw error;
      this.#isEnded = true;
      // The interruption has skipped all `finally` blocks, so their cleanup happens here.
      leaveTrapped();
      // Object.assign is avoided, because the turn that is still open would undo its writes.
      Error.prepareStackTrace = prepareStackTrace;
      Error.stackTraceLimit = stackTraceLimit;
    }
  }
}
