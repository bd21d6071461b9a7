/**
 * Sets periodic timers. `every` repeats the timer with the same name. In `restarted()` and `upgraded()`, which run at one start after
 * another, it also repeats a timer with the same method and arguments. That is decided when the hook has ended, because only then is it
 * known which of the older timers the hook still sets.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { TurnBase } from "../current/turn-base.ts";
import type { TimerState } from "../state/node-state.ts";
import type { ServiceTimers } from "../state/periodic-timers.ts";
import { followsCalendar, nextTime, type Planned, refuseMisreading, type Timetable } from "../state/timetable.ts";
import { signatureOf } from "../state/timer-signatures.ts";
import { continueSchedule } from "./edited-schedules.ts";

interface TimerTurn extends TurnBase {
  startTimer(
    service: object,
    method: string,
    args: readonly unknown[],
    dueAt: number,
    periodMs: number,
    timetable?: Timetable,
  ): TimerState;
  periodicTimersOf(service: object): ServiceTimers;
  facadeOf(service: object): { now(): number };
}

/** Larger arguments are compared by identity. */
const maxComparedValues = 10_000;

interface HookRun {
  /** The timers that `every` has returned, each with whether it starts from now. */
  readonly isNew: Map<TimerState, boolean>;
  /** The timers from before the run, by service and first argument, because a hook may set thousands. */
  readonly older: Map<object, Map<unknown, TimerState[]>>;
}

let hookRun: HookRun | undefined;

export function setPeriodicTimer(
  turn: TimerTurn,
  service: object,
  method: string,
  args: readonly unknown[],
  planned: Planned,
): TimerState {
  const { name, cron, timeZone } = planned.timetable ?? {};
  // A schedule that is stored stays acceptable, so that no service fails to start.
  refuseMisreading(planned, () => {
    const { set, cancelled } = turn.periodicTimersOf(service);
    return [...set, ...cancelled].some(({ timetable }) => timetable?.cron === cron && timetable?.timeZone === timeZone);
  });
  const old =
    name === undefined
      ? findUnnamed(turn, service, args, (timer) => timer.follows(method, args, planned))
      : [...turn.periodicTimersOf(service).set].find(({ timetable }) => timetable?.name === name);
  let timer = old;
  if (timer?.follows(method, args, planned) !== true) {
    timer = turn.startTimer(service, method, args, planned.dueAt, planned.periodMs, planned.timetable);
    if (old !== undefined) replace(turn, old, timer);
    else if (name !== undefined && cron !== undefined) timer.first = { dueAt: timer.dueAt };
  }
  hookRun?.isNew.set(timer, old === undefined);
  return timer;
}

/** In a hook: an older timer without a name that this run has not repeated yet. */
function findUnnamed(
  turn: TimerTurn,
  service: object,
  args: readonly unknown[],
  fits: (timer: TimerState) => boolean,
): TimerState | undefined {
  if (hookRun === undefined) return undefined;
  const { isNew, older } = hookRun;
  const byFirstArgument = older.getOrInsertComputed(service, () =>
    Map.groupBy(turn.periodicTimersOf(service).set, (timer) => timer.args[0]),
  );
  const isSet = ({ id }: TimerState): boolean =>
    turn.state.timers.has(id) || turn.entered.find(service)?.state === "asleep";
  const candidates = byFirstArgument.get(args[0]);
  return candidates?.find(
    (timer) => timer.timetable?.name === undefined && !isNew.has(timer) && fits(timer) && isSet(timer),
  );
}

/** Runs `restarted()` or `upgraded()`. */
export function repeatingTimers<T>(turn: TimerTurn, runHook: () => T): T {
  const outer = hookRun;
  const isNew = new Map<TimerState, boolean>();
  hookRun = { isNew, older: new Map() };
  try {
    const result = runHook();
    for (const [service, own] of Map.groupBy(isNew.keys(), (timer) => timer.service))
      replaceOlder(turn, service, own, isNew);
    return result;
  } finally {
    hookRun = outer;
  }
}

/** A timer with the same schedule is replaced under any name, and however often it is there. One with another schedule must have no name. */
function replaceOlder(turn: TimerTurn, service: object, own: TimerState[], isNew: Map<TimerState, boolean>): void {
  const { set, cancelled } = turn.periodicTimersOf(service);
  const others = [...cancelled, ...set].filter((timer) => !isNew.has(timer));
  if (others.length === 0) return;
  const callOf = (timer: TimerState): string => signatureOf(timer, maxComparedValues);
  const older = Map.groupBy(others, callOf);
  for (const [call, timers] of Map.groupBy(own, callOf)) {
    const left = new Set(older.get(call));
    const unmatched = timers.filter((timer) => {
      if (!set.has(timer)) return false;
      const twins = [...left].filter((old) => old.follows(timer.method, old.args, timer));
      for (const twin of twins) left.delete(twin);
      const [soonest, ...doubles] = twins.filter((twin) => set.has(twin)).sort((a, b) => a.dueAt - b.dueAt);
      if (soonest !== undefined && isNew.get(timer) === true) replace(turn, soonest, timer);
      else soonest?.cancel();
      for (const double of doubles) double.cancel();
      return twins.length === 0 && isNew.get(timer) === true;
    });
    // A program that cancels the old timer itself has said which one it means, and the new one starts from now.
    const edited = [...left].filter((old) => old.timetable?.name === undefined || !set.has(old));
    for (const [at, timer] of unmatched.entries()) if (set.has(edited[at]!)) replace(turn, edited[at]!, timer);
  }
}

/** `timer` is new, and continues the schedule of `old`. */
function replace(turn: TimerTurn, old: TimerState, timer: TimerState): void {
  const facade = turn.facadeOf(old.service);
  old.cancel();
  // The result depends on the clock, which the model checker learns through the facade.
  let now = facade.now();
  const { timetable } = timer;
  // Without `from`, the months keep their day, or count from the old timer's next firing.
  if (timetable?.since !== undefined && old.timetable?.months !== undefined) {
    const { months, since, from = since! } = old.timetable;
    touch(timer).timetable = { ...timetable, since: months === timetable.months ? from : old.dueAt };
  }
  // The edit counts as made before the missed times, so that they fire too.
  if (timetable?.catchUp === true && old.dueAt <= now) {
    now = old.dueAt - 1;
    touch(timer).dueAt = followsCalendar(timetable) ? nextTime(timer.timetable!, now) : now + timer.periodMs;
  }
  const first = continueSchedule(old, timer, now);
  touch(timer).dueAt = first.dueAt;
  if (timer.timetable?.cron !== undefined) timer.first = first;
}
