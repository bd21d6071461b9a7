/**
 * Sends the message of a held call again. The retry of its dead letter only gives the stored error to the node once more, as
 * for any held call. The turn that consumes that error sends the message instead, if it may. So a retry needs no code of the
 * program, and the sending waits for a sleeping key or a full outbox like any other turn.
 */
import { type DurablePromise, settle } from "../../async/durable-promise.ts";
import { noteHandled } from "../../async/rejections.ts";
import { outermost } from "../../async/suspended-calls.ts";
import { type Address, MethodAddress } from "../../base/address.ts";
import type { MaceKenError } from "../../base/error.ts";
import { splitHandler } from "../../base/service-key.ts";
import { readArguments } from "../../codec/message-reader.ts";
import { putNarrow } from "../../codec/narrow-text.ts";
import { Reader } from "../../codec/reader.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { isDroppedError, namesMessage } from "../../service/refusal-texts.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { withoutFinalMark } from "../state/final-calls.ts";
import { putLetter } from "../state/dead-letters.ts";
import { keptMessage } from "../state/kept-messages.ts";
import { type HeldCall, separateShares } from "../state/letter-inputs.ts";
import { isHoldable, keptRefusal } from "../state/mismatches.ts";
import { claim, DeadLetter, type NodeState, ReplyState } from "../state/node-state.ts";
import { findService } from "../state/service-table.ts";
import { callsAbove, type SuspendedCall } from "../state/suspended-call.ts";
import { interestIn, mayBeWanted } from "../../async/wanted-outcomes.ts";
import { Deadline } from "../state/timed-promises.ts";
import { serviceOfPromise } from "./key-of-work.ts";

/** The reply that has the message for which the promise waits, if this error proves that the message did not run and was not dropped. */
export function unrunMessageOf({ source }: DurablePromise, error: unknown): ReplyState | undefined {
  if (!(source instanceof ReplyState) || keptMessage(source) === undefined) return undefined;
  if (!isHoldable(error) || !error.certainlyDidNotRun || isDroppedError(error)) return undefined;
  const hasFailedFinally = isFinalReply(source) && (error.code === "MK_PARKED" || error.code === "MK_HANDLER_FAILED");
  return hasFailedFinally || namesMessage(error, source.what) ? source : undefined;
}

export function isFinalReply({ call }: ReplyState): boolean {
  return call !== withoutFinalMark(call);
}

/** Holds the call whose `reply` has got a mismatch. Its letter keeps one number through all tries, so that an operator can name it. */
export function keepMismatchLetter(turn: ActiveTurn, call: HeldCall, { held }: ReplyState, error: string): void {
  const { state, now } = turn;
  const { letter, since, attempts } = held ?? { letter: turn.nextId(), since: now, attempts: 0 };
  const refused = call.promise.source as ReplyState;
  const mismatch = { to: refused.what, since, needsOperator: needsOperator(state, call.promise) };
  const outcome = { ok: false, error: keptRefusal(call.outcome.error as MaceKenError, refused.what) } as const;
  const input = { ...call, outcome, mismatch, refused: { share: separateShares.heldCalls, bytes: 0 } };
  putLetter(state, letter, new DeadLetter(now, input, error, attempts + 1, turn.entered.currentName));
  state.dead.get(letter)!.code = (call.outcome.error as MaceKenError).code;
  touch(refused).awaitsResend = !mismatch.needsOperator;
  turn.outputs.mismatchLetter = letter;
}

/** A client that has got the error may order again, and a message from before a restore may have run since the backup. */
function needsOperator({ restoredAt = -1 }: NodeState, promise: DurablePromise): boolean {
  const { at = 0 } = promise.source as ReplyState;
  return at <= restoredAt || callsAbove(promise).some(losesItsClient);
}

function losesItsClient({ origin, caller }: SuspendedCall): boolean {
  if (origin === null) return caller.kind === "http" || caller.kind === "client";
  return origin.kind === "external" && origin.key === null;
}

/** In the turn that consumes the error of a retried call. Returns false if the call is to get that error again. */
export function resend(turn: ActiveTurn, retry: ReplyState, error: unknown): boolean {
  const { state, now } = turn;
  const promise = retry.promise!;
  const earlier = unrunMessageOf(promise, error);
  if (earlier === undefined) return false;
  // This node cannot know whether an operator has dropped the letter that the callee has kept.
  if ((error as MaceKenError).code === "MK_PARKED") return false;
  const isDue = (limit: DurablePromise): boolean =>
    limit instanceof Deadline && limit.timer!.dueAt <= now && state.timers.has(limit.timer!.id);
  const interest = interestIn(promise, isDue);
  if (!mayBeWanted(interest)) {
    noteGivenUp(turn, earlier.what, error as MaceKenError);
    return false;
  }
  if (interest === "unclear" || (retry.retriedBy === "node" && needsOperator(state, promise))) return false;
  const reply = sendCopy(turn, earlier);
  if (isFinalReply(earlier)) turn.makeFinal(reply);
  if (retry.held !== undefined) reply.held = retry.held;
  reply.firstTry = earlier.firstTry ?? { id: withoutFinalMark(earlier.call), at: earlier.at };
  turn.history?.noteResent();
  claim(reply, { promise });
  touch(promise).source = reply;
  return true;
}

export function keptArguments(reply: ReplyState): unknown[] {
  const sent = keptMessage(reply)!;
  const bytes = new Uint8Array(sent.length);
  putNarrow(bytes, 0, sent);
  return readArguments(new Reader(bytes));
}

function sendCopy({ state, sends }: ActiveTurn, earlier: ReplyState): ReplyState {
  const { what, promise } = earlier;
  const { service, method } = splitHandler(what);
  const args = keptArguments(earlier);
  // Only a message of `this.turn.send` names no node.
  const reply = service.includes("/")
    ? sends.send(new MethodAddress(service as Address, method), args)
    : sends.sendToSelf(serviceOfPromise(state, promise!) ?? findService(state, service)!, method, args);
  return reply as unknown as ReplyState;
}

/** No function waits for the refused message any more. One that awaits its reply later gets the refusal. */
export function giveUp(turn: ActiveTurn, { promise, outcome, mismatch }: HeldCall): void {
  noteGivenUp(turn, mismatch!.to, outcome.error!);
  const rejected = [promise, ...outermost(promise)];
  settle(promise, false, outcome.error);
  turn.work.run();
  for (const each of rejected) noteHandled(each);
}

function noteGivenUp({ outputs }: ActiveTurn, what: string, { message }: Error): void {
  outputs.note("warn", `${what} is not sent again, because its caller has stopped waiting: ${message}`);
}
