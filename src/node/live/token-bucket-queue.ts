/**
 * Work that must not delay turns: it runs in short slices between them, and gets only a share of the time. Unused time is
 * saved up to a limit, so work that comes seldom is done at once. A job cannot be interrupted: the pause after it is longer.
 */
import { performance } from "node:perf_hooks";
import { enterEmptyContext } from "../../base/async-context.ts";
import { setImmediate, setTimeout } from "../../base/timers-node.ts";

export type ThrottledJob = (work: TokenBucketQueue) => void;

/** A request takes several rounds of the event loop, and may meet a slice in each. */
const sliceMs = 0.4;
/** Under a framework, sending may take its time after the job has returned. */
const jobsPerSlice = 32;

export class TokenBucketQueue {
  /** The part of the time that it may take. */
  share: number;
  spentMs = 0;
  readonly #burstMs: number;
  readonly #urgent = new Set<ThrottledJob>();
  readonly #usual = new Set<ThrottledJob>();
  #savedMs: number;
  #savedAtMs = performance.now();
  #isScheduled = false;
  #tookUrgent = false;

  constructor(share: number, burstMs: number) {
    this.share = share;
    this.#savedMs = this.#burstMs = burstMs;
  }

  /** A job that waits already keeps its place. Urgent jobs get every second place. */
  add(job: ThrottledJob, isUrgent = false): void {
    (isUrgent ? this.#urgent : this.#usual).add(job);
    this.#schedule();
  }

  delete(job: ThrottledJob): void {
    this.#urgent.delete(job);
    this.#usual.delete(job);
  }

  /** Counts time that was spent elsewhere; a negative one is given back. */
  charge(ms: number): void {
    this.#save();
    this.#savedMs -= ms;
  }

  #save(): void {
    const nowMs = performance.now();
    if (this.#savedMs < this.#burstMs)
      this.#savedMs = Math.min(this.#burstMs, this.#savedMs + (nowMs - this.#savedAtMs) * this.share);
    this.#savedAtMs = nowMs;
  }

  #schedule(): void {
    if (this.#isScheduled || this.#urgent.size + this.#usual.size === 0) return;
    this.#isScheduled = true;
    this.#save();
    if (this.#savedMs > 0) setImmediate(this.#slice);
    else setTimeout(this.#slice, 1 - this.#savedMs / this.share).unref();
  }

  /** Jobs do not run for whoever has happened to add the first. */
  readonly #slice = (): void => enterEmptyContext(() => this.#work());

  #work(): void {
    this.#save();
    const beginMs = performance.now();
    for (let jobs = 0; this.#savedMs > 0 && jobs < jobsPerSlice && performance.now() - beginMs < sliceMs; jobs++) {
      this.#tookUrgent = this.#urgent.size > 0 && (!this.#tookUrgent || this.#usual.size === 0);
      const [job] = this.#tookUrgent ? this.#urgent : this.#usual;
      if (job === undefined) break;
      this.delete(job);
      job(this);
    }
    const tookMs = performance.now() - beginMs;
    this.spentMs += tookMs;
    this.#savedMs -= tookMs;
    this.#isScheduled = false;
    this.#schedule();
  }
}
