/**
 * The figures of sleeping keys as labelled lines, for `maceken status` and the dashboard. A key *sleeps* when it is
 * only in the sorted files on disk, and a *sweep* moves idle keys there.
 */
import { formatName } from "../../base/service-key.ts";
import type { AwakeReason } from "../../keys/sleep/falling-asleep.ts";
import { readableBytes } from "./readable-bytes.ts";
import { formatProgress, type PassProgress } from "./list-state.ts";

/** The idle keys that the last sweep could not put to sleep for one reason. */
export interface StuckFigures {
  readonly reason: AwakeReason;
  readonly keys: number;
  /** The stored name of one of them. */
  readonly example: string;
  /** Only for "shared": where that key has the object. */
  readonly path?: string;
}

export interface SleepFigures {
  readonly awake: number;
  readonly asleep: number;
  /** The sleeping keys that an earlier version of the app has stored. */
  readonly outdated: number;
  /** How many of the sleeping keys an upgrade has yet to wake, at most, and how many it could not wake. */
  readonly upgradeDue: number;
  readonly upgradeFailed: number;
  /** Absent unless the pass of an upgrade is under way. */
  readonly upgrading?: PassProgress;
  /** How many erasures wait for the repair of a damaged file. Absent if none does. */
  readonly stalledErasures?: number;
  /** The idempotency keys that are in the files. */
  readonly idempotencyKeys: number;
  readonly files: number;
  readonly bytes: number;
  /** The disk space that the files need while all of them are merged into a new one. */
  readonly peakBytes: number;
  /** The remaining fields are about the process, so a stopped node does not have them. */
  readonly stuck?: readonly StuckFigures[];
  /** The sorted files in which the node has found damage. Absent if there are none. */
  readonly damagedFiles?: number;
  readonly wakings?: number;
  readonly sleeps?: number;
  /** The writes that have left their key asleep, and the files that were made of them. */
  readonly visits?: number;
  readonly flushes?: number;
  readonly failures?: Readonly<Record<"read" | "sweep" | "merge", number>>;
}

export const awakeReasonTexts: Readonly<Record<AwakeReason, string>> = {
  shared: "an object shared with another service",
  effect: "an effect under way",
  deferred: "a deferred message",
  exclusive: "an exclusive call",
  held: "a held call",
  ended: "calls from before the key ended",
  timer: "a timer that is due soon",
  erasing: "an erasure under way",
};

/** `3 because of a held call, such as orders/17`. */
export function formatStuck({ reason, keys, example, path }: StuckFigures): string {
  return `${keys} because of ${awakeReasonTexts[reason]}, such as ${formatName(example)}${path ? `: ${path}` : ""}`;
}

/** Leaves out most figures that are 0. */
export function sleepLines(figures: SleepFigures): [label: string, text: string][] {
  const { awake, asleep, outdated, files, bytes, peakBytes, stuck = [], wakings, sleeps, failures = {} } = figures;
  const lines: [string, string | number | undefined][] = [
    ["keys awake", awake + asleep === 0 ? 0 : String(awake)],
    ["keys asleep", asleep],
    ["asleep since an earlier version", outdated],
    ["waiting for an upgrade", figures.upgradeDue],
    ["upgraded so far", figures.upgrading && formatProgress(figures.upgrading)],
    ["could not be upgraded", figures.upgradeFailed],
    ["damaged sorted files", figures.damagedFiles],
    ["erasures stopped by damage", figures.stalledErasures],
    ...stuck.map((each): [string, string] => ["unable to sleep", formatStuck(each)]),
    ["idempotency keys on disk", figures.idempotencyKeys],
    ["sorted files", `${files} with ${readableBytes(bytes)}; up to ${readableBytes(peakBytes)} during a merge`],
    ["wakings since start", wakings],
    ["sleeps since start", sleeps],
    ["writes to sleeping keys since start", figures.visits],
    ...Object.entries<number>(failures).map(([work, count]): [string, number] => [`failed ${work}s`, count]),
  ];
  return lines.filter(([, value]) => value).map(([label, value]) => [label, String(value)]);
}
