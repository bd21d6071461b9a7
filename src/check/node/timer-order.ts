/**
 * Decides which timers of a node can fire next. A node fires its timers in the order in which they are due, and any
 * time may pass between two turns. So a search keeps no times, but a zone: a difference bound matrix (Dill 1989).
 * That order holds only among the timers of one owner, and those of the others may be late by any time.
 *
 * A timer of a second beside one of a day would make 86,400 zones. So a timer that is far from due is not counted down,
 * unless the search is exact. This over-approximation allows orders which cannot happen, and never hides one that can.
 */
import type { TimerState } from "../../turn/state/node-state.ts";
import { followsCalendar, nextTime } from "../../turn/state/timetable.ts";

/** A timer is far from due if another timer can fire more than this many times before it. */
const horizon = 10;
/** If a node has more timers than this, only the order in which they were set is kept. */
const maxTimers = 24;
/** Times are whole milliseconds. `x < c` is kept as `x <= c - strict`. */
const strict = 0.5;

/** A timer after a turn. */
export interface TimerChange {
  /** The timer's index before the turn, or -1 if the turn has set it. */
  readonly from: number;
  /** The minimum time from one firing to the next, or 0 if the timer fires once. The next field is the maximum. */
  readonly min: number;
  readonly max: number;
  /** The delay of a timer that the turn has set. It is undefined for a time of day. */
  readonly delay: number | undefined;
  /** Of timers that are due together, the one with the lowest rank fires first. */
  readonly rank: number;
  /** The index of the first timer that has the same owner. */
  readonly owner: number;
}

/** What a zone keeps of one timer besides its bounds. */
interface ZoneTimer {
  readonly rank: number;
  readonly owner: number;
  /** The maximum time until the timer is due. */
  readonly span: number;
  readonly period: number;
  /** Periodic timers that one turn has set stay in phase. This is the index of the first of them. */
  readonly start: number;
}

export class TimerOrder {
  /** Equal zones have the same number. */
  readonly number: number;
  readonly timers: readonly ZoneTimer[];
  /**
   * The entry in row i and column j is the maximum by which time i is later than time j. Time 0 is now, and the others
   * are the times at which the timers are due. The matrix is empty if there are too many timers.
   */
  readonly bounds: readonly number[];
  /** The indexes of the timers that can fire next. */
  readonly due: readonly number[];
  /** The memoized successors of this zone, by what a turn has done to the timers. */
  readonly next = new Map<string, TimerOrder>();

  constructor(number: number, timers: readonly ZoneTimer[], bounds: readonly number[]) {
    this.number = number;
    this.timers = timers;
    this.bounds = bounds;
    const size = timers.length + 1;
    const soonestOf = new Map<number, number>();
    this.due = [...timers.keys()].filter((at) => {
      const { span, period, owner } = timers[at]!;
      if (bounds.length > 0)
        return timers.every(
          (each, other) =>
            other === at || each.owner !== owner || bounds[(other + 1) * size + at + 1]! + tie(timers, at, other) >= 0,
        );
      const soonest = soonestOf.get(owner) ?? Infinity;
      soonestOf.set(owner, Math.min(soonest, span));
      return span < soonest || period !== 0;
    });
  }
}

/** Returns the maximum by which the timer that fires first may be due after the other one. */
function tie(timers: readonly ZoneTimer[], first: number, other: number): number {
  return timers[first]!.rank < timers[other]!.rank ? 0 : -strict;
}

/** Adds two bounds. The sum of two strict bounds is strict, and must have `strict` subtracted only once. */
function addBounds(one: number, other: number): number {
  return one % 1 !== 0 && other % 1 !== 0 ? one + other + strict : one + other;
}

/** The zones of one node. */
export class TimerOrders {
  /** Whether any zone allows orders that cannot happen. */
  isLoose = false;
  readonly #isExact: boolean;
  readonly #all = new Map<string, TimerOrder>();
  readonly none = this.#intern([], [0]);

  constructor(isExact: boolean) {
    this.#isExact = isExact;
  }

  /** Returns the zone after a turn. `fired` is the index of the timer that started the turn, or -1. */
  after(before: TimerOrder, fired: number, changes: readonly TimerChange[]): TimerOrder {
    let key = `${fired}`;
    for (const { from, min, max, delay, rank, owner } of changes)
      key += from < 0 ? ` ${delay} ${min} ${max} ${rank} ${owner},` : ` ${from} ${rank} ${owner},`;
    return before.next.getOrInsertComputed(key, () => this.#after(before, fired, changes));
  }

  #after(before: TimerOrder, fired: number, changes: readonly TimerChange[]): TimerOrder {
    // Timers that are in phase get the same value: -1 for all that this turn has set to fire after one period. Other
    // new timers each get their own.
    const startOf = ({ from, delay, max }: TimerChange, at: number): number =>
      from >= 0 ? before.timers[from]!.start : max !== 0 && delay === max ? -1 : -2 - at;
    const starts = changes.map(startOf);
    const timers = changes.map(({ from, min, max, delay, rank, owner }, at) => ({
      rank,
      owner,
      span: from >= 0 && from !== fired ? before.timers[from]!.span : from >= 0 ? max : (delay ?? max),
      period: min === max ? max : Infinity,
      start: starts.indexOf(starts[at]!),
    }));
    if (changes.length > maxTimers || before.bounds.length === 0)
      return this.#intern(timers, changes.length === 0 ? [0] : []);
    // The matrix has a row for now, for each timer before the turn, and for each timer after it.
    const old = before.timers.length + 1;
    const size = old + changes.length;
    const all: number[] = Array.from({ length: size * size }, (_, at) => {
      const row = Math.floor(at / size);
      const column = at % size;
      return row < old && column < old ? before.bounds[row * old + column]! : row === column ? 0 : Infinity;
    });
    const constrain = (time: number, other: number, by: number): void => {
      all[time * size + other] = Math.min(all[time * size + other]!, by);
    };
    if (fired >= 0) {
      constrain(fired + 1, 0, 0);
      for (const [other, { owner }] of before.timers.entries())
        if (other !== fired && owner === before.timers[fired]!.owner)
          constrain(fired + 1, other + 1, tie(before.timers, fired, other));
    }
    for (const [at, { from, min, max, delay }] of changes.entries()) {
      const time = old + at;
      if (from !== fired && from >= 0) {
        constrain(time, from + 1, 0);
        constrain(from + 1, time, 0);
        continue;
      }
      constrain(time, 0, from < 0 ? (delay ?? max) : max);
      constrain(0, time, from < 0 && delay !== undefined ? -delay : -strict);
      if (from < 0) continue;
      // Missed periods are coalesced, so the timer is next due at one of its own times. That is also a time of each
      // timer in phase with it whose period divides its own.
      constrain(from + 1, time, -min);
      const { start, period } = before.timers[from]!;
      for (const [other, each] of before.timers.entries())
        if (each.start === start && period % each.period === 0) constrain(other + 1, time, 0);
    }
    tighten(all, size);
    const kept = [0, ...changes.map((_, at) => old + at)];
    // Any time may pass before the next turn.
    const bounds = kept.flatMap((row) =>
      kept.map((column) => (row === 0 && column !== 0 ? Infinity : all[row * size + column]!)),
    );
    if (before.timers.some(({ owner }) => owner !== 0)) forgetLateness(bounds, timers);
    if (fired >= 0 && !this.#isExact) this.#loosen(bounds, timers, horizon * before.timers[fired]!.span);
    return this.#intern(timers, bounds);
  }

  /** Forgets how much of their time has passed, for timers that are more than `far` from due. */
  #loosen(bounds: number[], timers: readonly ZoneTimer[], far: number): void {
    const size = timers.length + 1;
    for (const [at, { span }] of timers.entries()) {
      const row = (at + 1) * size;
      if (far === 0 || bounds[row]! <= far) continue;
      this.isLoose = true;
      bounds[row] = span;
      for (let column = 1; column < size; column++) if (bounds[row + column]! > far) bounds[row + column] = Infinity;
    }
  }

  #intern(timers: readonly ZoneTimer[], bounds: readonly number[]): TimerOrder {
    const key = `${timers.map(({ rank, owner, span, period, start }) => `${rank} ${owner} ${span} ${period} ${start}`).join()} ${bounds.join()}`;
    return this.#all.getOrInsertComputed(key, () => new TimerOrder(this.#all.size, timers, bounds));
  }
}

/**
 * Forgets by how much a timer is overdue, and by how much it is earlier than those of other owners. Otherwise each firing of a periodic
 * timer that passes it would make a new zone.
 */
function forgetLateness(bounds: number[], timers: readonly ZoneTimer[]): void {
  const size = timers.length + 1;
  for (const [at, { owner }] of timers.entries()) {
    const row = (at + 1) * size;
    if (bounds[row]! > 0) continue;
    for (let column = 0; column < size; column++)
      if (timers[column - 1]?.owner !== owner) bounds[row + column] = Math.max(bounds[row + column]!, 0);
  }
}

/** Makes each bound as tight as the others allow, by the Floyd-Warshall algorithm. */
function tighten(bounds: number[], size: number): void {
  for (let via = 0; via < size; via++)
    for (let row = 0; row < size; row++) {
      const first = bounds[row * size + via]!;
      if (first === Infinity) continue;
      for (let column = 0; column < size; column++)
        bounds[row * size + column] = Math.min(
          bounds[row * size + column]!,
          addBounds(first, bounds[via * size + column]!),
        );
    }
}

/** Describes how a turn at the time `now` has changed the timers that had these ids. */
export function timerChanges(
  before: readonly number[],
  timers: readonly TimerState[],
  now: number,
  ownerOf: (timer: TimerState) => string,
): TimerChange[] {
  const owners = timers.map(ownerOf);
  const positions = before.length > maxTimers ? new Map(before.map((id, at) => [id, at])) : undefined;
  return timers.map((timer, at) => {
    const [min, max] = periodsOf(timer, now);
    let rank = 0;
    if (timers.length <= maxTimers) for (const { id } of timers) if (id < timer.id) rank++;
    const from = positions === undefined ? before.indexOf(timer.id) : (positions.get(timer.id) ?? -1);
    const delay = followsCalendar(timer.timetable) ? undefined : Math.ceil(timer.dueAt - now);
    return { from, min, max, delay, rank, owner: owners.indexOf(owners[at]!) };
  });
}

/** This many consecutive times of a schedule are compared. */
const samples = 32;
const periodsOfSchedules = new Map<string, readonly [number, number]>();

function periodsOf({ periodMs, timetable }: TimerState, now: number): readonly [min: number, max: number] {
  const { cron, months } = timetable ?? {};
  if (months !== undefined) return [28 * 86_400_000 * months, 31 * 86_400_000 * months];
  if (cron === undefined) return [Math.ceil(periodMs), Math.ceil(periodMs)];
  return periodsOfSchedules.getOrInsertComputed(cron, () => {
    const times = [nextTime({ cron }, now)];
    while (times.length < samples) times.push(nextTime({ cron }, times.at(-1)!));
    const all = times.slice(1).map((time, at) => time - times[at]!);
    return [Math.min(...all), Math.max(...all)];
  });
}
