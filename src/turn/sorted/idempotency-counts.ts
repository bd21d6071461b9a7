/**
 * What the state says about the idempotency keys in the sorted files: how many there are, and which have expired. Expiry visits no entry.
 * It raises a watermark, below which entries do not count, and drops the counts of whole periods of time. Merges remove the entries later.
 */
import { touch } from "../../heap/changes/barrier.ts";
import { answersInFile, releaseFromFile } from "../state/kept-answers.ts";
import type { IdempotencyPeriod, IdempotencyState } from "../state/key-tables.ts";
import type { NodeState } from "../state/node-state.ts";
import { decodeEntry, type IdempotencyEntry, keyInRequestEntry } from "./idempotency-format.ts";
import { sleeperTag } from "./sleeper-format.ts";
import { partitionPoint } from "../../base/first-items.ts";

const minPeriodMs = 60_000;
/** Periods get longer where keys are kept for long, so that there are about this many. */
const usualPeriods = 1_500;

/** Expired keys leave `onDisk` with their period. */
export function countIdempotencyKeys(state: NodeState): { readonly inMemory: number; readonly onDisk: number } {
  return { inMemory: state.keys.size, onDisk: (state.idempotency?.keys ?? 0) + countUnfinished(state) };
}

function countUnfinished({ sleep }: NodeState): number {
  return sleep?.counts.get(sleeperTag.unfinishedRequest) ?? 0;
}

export function hasKeysOnDisk(state: NodeState): boolean {
  return state.sorted !== undefined && (oldestOnDiskAt(state) < Infinity || countUnfinished(state) > 0);
}

/** No entry that can expire is older. Infinity if there is none. */
export function oldestOnDiskAt({ idempotency }: NodeState): number {
  return idempotency?.periods[0]?.firstAt ?? Infinity;
}

function emptyCounts(expiredUpTo: number): IdempotencyState {
  const answerFiles: IdempotencyState["answerFiles"] = new Map();
  return { keys: 0, answerBytes: 0, periods: [], answerFiles, expiredUpTo, expiredBytes: 0, expiredSince: 0 };
}

/** In a turn. */
export function getOrCreateCounts(state: NodeState): IdempotencyState {
  if (state.idempotency === undefined) touch(state).idempotency = emptyCounts(0);
  return state.idempotency!;
}

/** Counts an entry of any of the three kinds. The table of sleepers counts the unfinished ones. */
export function countEntry(
  counts: IdempotencyState,
  entryKey: string,
  value: Uint8Array,
  entry: IdempotencyEntry,
): void {
  if (entry.isUnfinished) return;
  const period = touch(periodOf(counts, entry.at) ?? addPeriod(counts, entry.at));
  period.firstAt = Math.min(period.firstAt, entry.at);
  period.bytes += entryKey.length + value.length;
  if (keyInRequestEntry(entryKey) !== undefined) countKey(counts, entry, 1);
}

/** Takes a key that has not expired out of the counts. `entry`: its `i` or `a`. Its file of answers stays. */
export function uncountKey(counts: IdempotencyState, entry: IdempotencyEntry): void {
  countKey(counts, entry, -1);
}

function countKey(counts: IdempotencyState, { at, longBytes, position }: IdempotencyEntry, change: 1 | -1): void {
  for (const total of [touch(counts), touch(periodOf(counts, at)!)]) {
    total.keys += change;
    total.answerBytes += change * longBytes;
  }
  if (position === undefined) return;
  const file = Math.floor(position / answersInFile);
  const { count, lastAt } = counts.answerFiles.get(file) ?? { count: 0, lastAt: at };
  if (count + change === 0) counts.answerFiles.delete(file);
  else counts.answerFiles.set(file, { count: count + change, lastAt: Math.max(lastAt, at) });
}

/** The first period that does not end before this time. New periods end later, so an entry's period stays the same. */
function periodOf({ periods }: IdempotencyState, at: number): IdempotencyPeriod | undefined {
  return periods[partitionPoint(periods, ({ lastAt }) => lastAt < at)];
}

function addPeriod(counts: IdempotencyState, at: number): IdempotencyPeriod {
  const spanMs = at - (counts.periods[0]?.firstAt ?? at);
  const lastAt = at + Math.max(minPeriodMs, Math.floor(spanMs / usualPeriods));
  const period = { firstAt: at, lastAt, keys: 0, answerBytes: 0, bytes: 0 };
  touch(counts).periods = [...counts.periods, period];
  return period;
}

/** In a turn: lets the entries up to the node time `upTo` expire. */
export function expireOnDisk(state: NodeState, upTo: number, now: number): void {
  if (oldestOnDiskAt(state) > upTo) return;
  const counts = touch(state.idempotency!);
  counts.expiredUpTo = Math.max(counts.expiredUpTo, upTo);
  const expired = counts.periods.filter(({ lastAt }) => lastAt <= upTo);
  if (expired.length > 0) counts.periods = counts.periods.slice(expired.length);
  if (counts.expiredBytes === 0) counts.expiredSince = now;
  for (const { keys, answerBytes, bytes } of expired) {
    counts.keys -= keys;
    counts.answerBytes -= answerBytes;
    counts.expiredBytes += bytes;
  }
  for (const [file, { count, lastAt }] of counts.answerFiles) {
    if (lastAt > upTo) continue;
    counts.answerFiles.delete(file);
    releaseFromFile(state.answers!, file, count);
  }
}

/** In a turn: a merge of all files has removed this many of the expired bytes. The others have expired since `beganAt`. */
export function forgetExpired(counts: IdempotencyState, bytes: number, beganAt: number): void {
  const written = touch(counts);
  written.expiredBytes = Math.max(0, counts.expiredBytes - bytes);
  written.expiredSince = beganAt;
}

/** Counts the entries that one part gets when a node is divided. */
export class IdempotencyShare {
  readonly #whole: IdempotencyState | undefined;
  readonly #own: IdempotencyState;

  constructor({ idempotency }: NodeState) {
    this.#whole = idempotency;
    // Entries come in the order of their keys and not of their times, so the periods must be there before.
    const periods = (idempotency?.periods ?? []).map((period) => ({ ...period, keys: 0, answerBytes: 0, bytes: 0 }));
    this.#own = { ...emptyCounts(idempotency?.expiredUpTo ?? 0), periods };
  }

  /** Call it for entries that have not expired. */
  add(entryKey: string, value: Uint8Array): void {
    countEntry(this.#own, entryKey, value, decodeEntry(value));
  }

  /** In the turn that divides, when the part has its own copy of `state.answers`. */
  applyTo(state: NodeState): void {
    if (this.#whole === undefined) return;
    touch(state).idempotency = this.#own;
    for (const [file, { count }] of this.#whole.answerFiles) {
      const others = count - (this.#own.answerFiles.get(file)?.count ?? 0);
      if (others > 0) releaseFromFile(state.answers!, file, others);
    }
  }
}
