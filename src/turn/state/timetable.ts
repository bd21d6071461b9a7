/**
 * Schedules of periodic timers: when they fire, in which time zone, and under which name. croner finds the next
 * reading of the local clock that fits; this file finds its moment, also where the clocks change. A time is computed once,
 * in the turn that sets the timer, and stored.
 */
import { Cron, CronPattern } from "croner";
import { type DurationLike, millisecondsOf } from "../../base/duration.ts";
import { MaceKenError } from "../../base/error.ts";
import { validateOptions } from "../../base/options.ts";
import { cronMode as mode, cronProblem, misreadingOf, rewrittenCron } from "../../service/cron-expression.ts";
import type { Schedule } from "../../service/turn-context.ts";

/** What a timer keeps of its schedule, beside its period. */
export interface Timetable {
  /** Only one timer of a service has this name. */
  readonly name?: string;
  readonly cron?: string;
  readonly timeZone?: string;
  /** It repeats after so many calendar months, counted from `from`. If the program has given none, `since` has the time of the call. */
  readonly months?: number;
  readonly from?: number;
  readonly since?: number;
  /** Each missed time fires. */
  readonly catchUp?: true;
}

/** Whether the timer is due at times of the calendar, and not after a period. */
export function followsCalendar(timetable: Timetable | undefined): timetable is Timetable {
  return timetable?.cron !== undefined || timetable?.months !== undefined;
}

export function isSameSchedule(first: Planned, second: Planned): boolean {
  const fields = ["cron", "months", "from", "timeZone", "catchUp"] as const;
  if (fields.some((field) => first.timetable?.[field] !== second.timetable?.[field])) return false;
  return followsCalendar(first.timetable) || first.periodMs === second.periodMs;
}

/** What a cron timer with a name or a predecessor keeps until it fires, so that an edit can continue its schedule (running/edited-schedules.ts). */
export interface FirstFiring {
  readonly dueAt: number;
  /** Absent if the timer continues no other. */
  readonly position?: SchedulePosition;
  /** The owed firings that follow this one. */
  readonly owed?: readonly OwedFiring[];
}

/** How far a timer, with those that it has replaced, has come in a schedule. */
export interface SchedulePosition {
  readonly timetable: Timetable;
  /** The first time of that schedule that has not fired. */
  readonly slot: number;
  /** False if the earlier times have passed before the first timer was set. */
  readonly hasFired: boolean;
}

/** A time of a schedule that had passed when the timer got that schedule, and when it fires instead. */
export interface OwedFiring {
  readonly slot: number;
  readonly dueAt: number;
}

export interface Planned {
  readonly dueAt: number;
  /** For a cron expression, this is the time between its next two firings. It is only shown, and does not schedule anything. */
  readonly periodMs: number;
  readonly timetable?: Timetable | undefined;
}

const scheduleTypes = {
  cron: "a string",
  months: "a number",
  years: "a number",
  from: ["a number", "an object"],
  timeZone: "a string",
  periodMs: "anything",
  name: "a string",
  catchUp: "a boolean",
} as const;

interface GivenSchedule extends Pick<Timetable, "name" | "cron" | "timeZone" | "months"> {
  readonly years?: number;
  readonly from?: number | Date;
  readonly periodMs?: DurationLike;
  readonly catchUp?: boolean;
}

/** Errors: MK_TIMER_PERIOD. */
export function plan(schedule: Schedule<DurationLike>, now: number): Planned {
  validateOptions("a schedule", schedule, scheduleTypes, "MK_TIMER_PERIOD");
  const { name, cron, months, years, from, timeZone, periodMs: period, catchUp } = schedule as GivenSchedule;
  if (name === "") throw new MaceKenError("MK_TIMER_PERIOD", "the name of a timer must not be empty");
  const count = months ?? years;
  const hasSeveral = [period, cron, months, years].filter((each) => each !== undefined).length > 1;
  if (
    hasSeveral ||
    (count === undefined && from !== undefined) ||
    ((cron ?? count) === undefined && timeZone !== undefined)
  )
    throw new MaceKenError(
      "MK_TIMER_PERIOD",
      "a schedule has either `periodMs`, or `cron` and its `timeZone`, or `months` or `years` with their `from` and `timeZone`",
    );
  const common: Timetable = { ...(name !== undefined && { name }), ...(catchUp === true && { catchUp }) };
  if ((cron ?? count) === undefined) {
    const periodMs = millisecondsOf(period!);
    return { dueAt: now + periodMs, periodMs, timetable: Object.keys(common).length === 0 ? undefined : common };
  }
  const times =
    cron === undefined ? monthsOf(count!, years === undefined ? 1 : 12, from, now) : { cron: rewrittenCron(cron) };
  const timetable = { ...common, ...times, timeZone: timeZone?.trim() ?? "UTC" };
  const dueAt = nextTime(timetable, now);
  return { dueAt, periodMs: Math.max(1, nextTime(timetable, dueAt) - dueAt), timetable };
}

const maxMonths = 1200;
/** The end of the year 9999. */
const maxFromMs = 253_402_300_800_000;

function monthsOf(count: number, monthsInUnit: number, given: number | Date | undefined, now: number): Timetable {
  const months = count * monthsInUnit;
  const remedy = "Write a schedule such as { months: 1, from: this.turn.now() }.";
  if (!Number.isInteger(count) || months < 1 || months > maxMonths)
    throw new MaceKenError(
      "MK_TIMER_PERIOD",
      `a timer repeats after whole months or years, up to 100 years, not ${count}`,
      { remedy },
    );
  if (given === undefined) return { months, since: now };
  const from = given instanceof Date ? given.getTime() : given;
  if (typeof from !== "number" || !(from >= 0 && from < maxFromMs))
    throw new MaceKenError("MK_TIMER_PERIOD", "`from` must be a Date since 1970, or its milliseconds", { remedy });
  return { months, from };
}

/** The names of three letters that mean what they say. Intl takes many more, each for one of the places that use it. */
const plainZones = /^(?:UTC|UCT|GMT|[CEMW]ET|PRC|RO[CK])$/i;
const zoneRemedy = 'Name the time zone by a city, such as "Europe/London" or "America/New_York", or write "UTC".';

/** Errors: MK_TIMER_PERIOD for a valid schedule that would fire at other times than its author means, unless `isStored`. */
export function refuseMisreading(
  { timetable: { cron, timeZone = "UTC" } = {} }: Planned,
  isStored: () => boolean,
): void {
  const misreading = cron && misreadingOf(cron);
  const isAbbreviation = /^[a-z]{3}$/i.test(timeZone) && !plainZones.test(timeZone);
  if ((misreading === undefined && !isAbbreviation) || isStored()) return;
  if (misreading !== undefined) throw new MaceKenError("MK_TIMER_PERIOD", misreading);
  const message = `the time zone "${timeZone}" is an abbreviation, which may stand for another place, or leave out daylight saving time`;
  throw new MaceKenError("MK_TIMER_PERIOD", message, { remedy: zoneRemedy });
}

/** The first time after `now`. `Schedule` says what happens when the clocks change. Errors: MK_TIMER_PERIOD. */
export function nextTime(timetable: Timetable, now: number): number {
  if (timetable.months !== undefined) return nextMonthlyTime(timetable, now);
  const { cron = "", timeZone = "UTC" } = timetable;
  const key = `${now} ${timeZone} ${cron}`;
  const cached = recent.get(key);
  if (cached !== undefined) return cached;
  if (recent.size >= maxRecent) recent.clear();
  const time = findNextTime(cron, timeZone, now);
  recent.set(key, time);
  return time;
}

/** A cache, because the model checker asks for the same few times again and again. */
const recent = new Map<string, number>();
const maxRecent = 64;

function findNextTime(cron: string, timeZone: string, now: number): number {
  let time: number;
  try {
    const zone = zoneOf(timeZone);
    const readings = new Cron(cron, { utcOffset: 0, paused: true, mode });
    const nextReading: NextReading = (after) => readings.nextRun(new Date(after))?.getTime() ?? Infinity;
    const namesEveryHour = new CronPattern(cron, undefined, { mode }).hour.every(Boolean);
    time = namesEveryHour ? nextIntervalTime(nextReading, zone, now) : nextFixedTime(nextReading, zone, now);
  } catch (error) {
    throw new MaceKenError(
      "MK_TIMER_PERIOD",
      `"${cron}" in ${timeZone} is no schedule: ${cronProblem(cron, error)}`,
      /time zone/.test(String(error)) ? { remedy: zoneRemedy } : {},
    );
  }
  if (time === Infinity) throw new MaceKenError("MK_TIMER_PERIOD", `"${cron}" never comes`);
  return time;
}

/** Each time is counted from the first, so a day that a shorter month lacks comes back afterwards. */
function nextMonthlyTime({ months = 1, since, from = since!, timeZone = "UTC" }: Timetable, now: number): number {
  let zone: Zone;
  try {
    zone = zoneOf(timeZone);
  } catch {
    throw new MaceKenError("MK_TIMER_PERIOD", `there is no time zone ${timeZone}`, { remedy: zoneRemedy });
  }
  if (from > now) return from;
  const first = new Date(from + zone(from));
  const timeOfDayMs = first.getTime() - Date.UTC(first.getUTCFullYear(), first.getUTCMonth(), first.getUTCDate());
  // The search begins a month early, because a change of the clocks can move a time into the next month.
  const passed = monthAt(now + zone(now)) - monthAt(first.getTime()) - 1;
  for (let count = Math.max(1, Math.floor(passed / months)); ; count++) {
    const month = monthAt(first.getTime()) + count * months;
    const day = Math.min(Date.UTC(1970, month, first.getUTCDate()), Date.UTC(1970, month + 1, 0));
    const time = firstMomentOf(zone, day + timeOfDayMs);
    if (time > now) return time;
  }
}

/** The number of a reading's month, counted from January 1970. */
export function monthAt(reading: number): number {
  const date = new Date(reading);
  return 12 * (date.getUTCFullYear() - 1970) + date.getUTCMonth();
}

/** Returns the first reading of the local clock after the given one that fits the schedule; Infinity if there is none. */
type NextReading = (after: number) => number;

/** For a schedule with fixed hours: each reading fires once, also if the clock skips or repeats it. */
function nextFixedTime(nextReading: NextReading, zone: Zone, now: number): number {
  // While the clock repeats an hour, all its readings up to the change have been used.
  const past = changeNear(zone, now);
  const used = Math.max(now + zone(now), past !== undefined && past.at <= now ? past.at + past.before - 1 : 0);
  const reading = nextReading(used);
  return reading === Infinity ? Infinity : firstMomentOf(zone, reading);
}

/** What the schedule's local clock shows at a moment, as if that were UTC. */
export function readingAt({ timeZone = "UTC" }: Timetable, time: number): number {
  return time + zoneOf(timeZone)(time);
}

/** When the schedule's local clock first reaches this reading. */
export function momentOf({ timeZone = "UTC" }: Timetable, reading: number): number {
  return firstMomentOf(zoneOf(timeZone), reading);
}

function firstMomentOf(zone: Zone, reading: number): number {
  const change = changeNear(zone, reading);
  if (change === undefined) return reading - zone(reading);
  return reading - change.before < change.at ? reading - change.before : Math.max(change.at, reading - change.after);
}

/** For a schedule that names every hour: it fires whenever the clock shows a reading that fits, so it keeps its rhythm. */
function nextIntervalTime(nextReading: NextReading, zone: Zone, now: number): number {
  const offset = zone(now + 1);
  const time = nextReading(now + offset) - offset;
  if (time === Infinity) return Infinity;
  const change = changeNear(zone, now);
  if (change !== undefined && now + 1 < change.at && change.at <= time)
    return nextIntervalTime(nextReading, zone, change.at - 1);
  // The offset may be another one by then, so the search starts again shortly before.
  if (time - now > nearMs) return nextIntervalTime(nextReading, zone, time - 0.75 * nearMs);
  return time;
}

/** How far the local clock is ahead of UTC at a moment, ms. */
type Zone = (at: number) => number;

/** A cache, because making a format takes twenty times as long as using it. It is bounded, because callers may choose the spelling. */
const zones = new Map<string, Zone>();
const maxZones = 1_000;

function zoneOf(timeZone: string): Zone {
  if (timeZone === "UTC") return () => 0;
  const known = zones.get(timeZone);
  if (known !== undefined) return known;
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  const zone: Zone = (at) => {
    const [, sign, hours = 0, minutes = 0] = /GMT(?:([+-])(\d+):(\d+))?/.exec(format.format(at))!;
    return (sign === "-" ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
  };
  if (zones.size >= maxZones) zones.clear();
  zones.set(timeZone, zone);
  return zone;
}

/** More than any clock is off UTC and any change moves it, and less than half the time between two changes. */
const nearMs = 2 * 86_400_000;

/** The first moment of the new offset, and the offsets around it; undefined if the clocks do not change near `at`. */
function changeNear(zone: Zone, at: number): Record<"at" | "before" | "after", number> | undefined {
  let early = at - nearMs;
  let late = at + nearMs;
  const before = zone(early);
  const after = zone(late);
  if (before === after) return undefined;
  while (late - early > 1) {
    const middle = Math.floor((early + late) / 2);
    if (zone(middle) === before) early = middle;
    else late = middle;
  }
  return { at: late, before, after };
}
