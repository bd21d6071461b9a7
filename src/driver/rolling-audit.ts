/**
 * Audits the heap of a node in production: a background scrub that checks one slice at a time, in at most 2 % of the
 * time, for writes that the write barrier could not see. The kernel reports what was found.
 */
import type { Kernel } from "../kernel/kernel.ts";
import type { Scheduled, Scheduler } from "./ports.ts";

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
  readonly #scheduler: Scheduler;
  readonly #orFail: (action: () => void) => void;
  readonly #found: () => void;
  #next: Scheduled | undefined;
  #isWalking = false;
  /** The last turn before the newest walk. Later turns may have changed objects that the walk had already passed. */
  #beganAt = -1;

  /** `found` is called after a slice that found something. */
  constructor(kernel: Kernel, scheduler: Scheduler, orFail: (action: () => void) => void, found: () => void) {
    this.#kernel = kernel;
    this.#scheduler = scheduler;
    this.#orFail = orFail;
    this.#found = found;
    this.#scheduleSlice(firstDelayMs);
  }

  stop(): void {
    this.#scheduler.cancel(this.#next);
  }

  #scheduleSlice(pauseMs: number): void {
    this.#next = this.#scheduler.after(pauseMs, () => this.#orFail(() => this.#runSlice()));
  }

  #runSlice(): void {
    const {
      executed,
      counters: { untrackedWrites },
    } = this.#kernel.view;
    if (!this.#isWalking) {
      if (this.#beganAt === executed) return this.#scheduleSlice(minDelayMs);
      this.#beganAt = executed;
    }
    const begun = this.#scheduler.nowMs();
    this.#isWalking = true;
    while (this.#isWalking && this.#scheduler.nowMs() - begun < sliceMs)
      this.#isWalking = this.#kernel.audit(sliceObjects);
    const took = this.#scheduler.nowMs() - begun;
    if (this.#kernel.view.counters.untrackedWrites > untrackedWrites) this.#found();
    this.#scheduleSlice(Math.max(minDelayMs, took * pausePerSlice));
  }
}
