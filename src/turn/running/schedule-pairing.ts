/**
 * Pairs the times of two schedules, so that an edit can be read as a move of each firing. The *cycle* of a cron expression is the unit of
 * the calendar after which it repeats. Two schedules with equally many times in a cycle are paired by rank, each in its own time zone.
 */
import { type CalendarUnit, calendarUnits, cycleOf } from "../../service/cron-expression.ts";
import { momentOf, nextTime, readingAt, type Timetable } from "../state/timetable.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/** Denser schedules are paired by distance, so that an edit takes a bounded time. */
const maxTimesInCycle = 64;
/** A fifth Monday in February can take this long. */
const maxGapMs = 41 * 366 * dayMs;

const maxLengthMs: Readonly<Record<CalendarUnit, number>> = {
  minute: 60_000,
  hour: hourMs,
  day: dayMs,
  week: 7 * dayMs,
  month: 31 * dayMs,
  year: 366 * dayMs,
};

/** A shorter move may cross the end of a cycle: from 23:30 to 0:30 is an hour later, and not 23 hours earlier. */
const shortMoveMs: Readonly<Record<CalendarUnit, number>> = {
  minute: 15_000,
  hour: hourMs / 4,
  day: 6 * hourMs,
  week: 42 * hourMs,
  month: 12 * hourMs,
  year: 12 * hourMs,
};

/** The last time before the given one; -Infinity if there is none. */
export function previousTime(timetable: Timetable, before: number): number {
  return cached(["previous", timetable, before], () => {
    let spanMs = 1.5 * maxLengthMs[cycleOf(timetable.cron!)];
    while (nextTime(timetable, before - spanMs) >= before) {
      if (spanMs > maxGapMs) return -Infinity;
      spanMs *= 2;
    }
    // A binary search: `found` is a time of the schedule, and none lies between `limit` and `before`.
    let found = nextTime(timetable, before - spanMs);
    let limit = before;
    while (nextTime(timetable, found) < before) {
      const middle = Math.floor((found + limit) / 2);
      const next = nextTime(timetable, middle);
      if (next < before) found = next;
      else limit = middle;
    }
    return found;
  });
}

/** The time of `to` that stands for this time of `from`. Undefined unless both fire equally often in their cycle, or in the given unit. */
export function partnerByRank(from: Timetable, to: Timetable, time: number, given?: CalendarUnit): number | undefined {
  if (time === -Infinity) return undefined;
  return cached(["partner", from, to, time, given], () => {
    const cycles = [cycleOf(from.cron!), cycleOf(to.cron!)];
    const unit = given ?? calendarUnits.findLast((each) => cycles.includes(each))!;
    // An hourly schedule keeps its rhythm, whatever the local clock says.
    const isLocal = unit !== "minute" && unit !== "hour";
    const [start, end] = boundsOf(unit, isLocal ? readingAt(from, time) : time);
    const timesOf = (each: Timetable): number[] =>
      isLocal ? timesBetween(each, momentOf(each, start), momentOf(each, end)) : timesBetween(each, start, end);
    const before = timesOf(from);
    const after = timesOf(to);
    const count = before.length;
    const ranked = after[before.indexOf(time)];
    if (ranked === undefined || count !== after.length || count > maxTimesInCycle) return undefined;
    const nearest = nearestTime(to, time);
    // Across the date line, the same date can be more than a day away.
    if (nearest === ranked || Math.abs(ranked - time) >= end - start) return nearest;
    const limitMs = shortMoveMs[unit] / (from.timeZone === to.timeZone ? count : 1);
    // The 28th is close to the 1st only in February, so two cycles are compared.
    const olds = timesFrom(from, time, 2 * count);
    const isShortMove = timesFrom(to, nearest, 2 * count).every((each, at) => Math.abs(each - olds[at]!) < limitMs);
    return isShortMove ? nearest : ranked;
  });
}

/** The nearest time of `to`, if that is less than half an interval of the old schedule away. */
export function partnerByDistance(to: Timetable, time: number, intervalMs: number): number | undefined {
  if (time === -Infinity) return undefined;
  const nearest = nearestTime(to, time);
  return 2 * Math.abs(nearest - time) < intervalMs ? nearest : undefined;
}

function nearestTime(timetable: Timetable, time: number): number {
  const earlier = previousTime(timetable, time);
  const later = nextTime(timetable, time - 1);
  return time - earlier < later - time ? earlier : later;
}

function timesFrom(timetable: Timetable, first: number, count: number): number[] {
  const times = [first];
  while (times.length < count) times.push(nextTime(timetable, times.at(-1)!));
  return times;
}

/** Without `end` itself. Stops at one more than `maxTimesInCycle`. */
export function timesBetween(timetable: Timetable, start: number, end: number): number[] {
  const times: number[] = [];
  let time = nextTime(timetable, start - 1);
  while (time < end && times.length <= maxTimesInCycle) {
    times.push(time);
    time = nextTime(timetable, time);
  }
  return times;
}

/** The readings of a clock at which the unit around this reading begins and ends. A week begins on Monday. */
function boundsOf(unit: CalendarUnit, reading: number): [start: number, end: number] {
  const date = new Date(reading);
  const year = date.getUTCFullYear();
  if (unit === "year") return [Date.UTC(year), Date.UTC(year + 1)];
  if (unit === "month") return [Date.UTC(year, date.getUTCMonth()), Date.UTC(year, date.getUTCMonth() + 1)];
  const lengthMs = maxLengthMs[unit];
  const monday = Date.UTC(1969, 11, 29);
  const start = monday + Math.floor((reading - monday) / lengthMs) * lengthMs;
  return [start, start + lengthMs];
}

/** A cache, because all keys of a kind make the same edit. It takes an edit from several milliseconds to 0.1. */
const results = new Map<string, unknown>();
const maxResults = 4_096;

function cached<T>(question: readonly unknown[], compute: () => T): T {
  if (results.size >= maxResults) results.clear();
  return results.getOrInsertComputed(JSON.stringify(question), compute) as T;
}
