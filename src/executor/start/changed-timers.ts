/**
 * Finds the periodic timers that new code gives another schedule, for a dry run. A key sets its timers again only when it is next used,
 * so its `restarted()` is tried in a turn that is undone.
 */
import { classOfService } from "../../service/service-class.ts";
import type { TurnClock } from "../../turn/contract/turn-ports.ts";
import { sleeperTag } from "../../turn/sorted/sleeper-format.ts";
import { TimerState } from "../../turn/state/node-state.ts";
import { keyRecordOf } from "../../turn/state/service-table.ts";
import type { TrialPorts } from "./sleeper-trials.ts";
import type { SleepingCode } from "./sleeping-code.ts";

/** A timer that is gone, and the new one of the same service and method, if there is one. */
export type OnChangedTimer = (target: string, before: TimerState, now: TimerState | undefined) => void;

/** Call it after the first turn. `awake`: the timers that the heap had before it. */
export function findChangedTimers(
  executor: TrialPorts["executor"],
  clock: () => TurnClock,
  { services, sleepers }: SleepingCode,
  awake: readonly TimerState[],
  found: OnChangedTimer,
): void {
  const compare = (before: readonly TimerState[], after: readonly TimerState[]): void => {
    const without = (some: readonly TimerState[], others: ReadonlySet<TimerState>): TimerState[] =>
      some.filter((timer) => !others.has(timer));
    const added = Map.groupBy(without(after, new Set(before)), ({ method }) => method);
    for (const old of without(before, new Set(after)))
      found(`${classOfService(old.service).name}.${old.method}`, old, added.get(old.method)?.shift());
  };
  const tryKey = (name: string, timers: readonly TimerState[]): void => {
    let before = timers;
    executor.tryWaking(name, clock(), {
      loaded({ roots }) {
        before = roots.filter((root) => root instanceof TimerState).filter(isPeriodic);
      },
      done() {},
      restarted: (after) => compare(before, after),
    });
  };
  const now = Map.groupBy([...executor.state.timers.values()].filter(isPeriodic), ({ service }) => service);
  for (const [service, before] of Map.groupBy(awake.filter(isPeriodic), ({ service }) => service)) {
    const name = keyRecordOf(service)?.name;
    if (name === undefined) compare(before, now.get(service) ?? []);
    else tryKey(name, before);
  }
  if (![...services.values()].flat().some((each) => "restarted" in each || "upgraded" in each)) return;
  // The trial of all sleeping keys reports the files that cannot be read.
  for (const { name, tags } of sleepers.all(undefined, () => {}))
    if (tags.includes(sleeperTag.timers)) tryKey(name, []);
}

function isPeriodic({ periodMs }: TimerState): boolean {
  return periodMs > 0;
}
