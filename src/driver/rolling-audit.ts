/**
 * Audits the heap of a node in production: a background scrub that checks one slice at a time, in at most 2 % of the
 * time, for writes that the write barrier could not see. The kernel reports what was found.
 */
import type { Kernel } from "../kernel/kernel.ts";
import type { Scheduled, DriverLoop } from "./ports.ts";

/** The length of a slice, the number of objects between two readings of the clock, and the minimum pause. */
const sliceMs = 1;
const sliceObjects = 50;
const minDelayMs = 100;
/** The first slice is delayed, so that the clients that have waited for the start are served first. */
const firstDelayMs = 1_000;
/** A pause is at least this many times as long as the slice before it. */
const pausePerSlice = 50;

export class RollingAudit {
  readonly #kernel: Kernel;
  readonly #loop: DriverLoop;
  #next: Scheduled | undefined;
  #isWalking = false;
  /** The last turn before the newest walk. Later turns may have changed objects that the walk had already passed. */
  #beganAt = -1;

  constructor(kernel: Kernel, loop: DriverLoop) {
    this.#kernel = kernel;
    this.#loop = loop;
    this.#scheduleSlice(firstDelayMs);
  }

  stop(): void {
    this.#loop.scheduler.cancel(this.#next);
  }

  #scheduleSlice(pauseMs: number): void {
    this.#next = this.#loop.scheduler.after(pauseMs, () => this.#loop.orFail(() => this.#runSlice()));
  }

  #runSlice(): void {
    const { executed } = this.#kernel.view;
    const { untrackedWrites } = this.#kernel.view.counters;
    if (!this.#isWalking) {
      if (this.#beganAt === executed) return this.#scheduleSlice(minDelayMs);
      this.#beganAt = executed;
    }
    const begun = this.#loop.scheduler.nowMs();
    this.#isWalking = true;
    while (this.#isWalking && this.#loop.scheduler.nowMs() - begun < sliceMs)
      this.#isWalking = this.#kernel.audit(sliceObjects);
    const took = this.#loop.scheduler.nowMs() - begun;
    if (this.#kernel.view.counters.untrackedWrites > untrackedWrites) this.#loop.step({ kind: "tick" });
    this.#scheduleSlice(Math.max(minDelayMs, took * pausePerSlice));
  }
}
