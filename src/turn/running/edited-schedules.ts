/**
 * Decides when a timer fires next after it got another schedule, so that no firing is doubled or lost. A time of the new schedule is
 * skipped if its partner in the old one has passed (schedule-pairing.ts). If it has passed and its partner has not fired, it is *owed*, and
 * comes at the old time. A key that learns of the edit only when its old timer fires needs no rule of its own.
 */
import { assert } from "../../base/assert.ts";
import { cycleOf } from "../../service/cron-expression.ts";
import type { TimerState } from "../state/node-state.ts";
import {
  type FirstFiring,
  followsCalendar,
  momentOf,
  monthAt,
  nextTime,
  type OwedFiring,
  type Planned,
  readingAt,
  type SchedulePosition,
  type Timetable,
} from "../state/timetable.ts";
import { partnerByDistance, partnerByRank, previousTime, timesBetween } from "./schedule-pairing.ts";

const dayMs = 86_400_000;

/** The first firing of the timer that replaces `old`. */
export function continueSchedule(old: TimerState, planned: Planned, now: number): FirstFiring {
  const isMonthly =
    old.timetable?.months !== undefined && followsCalendar(planned.timetable) && planned.periodMs >= 27 * dayMs;
  if (isMonthly || planned.timetable?.months !== undefined)
    return { dueAt: continueMonths(old, planned.timetable!, now) };
  const position = positionOf(old, now);
  const { timetable: from, slot } = position;
  const to = planned.timetable ?? {};
  const last = from.cron === undefined ? slot - old.periodMs : previousTime(from, slot);
  if (to.cron === undefined)
    return { dueAt: position.hasFired ? Math.max(now, Math.min(last, now) + planned.periodMs) : planned.dueAt };
  const edit: Edit = { position, to, last, now, next: planned.dueAt, oldDueAt: old.dueAt };
  const partner = from.cron === undefined ? undefined : partnerByRank(from, to, last);
  if (partner === undefined) return changeFrequency(edit);
  return isOtherDate(edit, partner) ? { dueAt: planned.dueAt } : moveFirings(edit, partner);
}

/**
 * The new schedule begins in the month in which the old timer is due, or at a later `from`. If its time there has passed, that
 * firing comes at the old time.
 */
function continueMonths(old: TimerState, to: Timetable, now: number): number {
  if (to.from !== undefined && to.from > now) return to.from;
  const month = monthAt(readingAt(old.timetable ?? to, old.dueAt));
  const first = nextTime(to, momentOf(to, Date.UTC(1970, month)) - 1);
  return first > now ? first : old.dueAt;
}

/** Undefined unless the timer still waits for it. In data that 0.6.0 or earlier has run on, the field may outlast its firing. */
export function firstFiringOf({ first, dueAt }: TimerState): FirstFiring | undefined {
  return first?.dueAt === dueAt ? first : undefined;
}

/** Call it when the timer fires. Undefined if no further firing is owed. */
export function nextOwedFiring(timer: TimerState): FirstFiring | undefined {
  const [next, ...owed] = firstFiringOf(timer)?.owed ?? [];
  if (next === undefined) return undefined;
  assert(next.dueAt > timer.dueAt, "owed firings are in the order of their times");
  return { dueAt: next.dueAt, position: { timetable: timer.timetable!, slot: next.slot, hasFired: true }, owed };
}

interface Edit {
  readonly position: SchedulePosition;
  readonly to: Timetable;
  /** The time of the old schedule before `position`. */
  readonly last: number;
  readonly now: number;
  /** The first time of the new schedule after `now`. */
  readonly next: number;
  /** When the replaced timer would have fired. */
  readonly oldDueAt: number;
}

/** The periods that an overdue timer has missed count as one, as they do without an edit. */
function positionOf(timer: TimerState, now: number): SchedulePosition {
  const { dueAt, periodMs } = timer;
  const timetable = timer.timetable ?? {};
  if (timetable.cron === undefined) {
    const missed = Math.max(0, Math.floor((now - dueAt) / periodMs));
    return { timetable, slot: dueAt + missed * periodMs, hasFired: true };
  }
  if (nextTime(timetable, dueAt) <= now)
    return { timetable, slot: previousTime(timetable, nextTime(timetable, now)), hasFired: true };
  const first = firstFiringOf(timer);
  return first?.position ?? { timetable, slot: dueAt, hasFired: first === undefined };
}

/** A yearly schedule that has never fired may stand for one date, such as that of a reminder. So a new date that has passed is not owed. */
function isOtherDate({ position, to, last, next }: Edit, partner: number): boolean {
  if (position.hasFired || partner >= next || Math.abs(partner - last) < dayMs) return false;
  return cycleOf(to.cron!) === "year" && nextTime(to, next) - next > 360 * dayMs;
}

/** `partner` is the time of the new schedule that stands for `last`. The position is kept, so that several edits in a row count as one. */
function moveFirings({ position, to, now, next, oldDueAt }: Edit, partner: number): FirstFiring {
  const owed: OwedFiring[] = [];
  let oldSlot = position.slot;
  for (const slot of timesBetween(to, partner + 1, next)) {
    const oldTime = owed.length === 0 ? oldDueAt : oldSlot;
    const earliest = owed.length === 0 ? now : owed.at(-1)!.dueAt + 1;
    owed.push({ slot, dueAt: oldTime < next ? Math.max(oldTime, earliest) : earliest });
    oldSlot = nextTime(position.timetable, oldSlot);
  }
  if (owed.length > 0) return { dueAt: owed[0]!.dueAt, position, owed: owed.slice(1) };
  return { dueAt: nextTime(to, partner), position };
}

/** Not every time has a partner, so at most one is skipped or owed. */
function changeFrequency({ position, to, last, now, next, oldDueAt }: Edit): FirstFiring {
  const { timetable: from, slot, hasFired } = position;
  const partnerOf = (time: number): number | undefined =>
    (from.cron === undefined ? undefined : partnerByRank(from, to, time, "day")) ??
    partnerByDistance(to, time, slot - last);
  const done = partnerOf(last);
  const pending = partnerOf(slot);
  const isOwed = pending === undefined ? oldDueAt <= now : pending <= now && pending !== done;
  if (isOwed) {
    const dueAt = slot < next ? Math.max(slot, now) : now;
    return { dueAt, position: { timetable: to, slot: pending ?? next, hasFired } };
  }
  const dueAt = done === next ? nextTime(to, next) : next;
  return { dueAt, position: { timetable: to, slot: dueAt, hasFired } };
}
