/** Finds the timer that a service has set under a name, so that `every` can keep or replace it. One instance serves one turn. */
import { appended, none } from "../../base/short-list.ts";
import type { TimerState } from "./node-state.ts";

export class NamedTimers {
  /** The timers with a name that the turn has set, by service. They may have been cancelled or rolled back since. */
  readonly #ofTurn = new Map<object, readonly TimerState[]>();
  readonly #table: ReadonlyMap<number, TimerState>;

  constructor(table: ReadonlyMap<number, TimerState>) {
    this.#table = table;
  }

  add(timer: TimerState): void {
    const others = this.#ofTurn.get(timer.service) ?? none;
    this.#ofTurn.set(timer.service, appended(others, timer));
  }

  /** `earlier` includes the timers that the service had before the turn. While it is asleep, those are in no table. */
  find(service: object, name: string, earlier: Iterable<TimerState>, isAsleep: boolean): TimerState | undefined {
    const isMeant = (timer: TimerState): boolean => timer.service === service && timer.timetable?.name === name;
    const isSet = (timer: TimerState): boolean => this.#table.get(timer.id) === timer;
    for (const timer of earlier) if (isMeant(timer) && (isAsleep || isSet(timer))) return timer;
    return this.#ofTurn.get(service)?.findLast((timer) => isMeant(timer) && isSet(timer));
  }
}
