/**
 * The figures of sleeping keys (those that are only on disk) and their sorted files, for `status`, the dashboard and
 * the metrics. They are exact, and no file is read.
 */
import type { KernelView, SleepView } from "../../kernel/kernel-view.ts";
import type { AwakeReason, StuckKeys } from "../../keys/sleep/falling-asleep.ts";
import type { SleepFigures, StuckFigures } from "../format/sleep-lines.ts";
import { joinedBy, maxOf, merged } from "./merged.ts";
import { countIdempotencyKeys } from "../../turn/sorted/idempotency-counts.ts";
import { estimateSeconds } from "../../keys/pass/pass-progress.ts";
import type { PassProgress } from "../format/list-state.ts";

/** Whether there is anything to report. */
export function hasSleepFigures({ state, sleep }: KernelView): boolean {
  return state.sorted !== undefined || (sleep?.sweeper.stuck.size ?? 0) > 0;
}

export function sleepFigures(kernel: KernelView): SleepFigures {
  const { state, sleep, keys } = kernel;
  const pass = state.sleep?.pass;
  const files = state.sorted?.files ?? [];
  const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
  const upgradeDue = keys.asleep.countDue();
  const stored: SleepFigures = {
    ...keys.count(),
    outdated: keys.asleep.countOutdated(),
    upgradeDue,
    upgradeFailed: Math.min(upgradeDue, pass?.failed ?? 0),
    ...(typeof pass?.after === "string" && {
      upgrading: progressOf(kernel, pass, pass.woken, pass.woken + upgradeDue),
    }),
    ...(state.sorted?.stalledErasures && { stalledErasures: state.sorted.stalledErasures.size }),
    idempotencyKeys: countIdempotencyKeys(state).onDisk,
    files: files.length,
    bytes,
    peakBytes: 2 * bytes,
  };
  if (sleep === undefined) return stored;
  const damagedFiles = keys.damage.inFiles().length;
  return {
    ...stored,
    stuck: Array.from(sleep.sweeper.stuck, ([reason, stuck]) => stuckFigures(sleep, reason, stuck)),
    wakings: sleep.wokenCount,
    sleeps: sleep.sweeper.sleptCount,
    visits: sleep.visitCount,
    flushes: sleep.sweeper.flushCount,
    failures: { ...keys.asleep.failures.counts },
    ...(damagedFiles > 0 && { damagedFiles }),
  };
}

/**
 * The paths to the shared objects that keep keys awake. The search may visit many objects, so it runs once after each
 * sweep for idle keys.
 */
const sharedPaths = new WeakMap<StuckKeys, string>();

function stuckFigures(sleep: SleepView, reason: AwakeReason, stuck: StuckKeys): StuckFigures {
  const figures = { reason, keys: stuck.count, example: stuck.name };
  if (reason !== "shared") return figures;
  return { ...figures, path: sharedPaths.getOrInsertComputed(stuck, () => sleep.sweeper.pathOfShared(stuck)) };
}

export function mergeSleepFigures(parts: SleepFigures[]): SleepFigures {
  return merged(parts, { stuck: joinedBy<StuckFigures>(({ reason }) => reason), upgrading: mergeProgress });
}

/** The progress of an upgrade, a rebuild or a comparison, whose stored object is `cursor`. Keys may have been erased since they were done. */
export function progressOf({ clock }: KernelView, cursor: object, doneCount: number, keys: number): PassProgress {
  const done = Math.min(doneCount, keys);
  const secondsLeft = estimateSeconds(cursor, doneCount, keys - done, clock.now);
  return { done, keys, ...(secondsLeft !== undefined && { secondsLeft }) };
}

/** Parts work at the same time. */
export function mergeProgress(parts: PassProgress[]): PassProgress {
  return merged(parts, { secondsLeft: maxOf });
}
