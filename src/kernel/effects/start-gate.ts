/**
 * Says when the next try of an effect, or of one of its lanes, may start. Rates are kept with a sliding-window log of the
 * starts. `Throttled` closes the gate like a circuit breaker: when its time is over, one try probes the provider.
 *
 * Times are ms since the start of the process.
 */
import type { NodePart } from "../../base/part.ts";
import { Queue } from "../../base/queue.ts";
import type { Rate } from "../../service/effect.ts";

/** A probe that has run this long without being throttled opens the gate, because a try may run for days. */
const probeMs = 1_000;

/** The share of a rate that one part of a node may use. */
export function shareOfRate({ count, perMs }: Rate, part: NodePart | undefined): Rate {
  if (part === undefined) return { count, perMs };
  if (count < part.count) return { count: 1, perMs: Math.ceil((perMs * part.count) / count) };
  return { count: Math.floor(count / part.count) + (part.index < count % part.count ? 1 : 0), perMs };
}

export class StartGate {
  readonly #windows: readonly (Rate & { readonly starts: Queue<number> })[];
  /** How many tries have passed the gate and have not started yet. */
  #passed = 0;
  /** 0 unless the provider has throttled, and no probe has succeeded since. */
  #closedUntil = 0;
  #probe: object | undefined;

  constructor(rates: readonly Rate[]) {
    this.#windows = rates.map((rate) => ({ ...rate, starts: new Queue<number>() }));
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
      while (starts.length > 0 && starts.peek()! + perMs <= now) starts.shift();
      const surplus = starts.length + this.#passed - count;
      if (surplus >= 0) at = Math.max(at, (starts.at(surplus) ?? Infinity) + perMs);
    }
    return at;
  }

  /** From this time on the gate is like a new one, unless it is used again. */
  get idleAt(): number {
    let at = this.#closedUntil;
    for (const { perMs, starts } of this.#windows)
      if (starts.length > 0) at = Math.max(at, starts.at(starts.length - 1)! + perMs);
    return at;
  }

  pass(run: object, now: number): void {
    this.#passed++;
    if (this.#closedUntil === 0) return;
    this.#probe = run;
    this.#closedUntil = now + probeMs;
  }

  /** Call it once for each try that has passed. `now` is undefined if the try will not start after all. */
  started(now: number | undefined): void {
    this.#passed--;
    if (now !== undefined) for (const { starts } of this.#windows) starts.push(now);
  }

  ended(run: object): void {
    if (run === this.#probe) this.open();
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
