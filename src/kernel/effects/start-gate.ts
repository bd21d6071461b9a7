/**
 * Says when the next try of an effect, or of one of its lanes, may start. Rates are kept with a sliding-window log of the
 * starts. `Throttled` closes the gate like a circuit breaker: when its time is over, one try probes the provider.
 *
 * Times are ms since the start of the process.
 */
import { Queue } from "../../base/queue.ts";
import type { Rate } from "../../service/effect.ts";

/** A probe that has run this long without being throttled opens the gate, because a try may run for days. */
const probeMs = 1_000;

/** The time is that of the step at first, and is corrected when the driver calls the effect's function. */
export interface TryStart {
  at: number;
}

export class StartGate {
  readonly #windows: readonly (Rate & { readonly starts: Queue<TryStart> })[];
  /** How many tries have passed the gate and have not started yet. */
  #passed = 0;
  /** 0 unless the provider has throttled, and no probe has succeeded since. */
  #closedUntil = 0;
  #probe: object | undefined;
  /** How many more tries have ended without being throttled than were throttled. */
  #balance = 0;

  constructor(rates: readonly Rate[]) {
    this.#windows = rates.map((rate) => ({ ...rate, starts: new Queue<TryStart>() }));
  }

  get isClosed(): boolean {
    return this.#closedUntil > 0;
  }

  /** Until when the provider has asked to be left alone; 0 if it has not. */
  get throttledUntil(): number {
    return this.#probe === undefined ? this.#closedUntil : 0;
  }

  /** Not later than `now` if a try may pass. Infinity if that depends on when the tries start that have passed already. */
  opensAt(now: number): number {
    if (this.#probe !== undefined && now >= this.#closedUntil) this.open();
    let at = this.#closedUntil;
    for (const { count, perMs, starts } of this.#windows) {
      while (starts.length > 0 && starts.peek()!.at + perMs <= now) starts.shift();
      const surplus = starts.length + this.#passed - count;
      if (surplus >= 0) at = Math.max(at, (starts.at(surplus)?.at ?? Infinity) + perMs);
    }
    return at;
  }

  /** From this time on the gate is like a new one, unless it is used again. */
  get idleAt(): number {
    let at = this.#closedUntil;
    for (const { perMs, starts } of this.#windows)
      if (starts.length > 0) at = Math.max(at, starts.at(starts.length - 1)!.at + perMs);
    return at;
  }

  pass(run: object, now: number): void {
    this.#passed++;
    if (this.#closedUntil === 0) return;
    this.#probe = run;
    this.#closedUntil = now + probeMs;
  }

  /** Call it once for each try that has passed. `start` is undefined if the try will not start after all, or if no rate counts it. */
  started(start: TryStart | undefined): void {
    this.#passed--;
    if (start !== undefined) for (const { starts } of this.#windows) starts.push(start);
  }

  ended(run: object): void {
    this.#balance++;
    if (run === this.#probe) this.open();
  }

  /** Call it for a throttled try, before `ended`, which counts every try as one that has passed. Returns the balance. */
  countThrottled(): number {
    this.#balance -= 2;
    return this.#balance;
  }

  close(until: number): void {
    this.#closedUntil = Math.max(until, this.throttledUntil);
    this.#probe = undefined;
  }

  open(): void {
    this.#closedUntil = 0;
    this.#probe = undefined;
  }
}
