/**
 * Finds the sleeping key whose timer is due first. A key wakes before any later timer fires, so timers keep their order.
 *
 * A change of the clock moves timers, but files do not change. So an entry only promises that its timer is not due earlier. A key that
 * wakes too early follows the changes then, and gets a new entry when it falls asleep again.
 *
 * The timers of a damaged block are passed over, so that they hold up no others.
 */
import type { MaceKenError } from "../../base/error.ts";
import { Queue } from "../../base/queue.ts";
import type { SleepState, SortedState, StoredShift } from "../state/key-tables.ts";
import type { NodeState, TimerState } from "../state/node-state.ts";
import { afterAllTimers, decodeTexts, timeInTimerKey, timerKey } from "./sleeper-format.ts";
import type { OnDamage, SortedStore } from "./sorted-store.ts";
import { followsCalendar } from "../state/timetable.ts";

/** How many entries are read at once. */
const readAhead = 100;

export interface SleepingTimer {
  /** The key of its entry, and the name of the key that has set it. */
  readonly entry: string;
  readonly name: string;
  readonly dueAt: number;
  readonly id: number;
}

export class SleepingTimers {
  readonly #store: SortedStore;
  readonly #damaged: OnDamage;
  readonly #next = new Queue<SleepingTimer>();
  /** Where reading goes on behind `#next`. */
  #from = afterAllTimers;
  /** What `#next` was read for. */
  #files: SortedState["files"] | undefined;
  #shifts: SleepState["shifts"] | undefined;

  /** Entries from this key on may have been passed over. */
  damagedFrom = afterAllTimers;

  /** Entries before this key are not read. */
  #begin: string;

  constructor(store: SortedStore, damaged: (error: MaceKenError) => void, begin = "") {
    this.#begin = begin;
    this.#store = store;
    this.#damaged = (error, from) => {
      if (from < this.damagedFrom) this.damagedFrom = from;
      damaged(error);
    };
  }

  /** The first timer of each sleeping key, in order. It reads lazily. `damaged`: see `SortedStore.scan`. */
  static *all(
    store: Pick<SortedStore, "scan">,
    { sleep }: NodeState,
    from = sleep!.timersFrom,
    damaged?: OnDamage,
  ): Iterable<SleepingTimer> {
    const shiftMs = earliestShiftMs(sleep!.shifts);
    for (const [entry, bytes] of store.scan({ from, below: afterAllTimers }, damaged)) {
      const { dueAt, id } = timeInTimerKey(entry);
      yield { entry, name: decodeTexts(bytes)[0]!, dueAt: dueAt + shiftMs, id };
    }
  }

  /** Call it only between turns. Errors: those of a disk. */
  first(state: NodeState): SleepingTimer | undefined {
    const { sleep, sorted } = state;
    if (sleep === undefined) return undefined;
    if (sorted!.files !== this.#files || sleep.shifts !== this.#shifts) {
      this.#files = sorted!.files;
      this.#shifts = sleep.shifts;
      this.#from = sleep.timersFrom > this.#begin ? sleep.timersFrom : this.#begin;
      this.damagedFrom = afterAllTimers;
      this.#next.clear();
    }
    while (this.#next.length > 0 && this.#store.buffer!.hasTombstone(this.#next.peek()!.entry)) this.#next.shift();
    if (this.#next.length === 0 && this.#from !== afterAllTimers) this.#readMore(state);
    return this.#next.peek();
  }

  /** Goes on behind the timer that `first` has returned, although its entry stays. */
  pass(): void {
    this.#begin = `${this.#next.shift()!.entry}\0`;
  }

  #readMore(state: NodeState): void {
    for (const timer of SleepingTimers.all(this.#store, state, this.#from, this.#damaged)) {
      this.#next.push(timer);
      this.#from = `${timer.entry}\0`;
      if (this.#next.length === readAhead) return;
    }
    this.#from = afterAllTimers;
  }
}

/** The entry for the first of a key's timers; undefined if there are none. */
export function firstTimerOf(
  name: string,
  timers: readonly TimerState[],
  shifts: readonly StoredShift[],
): SleepingTimer | undefined {
  const shiftMs = earliestShiftMs(shifts);
  const keys = timers.map(({ dueAt, id }) => timerKey(dueAt - shiftMs, id));
  if (keys.length === 0) return undefined;
  const entry = keys.reduce((a, b) => (a < b ? a : b));
  const { dueAt, id } = timeInTimerKey(entry);
  return { entry, name, dueAt: dueAt + shiftMs, id };
}

/** The most that the changes have moved any timer towards the past, as a number that is not positive. */
function earliestShiftMs(shifts: readonly StoredShift[]): number {
  return shifts.reduce((sum, { ms, olderMs }) => sum + Math.min(0, ms, olderMs), 0);
}

/** By how much a change of the clock moves a timer. One that is due at a time of the calendar stays. */
export function shiftOf(timer: TimerState, { olderId, olderMs, ms }: StoredShift): number {
  if (followsCalendar(timer.timetable)) return 0;
  return timer.id <= olderId ? olderMs : ms;
}

export function followShifts(timer: TimerState, shifts: readonly StoredShift[]): void {
  for (const shift of shifts) timer.dueAt += shiftOf(timer, shift);
}
