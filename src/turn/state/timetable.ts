/**
 * Schedules of periodic timers: when they fire, in which time zone, and under which name. croner finds the next
 * reading of the local clock that fits; this file finds its moment, also where the clocks change. A time is computed once,
 * in the turn that sets the timer, and stored.
 */
import { Cron } from "croner";
import { millisecondsOf } from "../../base/duration.ts";
import { MaceKenError, messageOf } from "../../base/error.ts";
import type { Schedule } from "../../service/turn-context.ts";

/** What a timer keeps of its schedule, beside its period. */
export interface Timetable {
  /** Only one timer of a service has this name. */
  readonly name?: string;
  readonly cron?: string;
  readonly timeZone?: string;
}

export interface Planned {
  readonly dueAt: number;
  /** For a cron expression about the time from one firing to the next: enough for whoever only reads it. */
  readonly periodMs: number;
  readonly timetable: Timetable | undefined;
}

/** Errors: MK_TIMER_PERIOD. */
export function plan(schedule: Schedule, now: number): Planned {
  const { name } = schedule;
  if (name !== undefined && (typeof name !== "string" || name === ""))
    throw new MaceKenError("MK_TIMER_PERIOD", "the name of a timer must be a text");
  const named = name === undefined ? {} : { name };
  if (!("cron" in schedule)) {
    const periodMs = millisecondsOf(schedule.periodMs);
    return { dueAt: now + periodMs, periodMs, timetable: name === undefined ? undefined : named };
  }
  const { cron, timeZone = "UTC" } = schedule;
  const timetable = { ...named, cron, timeZone };
  const dueAt = nextTime(timetable, now);
  return { dueAt, periodMs: Math.max(1, nextTime(timetable, dueAt) - dueAt), timetable };
}

/**
 * The first time after `now`. A local time that a change of clocks leaves out is the first moment after the gap; one that
 * comes twice counts once. Errors: MK_TIMER_PERIOD.
 */
export function nextTime({ cron = "", timeZone = "UTC" }: Timetable, now: number): number {
  const key = `${now} ${timeZone} ${cron}`;
  let time = recent.get(key);
  if (time !== undefined) return time;
  if (recent.size >= mostRecent) recent.clear();
  recent.set(key, (time = findNextTime(cron, timeZone, now)));
  return time;
}

/** The model checker asks for the same few times again and again. */
const recent = new Map<string, number>();
const mostRecent = 64;

function findNextTime(cron: string, timeZone: string, now: number): number {
  let next: Date | null;
  let zone: Zone;
  try {
    zone = zoneOf(timeZone);
    // While the clock repeats an hour, all its readings up to the change have been used.
    const change = changeNear(zone, now);
    const used = Math.max(
      now + zone(now),
      change !== undefined && change.at <= now ? change.at + change.before - 1 : 0,
    );
    // croner also takes expressions with seconds, in front.
    next = new Cron(cron, { utcOffset: 0, paused: true, mode: "5-or-6-parts" }).nextRun(new Date(used));
  } catch (error) {
    throw new MaceKenError("MK_TIMER_PERIOD", `"${cron}" in ${timeZone} is no schedule: ${messageOf(error)}`);
  }
  if (next === null) throw new MaceKenError("MK_TIMER_PERIOD", `"${cron}" never comes`);
  const reading = next.getTime();
  const change = changeNear(zone, reading);
  if (change === undefined) return reading - zone(reading);
  return reading - change.before < change.at ? reading - change.before : Math.max(change.at, reading - change.after);
}

/** How far the local clock is ahead of UTC at a moment, ms. */
type Zone = (at: number) => number;

/** Making a format takes twenty times as long as using it. Callers may choose the spelling, so few are kept. */
const zones = new Map<string, Zone>();
const mostZones = 1_000;

function zoneOf(timeZone: string): Zone {
  if (timeZone === "UTC") return () => 0;
  const known = zones.get(timeZone);
  if (known !== undefined) return known;
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  const zone: Zone = (at) => {
    const [, sign, hours = 0, minutes = 0] = /GMT(?:([+-])(\d+):(\d+))?/.exec(format.format(at))!;
    return (sign === "-" ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
  };
  if (zones.size >= mostZones) zones.clear();
  zones.set(timeZone, zone);
  return zone;
}

/** More than any clock is off UTC and any change moves it, and less than half the time between two changes. */
const nearMs = 2 * 86_400_000;

/** The first moment of the new offset, and the offsets around it; undefined if the clocks do not change near `at`. */
function changeNear(zone: Zone, at: number): Record<"at" | "before" | "after", number> | undefined {
  let [early, late] = [at - nearMs, at + nearMs];
  const [before, after] = [zone(early), zone(late)];
  if (before === after) return undefined;
  while (late - early > 1) {
    const middle = Math.floor((early + late) / 2);
    if (zone(middle) === before) early = middle;
    else late = middle;
  }
  return { at: late, before, after };
}
