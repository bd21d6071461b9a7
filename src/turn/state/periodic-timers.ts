/** Finds the periodic timers of a service, so that `every` can keep or replace one. One instance serves one turn. */
import { appended, none } from "../../base/short-list.ts";
import type { TimerState } from "./node-state.ts";

export class PeriodicTimers {
  /** The timers that the turn has set or cancelled, by service. That may have been rolled back since. */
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
  of(service: object, earlier: Iterable<TimerState>, isAsleep: boolean): ServiceTimers {
    const timers = { set: new Set<TimerState>(), cancelled: new Set<TimerState>() };
    const isInTable = (timer: TimerState): boolean => this.#table.get(timer.id) === timer;
    for (const timer of earlier)
      if (timer.service === service && timer.periodMs > 0 && (isAsleep || isInTable(timer))) timers.set.add(timer);
    for (const timer of this.#ofTurn.get(service) ?? none)
      if (!timers.set.has(timer)) timers[isInTable(timer) ? "set" : "cancelled"].add(timer);
    return timers;
  }
}

/** The periodic timers that a service has, and those that it has had earlier in this turn. */
export type ServiceTimers = Readonly<Record<"set" | "cancelled", ReadonlySet<TimerState>>>;
