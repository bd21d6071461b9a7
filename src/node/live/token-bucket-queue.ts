/**
 * A queue of background work, throttled by a token bucket whose tokens are milliseconds. The work runs in short slices
 * between turns, and gets only a share of the time. Unused time is saved up to a limit, so rare work runs at once. A
 * job cannot be interrupted, so a long job is followed by a longer pause. The owners of the jobs take turns.
 */
import { performance } from "node:perf_hooks";
import { enterEmptyContext } from "../../base/async-context.ts";
import { setImmediate, setTimeout } from "../../base/timers-node.ts";
import { Rotation } from "../../base/collections/rotation.ts";
import type { Linked } from "../../base/collections/linked-list.ts";
import { LinkedMap } from "../../base/collections/linked-map.ts";

export type ThrottledJob = (work: TokenBucketQueue) => void;

/** A request takes several rounds of the event loop, and may meet a slice in each. */
const sliceMs = 0.4;
/** Under a framework, sending may take its time after the job has returned. */
const jobsPerSlice = 32;

class JobsOfOwner implements Linked<JobsOfOwner> {
  readonly name: string;
  previous: JobsOfOwner | undefined = undefined;
  next: JobsOfOwner | undefined = undefined;
  readonly #urgent = new LinkedMap<ThrottledJob, true>();
  readonly #usual = new LinkedMap<ThrottledJob, true>();
  #tookUrgent = false;

  constructor(name: string) {
    this.name = name;
  }

  get isEmpty(): boolean {
    return this.#urgent.size + this.#usual.size === 0;
  }

  add(job: ThrottledJob, isUrgent: boolean): void {
    (isUrgent ? this.#urgent : this.#usual).set(job, true);
  }

  delete(job: ThrottledJob): void {
    this.#urgent.delete(job);
    this.#usual.delete(job);
  }

  choose(): ThrottledJob {
    this.#tookUrgent = this.#urgent.size > 0 && (!this.#tookUrgent || this.#usual.size === 0);
    return (this.#tookUrgent ? this.#urgent : this.#usual).first!.key;
  }
}

export class TokenBucketQueue {
  /** The fraction of the time that the jobs may take. */
  share: number;
  spentMs = 0;
  /** A moving average of the time that one job takes. */
  meanJobMs = 0.1;
  readonly #burstMs: number;
  /** Each of them has a job. */
  readonly #owners = new Rotation<JobsOfOwner>();
  /** The owner of the last job. It leaves the front only before the next job, so that owners that arrive during the pause go first. */
  #served: string | undefined;
  #savedMs: number;
  #savedAtMs = performance.now();
  /** Granted time that no slice has used. It makes the next slice longer. */
  #grantedMs = 0;
  #isScheduled = false;

  constructor(share: number, burstMs: number) {
    this.share = share;
    this.#savedMs = this.#burstMs = burstMs;
  }

  /** A job that is already queued keeps its position. An owner's urgent and other jobs run alternately. */
  add(owner: string, job: ThrottledJob, isUrgent = false): void {
    let jobs = this.#owners.get(owner);
    if (jobs === undefined) {
      jobs = new JobsOfOwner(owner);
      this.#owners.add(jobs);
      this.#owners.enqueue(jobs);
    }
    jobs.add(job, isUrgent);
    this.#schedule();
  }

  delete(owner: string, job: ThrottledJob): void {
    const jobs = this.#owners.get(owner);
    jobs?.delete(job);
    if (jobs?.isEmpty === true) this.#owners.delete(jobs);
  }

  #takeJob(): ThrottledJob | undefined {
    const { first } = this.#owners;
    if (first === undefined) return undefined;
    if (first.name === this.#served) this.#owners.enqueue(first);
    const jobs = this.#owners.first!;
    const job = jobs.choose();
    this.#served = jobs.name;
    this.delete(jobs.name, job);
    return job;
  }

  /** Charges time that was spent outside of the queue. A negative time is refunded. */
  charge(ms: number): void {
    this.#save();
    this.#savedMs -= ms;
  }

  /**
   * Adds time beyond the share, up to the limit for saved time. A busy node has few rounds of its event loop, so short
   * slices alone could not use that time.
   */
  grant(ms: number): void {
    this.#save();
    this.#grantedMs = Math.min(this.#burstMs, this.#grantedMs + ms);
    this.#savedMs = Math.min(this.#burstMs, this.#savedMs + ms);
  }

  #save(): void {
    const nowMs = performance.now();
    if (this.#savedMs < this.#burstMs)
      this.#savedMs = Math.min(this.#burstMs, this.#savedMs + (nowMs - this.#savedAtMs) * this.share);
    this.#savedAtMs = nowMs;
  }

  #schedule(): void {
    if (this.#isScheduled || this.#owners.size === 0) return;
    this.#isScheduled = true;
    this.#save();
    if (this.#savedMs > 0) setImmediate(this.#slice);
    else setTimeout(this.#slice, 1 - this.#savedMs / this.share).unref();
  }

  /** Jobs run in an empty async context, and not in that of the caller who added the first job. */
  readonly #slice = (): void => enterEmptyContext(() => this.#work());

  #work(): void {
    this.#save();
    const beginMs = performance.now();
    const lengthMs = sliceMs + this.#grantedMs;
    const maxJobs = (jobsPerSlice * lengthMs) / sliceMs;
    for (let jobs = 0; this.#savedMs > 0 && jobs < maxJobs && performance.now() - beginMs < lengthMs; jobs++) {
      const job = this.#takeJob();
      if (job === undefined) break;
      const jobBeginMs = performance.now();
      job(this);
      this.meanJobMs += (performance.now() - jobBeginMs - this.meanJobMs) / 64;
    }
    const tookMs = performance.now() - beginMs;
    this.#grantedMs = Math.max(0, this.#grantedMs - tookMs);
    this.spentMs += tookMs;
    this.#savedMs -= tookMs;
    this.#isScheduled = false;
    this.#schedule();
  }
}
