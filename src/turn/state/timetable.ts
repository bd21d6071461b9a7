/**
 * Schedules of periodic timers: when they fire, in which time zone, and under which name. Computes times with croner,
 * which follows the changes of local clocks; a time is computed once, in the turn that sets the timer, and stored.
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
  let next: Date | null;
  try {
    // croner also takes expressions with seconds, in front.
    next = new Cron(cron, { timezone: timeZone, paused: true, mode: "5-or-6-parts" }).nextRun(new Date(now));
  } catch (error) {
    throw new MaceKenError("MK_TIMER_PERIOD", `"${cron}" in ${timeZone} is no schedule: ${messageOf(error)}`);
  }
  if (next === null) throw new MaceKenError("MK_TIMER_PERIOD", `"${cron}" never comes`);
  return next.getTime();
}
