/**
 * The entry of a sleeping key's timer has only whole milliseconds. To find the first of the timers that are due within one millisecond,
 * all their keys have to wake. If they do not fit into memory together, they would wake and fall asleep for ever. So once that has been
 * seen, each further key of that millisecond fires its first timer as soon as it has woken.
 */
import { type DueEntry, isDueBefore } from "../../base/collections/timer-queue.ts";

/** So few keys always fit. If one of them falls asleep again, it has another reason. */
const minCrowd = 100;
const maxCountedMilliseconds = 10_000;

interface Millisecond {
  /** How many keys have woken with a first timer that was due within it. */
  wokenKeys: number;
  isCrowded: boolean;
}

export class CrowdedMilliseconds {
  readonly #seen = new Map<number, Millisecond>();

  /** Returns the entries for the timers that one turn has set or woken. Only those of a woken key can be overdue by a fraction. */
  entriesOf(timers: readonly DueEntry[], now: number): readonly DueEntry[] {
    let first = timers[0]!;
    for (const timer of timers) if (isDueBefore(timer, first)) first = timer;
    const ms = Math.floor(first.dueAt);
    if (first.dueAt > now || first.dueAt === ms || !this.#countWaking(ms).isCrowded) return timers;
    return timers.map((timer) => (timer === first ? { dueAt: ms - 1, id: timer.id, exactAt: timer.dueAt } : timer));
  }

  /** Call it when keys have left the heap, with the entry of the first timer of each. */
  fellAsleep(timers: readonly DueEntry[]): void {
    for (const { dueAt } of timers) {
      // After a change of the clock, an entry may be up to a millisecond before the millisecond of its timer.
      for (const ms of [Math.floor(dueAt), Math.ceil(dueAt)]) {
        const seen = this.#seen.get(ms);
        if (seen !== undefined && seen.wokenKeys > minCrowd) seen.isCrowded = true;
      }
    }
  }

  #countWaking(ms: number): Millisecond {
    if (this.#seen.size > maxCountedMilliseconds) this.#seen.clear();
    const seen = this.#seen.getOrInsert(ms, { wokenKeys: 0, isCrowded: false });
    seen.wokenKeys++;
    return seen;
  }
}
