/** What an operator can do with a dead letter: drop it, or retry it if the program still has the code for it. */
import { assert } from "../../base/assert.ts";
import { appended } from "../../base/short-list.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { removeLetter } from "../state/dead-letters.ts";
import { type FailedCallback, type FailedRequest, type FailedTimer, readLetter } from "../state/letter-inputs.ts";
import { claim, ReplyState, TimerState, type DeadLetter, type Retrier } from "../state/node-state.ts";
import { rereadArguments } from "../state/payload.ts";
import { findService } from "../state/service-table.ts";
import { runEffectAgain } from "./failed-effects.ts";
import { dropHeld, releaseHeld } from "./held-calls.ts";
import { isHeldLetter, canRetry, effectOf, summarizeLetter } from "./letter-view.ts";
import { sendUpkeep } from "../running/upkeep-messages.ts";
import { giveUp } from "./resending.ts";

/** A letter that sleeps is dropped by a later turn, which wakes its key. */
export function dropLetter(turn: ActiveTurn, id: number): void {
  const { state } = turn;
  const letter = removeLetter(state, id);
  state.droppingLetters?.delete(id);
  if (letter === undefined) return;
  const { kind, input } = readLetter(letter);
  if (kind === "asleep") {
    if (state.droppingLetters === undefined) touch(state).droppingLetters = new Set([id]);
    else state.droppingLetters.add(id);
    return sendUpkeep(turn, "dropLetter", [letter.key, id]);
  }
  if ((kind === "heldRequest" || kind === "heldCall") && isHeldLetter(letter)) dropHeld(turn, letter, input);
  // If the clean-up has thrown, this is the turn's second run, in which the call is held no more.
  if (kind === "heldCall") turn.cleanCalls.noteDrop();
}

/**
 * Turns a dead letter into a new input, after everything that was consumed before. If it had a caller, the caller
 * already got an answer and gets no second one, unless the call was held. A dead letter that cannot run stays: a
 * message that never reached its peer, a timer or continuation whose method or service no longer exists, an outcome
 * that nobody waited for.
 */
export function retryLetter(turn: ActiveTurn, id: number, by: Retrier): void {
  const { state } = turn;
  const letter = state.dead.get(id);
  if (letter === undefined || state.droppingLetters?.has(id) === true) return;
  const { kind, input } = readLetter(letter);
  if (by === "node" && kind === "heldCall" && !isHeldLetter(letter)) giveUp(turn, input);
  else if (!canRetry(state, letter)) return;
  else if (kind === "heldRequest" || kind === "heldCall") releaseHeld(turn, id, input, by);
  else if (kind === "effect") runEffectAgain(turn, input.effect);
  else if (kind === "unwokenOutcome") turn.addLocal({ call: input.call, outcome: input.outcome });
  else if (kind === "request") retryRequest(turn, input);
  else if (kind === "timer") retryTimer(turn, input, hasStoppedTimer(letter));
  else {
    assert(kind === "callback", "no other letter can be retried");
    retryCallback(turn, input);
  }
  removeLetter(state, id);
  const failing = by === "operator" ? turn.ports.watch?.failing : undefined;
  failing?.repaired(summarizeLetter(letter).what ?? "", letter.key);
  failing?.retried(id, underWayTest(turn, letter));
}

/** Returns a test of whether the input that this turn has just made of the letter still waits or runs. */
function underWayTest({ state, outputs }: ActiveTurn, letter: DeadLetter): () => boolean {
  const key = effectOf(letter)?.key;
  const { id = outputs.localIds.at(-1)!, dueAt } = (letter.input.kind === "timer" && outputs.timers.at(-1)) || {};
  if (key !== undefined) return () => state.effects.has(key);
  return dueAt === undefined ? () => state.local.has(id) : () => state.timers.get(id)?.dueAt === dueAt;
}

/** Letters of versions before 0.5.0 say it only in the text of their error. */
function hasStoppedTimer(letter: DeadLetter): boolean {
  return letter.hasStoppedTimer ?? /^the process ended \d+ times while /.test(letter.error);
}

function retryRequest(turn: ActiveTurn, { service, method, args, sender, unread }: FailedRequest): void {
  const read = unread === undefined ? { args } : rereadArguments(unread);
  turn.addLocal({ request: { service, method, ...read, sender, origin: { kind: "local", call: 0 } } });
}

function retryCallback(
  turn: ActiveTurn,
  { call, node, what, service, method, context, outcome }: FailedCallback,
): void {
  const reply = new ReplyState(call, node, what);
  claim(reply, { service: findService(turn.state, service)!, method, context });
  turn.state.calls.set(call, reply);
  turn.addLocal({ call, outcome });
}

/**
 * The timer runs under its old number, so that it can still be cancelled. If it has a period and is still active, it
 * runs one extra time under a new number. It gets its period back only if the node has stopped it (`wasStopped`), because
 * otherwise the program has cancelled it, or its key has ended.
 */
function retryTimer(
  turn: ActiveTurn,
  { id, service: name, method, args, dueAt = turn.now, periodMs, timetable }: FailedTimer,
  wasStopped: boolean,
): void {
  const service = findService(turn.state, name)!;
  const goesOn = turn.state.timers.has(id);
  const repeats = wasStopped && !goesOn;
  const timer = new TimerState(goesOn ? turn.nextId() : id, service, method, args, dueAt, repeats ? periodMs : 0);
  if (repeats && timetable !== undefined) timer.timetable = timetable;
  turn.state.timers.set(timer.id, timer);
  turn.outputs.timers = appended(turn.outputs.timers, timer);
}
