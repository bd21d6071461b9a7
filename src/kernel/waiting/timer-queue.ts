/**
 * Finds the timer that is due next, with a binary heap of (due time, id). This queue is not durable: the durable timers
 * are in a table of the node's state. An entry whose timer was cancelled or set to another time is skipped when it
 * comes up, or is removed earlier by `compact`.
 */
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

export class TimerQueue<Entry extends DueEntry = DueEntry> {
  readonly #entries: Entry[] = [];
  /** The due time of the next entry, or Infinity if there is none. */
  dueAt = Infinity;

  push(entry: Entry): void {
    const entries = this.#entries;
    let at = entries.length;
    entries.push(entry);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!isDueBefore(entry, entries[parent]!)) break;
      entries[at] = entries[parent]!;
      at = parent;
    }
    entries[at] = entry;
    if (at === 0) this.dueAt = entry.dueAt;
  }

  clear(): void {
    this.#entries.length = 0;
    this.dueAt = Infinity;
  }

  /**
   * Removes outdated entries once they are most of the queue. Otherwise the entry of a cancelled timer would stay until its due
   * time, which may be years away. The cost is constant for each entry that was added.
   */
  compact(timers: ReadonlyMap<number, DueEntry>): void {
    if (this.#entries.length > 2 * timers.size) this.dropOutdated(timers);
  }

  dropOutdated(timers: ReadonlyMap<number, DueEntry>): void {
    const current = this.#entries.filter((entry) => isUpToDate(entry, timers));
    this.clear();
    for (const entry of new Map(current.map((each) => [each.id, each])).values()) this.push(entry);
  }

  get next(): Entry | undefined {
    return this.#entries[0];
  }

  get length(): number {
    return this.#entries.length;
  }

  /** The entries that are due by this time, in no order. It visits hardly any others. */
  *dueBy(time: number): Iterable<Entry> {
    const places = [0];
    for (let at = places.pop(); at !== undefined; at = places.pop()) {
      const entry = this.#entries[at];
      if (entry === undefined || entry.dueAt > time) continue;
      yield entry;
      places.push(2 * at + 1, 2 * at + 2);
    }
  }

  /** Returns the first entries in order, without removing them. */
  first(max: number): Entry[] {
    const found: Entry[] = [];
    while (found.length < max && this.#entries.length > 0) found.push(this.shift()!);
    for (const entry of found) this.push(entry);
    return found;
  }

  shift(): Entry | undefined {
    const entries = this.#entries;
    const first = entries[0];
    const last = entries.pop();
    if (entries.length > 0) this.#sink(last!);
    this.dueAt = entries[0]?.dueAt ?? Infinity;
    return first;
  }

  /** Puts the entry in place of the first, and moves it down to where it belongs. */
  #sink(last: Entry): void {
    const entries = this.#entries;
    let at = 0;
    for (;;) {
      let child = at * 2 + 1;
      if (child >= entries.length) break;
      if (child + 1 < entries.length && isDueBefore(entries[child + 1]!, entries[child]!)) child++;
      if (!isDueBefore(entries[child]!, last)) break;
      entries[at] = entries[child]!;
      at = child;
    }
    entries[at] = last;
  }
}
