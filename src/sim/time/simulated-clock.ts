/**
 * The clocks of one machine: a monotonic clock that runs a little fast or slow and stands still while the machine
 * sleeps, and a wall clock that is wrong and may be set. The driver reads them with the same code as a real machine's
 * (driver/machine-clock.ts).
 */
import type { MachineTime } from "../../driver/machine-clock.ts";
import type { Timeline } from "./timeline.ts";

export class SimulatedClock implements MachineTime {
  /** What a right wall clock shows when the world begins. */
  static readonly epochMs = 1_700_000_000_000;
  readonly uptimeGrainMs = 1_000;
  readonly #timeline: Timeline;
  /** How many ms pass on this machine's clocks in one ms of true time. */
  readonly rate: number;
  /** The wall clock's error. */
  #offsetMs: number;
  #sleptMs = 0;

  constructor(timeline: Timeline, { rate, offsetMs }: { readonly rate: number; readonly offsetMs: number }) {
    this.#timeline = timeline;
    this.rate = rate;
    this.#offsetMs = offsetMs;
  }

  monotonicMs(): number {
    return (this.#timeline.nowMs - this.#sleptMs) * this.rate + 1_000;
  }

  wallMs(): number {
    return Math.floor(SimulatedClock.epochMs + this.#offsetMs + this.#timeline.nowMs * this.rate);
  }

  uptimeMs(): number {
    return this.#timeline.nowMs * this.rate + 1_000;
  }

  /** Sets the wall clock forward or back. */
  jump(byMs: number): void {
    this.#offsetMs += byMs;
  }

  /** The machine has slept, and its monotonic clock stood still during that time. */
  slept(ms: number): void {
    this.#sleptMs += ms;
  }
}
