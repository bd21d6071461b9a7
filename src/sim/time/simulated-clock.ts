/**
 * The clocks of one machine: a monotonic clock that runs a little fast or slow and stands still while the machine
 * sleeps, and a wall clock that is wrong and may be set. The driver reads them with the same code as a real machine's
 * (driver/machine-clock.ts).
 */
import type { MachineTime } from "../../driver/machine-clock.ts";
import type { Timeline } from "./timeline.ts";

export interface ClockSetting {
  /** How many ms pass on the machine's clocks in one ms of true time. */
  readonly rate: number;
  /** How far its wall clock is from `epochMs` when the world begins. */
  readonly offsetMs: number;
  /** What a right wall clock shows when the world begins. Default 1,700,000,000,000. */
  readonly epochMs?: number;
  /** The monotonic clock counts whole milliseconds. */
  readonly isWhole?: boolean;
}

export class SimulatedClock implements MachineTime {
  readonly uptimeGrainMs = 1_000;
  readonly #timeline: Timeline;
  readonly rate: number;
  readonly #epochMs: number;
  readonly #isWhole: boolean;
  #offsetMs: number;
  #sleptMs = 0;

  constructor(timeline: Timeline, { rate, offsetMs, epochMs = 1_700_000_000_000, isWhole = false }: ClockSetting) {
    this.#timeline = timeline;
    this.rate = rate;
    this.#offsetMs = offsetMs;
    this.#epochMs = epochMs;
    this.#isWhole = isWhole;
  }

  monotonicMs(): number {
    const ms = (this.#timeline.nowMs - this.#sleptMs) * this.rate + 1_000;
    return this.#isWhole ? Math.floor(ms) : ms;
  }

  wallMs(): number {
    return Math.floor(this.#epochMs + this.#offsetMs + this.#timeline.nowMs * this.rate);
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
