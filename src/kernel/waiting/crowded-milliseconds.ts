/**
 * The entry of a sleeping key's timer has only whole milliseconds. To find the first of the timers that are due within one millisecond,
 * all their keys would have to wake, and they may not fit into memory together. So only the first hundred are sorted by their fractions.
 * Each further key fires its first timer as soon as it has woken.
 */
import { type DueEntry, isDueBefore } from "./timer-queue.ts";

const maxSortedKeys = 100;
const maxCountedMilliseconds = 10_000;

export class CrowdedMilliseconds {
  /** By millisecond: how many keys have woken with a first timer that was due within it. */
  readonly #wokenKeys = new Map<number, number>();

  /** Returns the entries for the timers that one turn has set or woken. Only those of a woken key can be overdue by a fraction. */
  entriesOf(timers: readonly DueEntry[], now: number): readonly DueEntry[] {
    let first = timers[0]!;
    for (const timer of timers) if (isDueBefore(timer, first)) first = timer;
    const ms = Math.floor(first.dueAt);
    if (first.dueAt > now || first.dueAt === ms || this.#count(ms) <= maxSortedKeys) return timers;
    return timers.map((timer) => (timer === first ? { dueAt: ms - 0.5, id: timer.id, exactAt: timer.dueAt } : timer));
  }

  #count(ms: number): number {
    if (this.#wokenKeys.size > maxCountedMilliseconds) this.#wokenKeys.clear();
    const count = (this.#wokenKeys.get(ms) ?? 0) + 1;
    this.#wokenKeys.set(ms, count);
    return count;
  }
}
