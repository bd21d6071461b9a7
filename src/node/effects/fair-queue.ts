/**
 * The queue of an effect with `perKey`: one queue for each key, served round robin. A key is skipped while it has as many
 * running tries as it may. Nothing is kept of a key that has neither waiting nor running tries.
 */
import { Queue } from "../../base/queue.ts";

interface Lane<R> {
  readonly key: string;
  readonly waiting: Queue<R>;
  running: number;
  isReady: boolean;
}

export class FairQueue<R extends { readonly queueKey: string }> {
  readonly #concurrency: number;
  readonly #lanes = new Map<string, Lane<R>>();
  /** The lanes that had both a waiting run and room for it when they were added. */
  readonly #ready = new Queue<Lane<R>>();

  constructor(concurrency: number) {
    this.#concurrency = concurrency;
  }

  push(run: R): void {
    const lane = this.#laneOf(run.queueKey);
    lane.waiting.push(run);
    this.#review(lane);
  }

  /** Takes a run of the next key that has room. Call `began` if the run starts. */
  shift(): R | undefined {
    for (let lane = this.#ready.shift(); lane !== undefined; lane = this.#ready.shift()) {
      lane.isReady = false;
      const run = lane.running < this.#concurrency ? lane.waiting.shift() : undefined;
      this.#review(lane);
      if (run !== undefined) return run;
    }
    return undefined;
  }

  hasRoomFor({ queueKey }: R): boolean {
    return (this.#lanes.get(queueKey)?.running ?? 0) < this.#concurrency;
  }

  began({ queueKey }: R): void {
    this.#laneOf(queueKey).running++;
  }

  ended({ queueKey }: R): void {
    const lane = this.#laneOf(queueKey);
    lane.running--;
    this.#review(lane);
  }

  clear(): void {
    for (const { waiting } of this.#lanes.values()) waiting.clear();
  }

  #laneOf(key: string): Lane<R> {
    let lane = this.#lanes.get(key);
    if (lane === undefined) {
      lane = { key, waiting: new Queue(), running: 0, isReady: false };
      this.#lanes.set(key, lane);
    }
    return lane;
  }

  /** Lets the lane take its turn if it can, and forgets it if it is unused. */
  #review(lane: Lane<R>): void {
    if (lane.isReady) return;
    if (lane.waiting.length > 0 && lane.running < this.#concurrency) {
      lane.isReady = true;
      this.#ready.push(lane);
    } else if (lane.waiting.length === 0 && lane.running === 0) this.#lanes.delete(lane.key);
  }
}
