/**
 * Finds the timer that is due next, with a binary heap of (due time, id). This queue is not durable: the durable timers
 * are in a table of the node's state. An entry whose timer was cancelled or set to another time is skipped when it
 * comes up, or is removed earlier by `compact`.
 */
import { DueHeap } from "./due-heap.ts";

export interface DueEntry {
  readonly dueAt: number;
  readonly id: number;
  /** The timer's own due time, if the entry stands at an earlier position (crowded-milliseconds.ts). */
  readonly exactAt?: number;
}

/** A timer's own object may change, and must not be kept in memory by a queue. */
export function copyOfEntry({ dueAt, id, exactAt }: DueEntry): DueEntry {
  return exactAt === undefined ? { dueAt, id } : { dueAt, id, exactAt };
}

/** False if the entry's timer is gone, or was set to another time. */
export function isUpToDate({ dueAt, id, exactAt }: DueEntry, timers: ReadonlyMap<number, DueEntry>): boolean {
  return timers.get(id)?.dueAt === (exactAt ?? dueAt);
}

export const isDueBefore = (a: DueEntry, b: DueEntry): boolean =>
  a.dueAt < b.dueAt || (a.dueAt === b.dueAt && a.id < b.id);

export class TimerQueue<Entry extends DueEntry = DueEntry> extends DueHeap<Entry> {
  constructor() {
    super(isDueBefore);
  }

  /**
   * Removes outdated entries once they are most of the queue. Otherwise the entry of a cancelled timer would stay until its due
   * time, which may be years away. The cost is constant for each entry that was added.
   */
  compact(timers: ReadonlyMap<number, DueEntry>): void {
    if (this.length <= 2 * timers.size) return;
    const current = this.items.filter((entry) => isUpToDate(entry, timers));
    this.clear();
    for (const entry of new Map(current.map((each) => [each.id, each])).values()) this.add(entry);
  }
}
