/**
 * Node's timers and wall clock as they were when MaceKen was loaded. Test runners replace them for the program that
 * they test, and a node must keep running on real time.
 */
import * as timers from "node:timers";
import * as promises from "node:timers/promises";
import { maxTimerMs } from "./duration.ts";

export const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = timers;
export const delay = promises.setTimeout;
/** Returns the milliseconds since 1970. */
export const wallMs = Date.now;
/** Reads a monotonic clock that all threads of the process share. */
export const sharedClockNs = process.hrtime.bigint;

/** A `setTimeout` for a delay of any length. It waits in steps that the platform takes, and with Infinity it never fires. */
export class LongTimer {
  readonly #action: () => void;
  #step: NodeJS.Timeout;

  constructor(action: () => void, delayMs: number) {
    this.#action = action;
    this.#step = this.#wait(delayMs);
  }

  #wait(leftMs: number): NodeJS.Timeout {
    if (leftMs > maxTimerMs) return setTimeout(() => this.#waitAgain(leftMs - maxTimerMs), maxTimerMs);
    return setTimeout(this.#action, leftMs);
  }

  #waitAgain(leftMs: number): void {
    const keepsAlive = this.#step.hasRef();
    this.#step = this.#wait(leftMs);
    if (!keepsAlive) this.#step.unref();
  }

  /** Lets the process end while the timer waits. */
  unref(): this {
    this.#step.unref();
    return this;
  }

  cancel(): void {
    clearTimeout(this.#step);
  }
}
