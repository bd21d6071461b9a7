/**
 * Keeps one process running, with exponential backoff. A part, a spare process and a node of `maceken dev` differ only
 * in their policy. There is never more than one process at a time.
 */
import type { ChildEnd } from "./child.ts";

export interface RestartPolicy<Process, End = ChildEnd> {
  readonly minBackoffMs: number;
  readonly maxBackoffMs: number;
  /** Returns whether a process may start now. Call `retry` when that may have changed. */
  mayLaunch?(): boolean;
  /** Starts a process, which calls `onEnd` once. */
  launch(onEnd: (end: End) => void): Process;
  /**
   * Called when a process has ended that is still wanted. Returns the delay before the next one, in ms, or "never".
   * `backoffMs` is the usual delay, and doubles with each call until `resetBackoff`.
   */
  delayAfter(process: Process, end: End, backoffMs: number): number | "never";
  /** Called after any process has ended, and after one has started. */
  onChange?(): void;
}

export class Supervisor<Process, End = ChildEnd> {
  /** Whether a process runs or is going to start. */
  isWanted = false;
  process: Process | undefined;
  readonly #policy: RestartPolicy<Process, End>;
  #timer: NodeJS.Timeout | undefined;
  #backoffMs: number;

  constructor(policy: RestartPolicy<Process, End>) {
    this.#policy = policy;
    this.#backoffMs = policy.minBackoffMs;
  }

  /** Starts a process after the delay, unless one is running. The delay replaces any earlier one. */
  start(delayMs = 0): void {
    this.isWanted = true;
    this.#cancelTimer();
    if (delayMs === 0) return this.retry();
    this.#timer = setTimeout(() => this.start(), delayMs);
  }

  /** Starts a process if one is wanted and nothing delays it. */
  retry(): void {
    if (!this.isWanted || this.process !== undefined || this.#timer !== undefined) return;
    if (this.#policy.mayLaunch?.() === false) return;
    this.process = this.#policy.launch((end) => this.#ended(end));
    this.#policy.onChange?.();
  }

  /** Leaves the process running, but starts no other. */
  release(): void {
    this.isWanted = false;
    this.#cancelTimer();
  }

  /** Ends the supervision of the process, and returns it. Its `onEnd` must not be called after this. */
  detach(): Process | undefined {
    const process = this.process;
    this.process = undefined;
    this.release();
    return process;
  }

  resetBackoff(backoffMs = this.#policy.minBackoffMs): void {
    this.#backoffMs = backoffMs;
  }

  #cancelTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #ended(end: End): void {
    const process = this.process!;
    this.process = undefined;
    if (this.isWanted) this.#restart(this.#policy.delayAfter(process, end, this.#backoffMs));
    this.#policy.onChange?.();
  }

  #restart(delayMs: number | "never"): void {
    if (delayMs === "never") return this.release();
    if (delayMs > 0) this.#backoffMs = Math.min(2 * this.#backoffMs, this.#policy.maxBackoffMs);
    this.start(delayMs);
  }
}
