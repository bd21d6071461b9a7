/**
 * Lets a paused node finish work, for as long as that frees memory. Outcomes of effects usually do, but their handlers may also allocate.
 * So turns may add a little, and get another allowance only if a full garbage collection then finds that the heap has grown by
 * less than half of that since its lowest point in this pause.
 */
import { type HeapLimits, type HeapPressure, inMargin } from "./heap-pressure.ts";

/** Shares of the margin: what turns may add between two measurements, and where even that would endanger the next start. */
const allowanceShare = 0.03;
const ceilingShare = 0.55;

export class FinishingAllowance {
  readonly #pressure: HeapPressure;
  readonly #measure: () => void;
  readonly #allowanceBytes: number;
  readonly #ceilingBytes: number;
  /** The least that was in use during this pause. */
  #minBytes = Infinity;
  /** The kernel's `addedBytes` at which the allowance is used up. Undefined once that has been judged. */
  #endsAtBytes: number | undefined;

  /** `measure` collects all garbage, and updates `pressure`. */
  constructor(limits: HeapLimits, pressure: HeapPressure, measure: () => void) {
    this.#pressure = pressure;
    this.#measure = measure;
    this.#allowanceBytes = allowanceShare * (limits.heapBytes - limits.fullBytes);
    this.#ceilingBytes = inMargin(limits, ceilingShare);
  }

  /** Call it at each check. `isStartCritical`: work is paused because the next start would hardly fit. */
  allows(addedBytes: number, isStartCritical: boolean): boolean {
    const pressure = this.#pressure;
    if (pressure.level !== "critical" && !isStartCritical) {
      this.#minBytes = Infinity;
      this.#endsAtBytes = undefined;
      return false;
    }
    const isUsedUp = addedBytes >= (this.#endsAtBytes ?? Infinity);
    if (isUsedUp) this.#endsAtBytes = undefined;
    if (isUsedUp || pressure.liveBytes === Infinity) this.#measure();
    this.#minBytes = Math.min(this.#minBytes, pressure.liveBytes);
    if (pressure.liveBytes < Math.min(this.#minBytes + this.#allowanceBytes / 2, this.#ceilingBytes))
      this.#endsAtBytes ??= addedBytes + this.#allowanceBytes;
    return this.#endsAtBytes !== undefined;
  }
}
