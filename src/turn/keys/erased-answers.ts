/**
 * Erases what the table of idempotency keys holds of an erased key: its name and its answers. Each entry stays as a tombstone until it expires, so that
 * a repeated request never runs again (K10), and cannot bring the key back. The repetition gets MK_ERASED, unless the answer holds no data.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { isErasedOutcome, releaseAnswer } from "../state/kept-answers.ts";
import { KeyState } from "../state/node-state.ts";
import { erasedFingerprint } from "../state/request-keys.ts";
import type { KeyWork } from "./key-work.ts";

/** All tombstones of a turn share one error, because making an error costs more than erasing a key. */
const outcomes = new WeakMap<ActiveTurn, Outcome<unknown>>();

/** Call it after the waiting callers of the key were answered. Returns the number of entries. */
export function eraseAnswers(turn: ActiveTurn, work: KeyWork, name: string): number {
  const { state, origin } = turn;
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
      tombstone.outcome = erasedOutcome(turn);
    }
    state.keys.set(key, tombstone);
  }
  return entries.length;
}

function holdsNoData({ outcome }: KeyState): boolean {
  return outcome?.ok === true && (outcome.value === undefined || outcome.value === null);
}

function erasedOutcome(turn: ActiveTurn): Outcome<unknown> {
  const outcome = outcomes.get(turn) ?? {
    ok: false,
    error: new MaceKenError("MK_ERASED", "the request has run before, and its answer was erased with its key"),
  };
  outcomes.set(turn, outcome);
  return outcome;
}
