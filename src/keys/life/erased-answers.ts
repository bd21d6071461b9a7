/**
 * Erases what the table of idempotency keys holds of an erased key: its name and its answers. Each entry stays as a tombstone until it expires, so that
 * a repeated request never runs again (K10), and cannot bring the key back. The repetition gets MK_ERASED, unless the answer holds no data.
 */
import type { Outcome } from "../../base/rejection.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { KeyRange } from "../../base/sorted-files.ts";
import { waitForDisk } from "../../turn/running/needs.ts";
import { uncountKey } from "../../turn/sorted/idempotency-counts.ts";
import {
  decodeEntry,
  isExpiredEntry,
  parseErasureEntryKey,
  requestEntryKey,
} from "../../turn/sorted/idempotency-format.ts";
import type { OnDamage, SortedStore } from "../../turn/sorted/sorted-store.ts";
import {
  answersInFile,
  decodeAnswer,
  holdsNoData,
  isErasedOutcome,
  isOpenKey,
  releaseAnswer,
  releaseFromFile,
  tombstoneOutcome,
} from "../../turn/state/kept-answers.ts";
import { KeyState } from "../../turn/state/node-state.ts";
import { erasedFingerprint } from "../../turn/state/request-keys.ts";
import type { KeyWork } from "../../turn/work/key-work.ts";

/** All tombstones of a turn share one error, because making an error costs more than erasing a key. */
const outcomes = new WeakMap<ActiveTurn, Outcome<unknown>>();

/** Call it after the waiting callers of the key were answered. Returns the number of entries. */
export function eraseAnswers(turn: ActiveTurn, work: KeyWork, name: string): number {
  const { state } = turn;
  const { origin } = turn.request;
  const entries = work.answersOf(name);
  for (const [key, entry] of entries) {
    const tombstone = new KeyState(erasedFingerprint(entry.fingerprint, name), entry.at);
    // The request that erases keeps its answer, so that its caller can learn that the erasure has happened.
    const isOwn = origin?.kind === "external" && origin.key === key;
    if ((isOwn && !isErasedOutcome(entry.outcome)) || holdsNoData(entry)) {
      tombstone.outcome = entry.outcome;
      if (entry.answer !== undefined) tombstone.answer = entry.answer;
    } else {
      releaseAnswer(state, entry);
      // A request that the key has only forwarded is still open, so its tombstone must not expire yet.
      tombstone.outcome = isOpenKey(entry) ? tombstoneOutcome(true) : erasedOutcome(turn);
    }
    state.keys.set(key, tombstone);
  }
  return entries.length;
}

/**
 * Does the same for at most `max` of the keys in the sorted files whose entries `a` lie in the range. Their tombstones are in the heap
 * until the next move. Returns the number of keys. It leaves out those of a damaged block.
 */
export function eraseAnswersOnDisk(
  turn: ActiveTurn,
  store: SortedStore,
  range: KeyRange,
  max: number,
  damaged: OnDamage,
): number {
  const { state } = turn;
  const counts = state.idempotency;
  if (counts === undefined || (counts.periods.length === 0 && counts.expiredBytes === 0)) return 0;
  const found = store.readInTurn(turn, range, max, damaged);
  if (found.length > 0 && turn.ports.needsSweep?.() === true && turn.isRepeatable)
    throw waitForDisk(turn, { kind: "sweep" });
  for (const [entryKey, value] of found) {
    const { key } = parseErasureEntryKey(entryKey);
    store.delete(entryKey);
    if (isExpiredEntry(entryKey, value, counts.expiredUpTo)) {
      deleteIfExpired(store, requestEntryKey(key), counts.expiredUpTo);
      continue;
    }
    const entry = decodeEntry(value);
    store.delete(requestEntryKey(key));
    uncountKey(counts, entry);
    if (entry.position !== undefined) releaseFromFile(state.answers!, Math.floor(entry.position / answersInFile), 1);
    const tombstone = new KeyState(entry.text, entry.at);
    tombstone.outcome = entry.answer === undefined ? erasedOutcome(turn) : decodeAnswer(entry.answer);
    state.keys.set(key, tombstone);
  }
  return found.length;
}

/** An expired answer is still in its file. Its key may have been used again since, and that entry stays. A merge drops one that cannot be read now. */
function deleteIfExpired(store: SortedStore, entryKey: string, expiredUpTo: number): void {
  const value = store.getUnlessDamaged(entryKey);
  if (value !== undefined && isExpiredEntry(entryKey, value, expiredUpTo)) store.delete(entryKey);
}

function erasedOutcome(turn: ActiveTurn): Outcome<unknown> {
  return outcomes.getOrInsertComputed(turn, () => tombstoneOutcome(false));
}
