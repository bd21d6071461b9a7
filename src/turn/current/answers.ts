/** Sends the outcome of a request to its origin: another node, a call of this node, or a caller from outside. */
import { appended } from "../../base/short-list.ts";
import type { Outcome } from "../../base/rejection.ts";
import { asFinalAnswer, keepAnswer } from "../state/kept-answers.ts";
import { hasRoomForLetter, putLetter } from "../state/dead-letters.ts";
import { withoutFinalMark } from "../state/final-calls.ts";
import { DeadLetter, type Origin } from "../state/node-state.ts";
import { copiedLength, copyOutcome, outcomePayload } from "../state/payload.ts";
import { errorPayload } from "./pending-send.ts";
import { noteUnheard } from "./unheard-failures.ts";
import type { TurnBase } from "./turn-base.ts";
import type { TurnSends } from "./turn-sends.ts";

export interface AnsweringTurn extends TurnBase {
  readonly sends: Readonly<TurnSends>;
  nextId(): number;
}

type PeerOrigin = Extract<Origin, { kind: "node" }>;

/**
 * Throws MK_VALUE_NOT_SENDABLE before anything is sent. If earlier turns of the request have changed something, pass the outcome
 * through `mayHaveRun`, so that its key stays taken. `handler` names the message for the history, if `what` does not.
 */
export function sendOutcome(
  turn: AnsweringTurn,
  origin: Origin,
  outcome: Outcome<unknown>,
  what: string,
  handler = what,
): void {
  if (origin === turn.request.origin) turn.request.noteOutcome(outcome);
  if (origin.kind === "node") answerPeer(turn, origin, outcome, what);
  else if (origin.kind === "external") answerOutside(turn, origin, outcome, what);
  else if (hasWaitingCaller(turn, origin)) turn.addLocal({ call: origin.call, outcome: copyOutcome(outcome, what) });
  else if (!outcome.ok) noteUnheard(turn.outputs, what, outcome.error);
  turn.history?.noteAnswer(handler, origin, outcome);
}

/** Whether somebody gets the answer to a request with this origin. */
export function hasWaitingCaller({ host, entered }: TurnBase, origin: Origin | null): boolean {
  if (origin?.kind === "local") return host.isWaitedFor(origin.call) || entered.wokenCalls?.has(origin.call) === true;
  return origin !== null && (origin.kind === "external" || origin.call !== 0);
}

/** The request of the running turn will never be answered. */
export function dropRequest(turn: TurnBase, origin: Origin): void {
  turn.request.noteDrop();
  if (origin.kind === "node") closeCall(turn, origin);
}

/** Takes a call out of the table of open calls (work/kept-calls.ts). Returns whether it was there. */
function closeCall({ state }: TurnBase, { node, call, begun = 0 }: PeerOrigin): boolean {
  return state.peerCalls?.get(node)?.channels.get(begun)?.open.delete(withoutFinalMark(call)) === true;
}

function answerPeer(turn: AnsweringTurn, origin: PeerOrigin, outcome: Outcome<unknown>, what: string): void {
  const { state, sends, ports } = turn;
  const { node, call, begun } = origin;
  const wasOpen = closeCall(turn, origin);
  if (outcome.ok && call === 0) return;
  if (begun === state.histories?.get(node)?.begun)
    return sends.addAnswer(node, payloadFor(turn, origin, outcome, what));
  // The channel was reset after this request. The caller may have given the number to another call, unless it has said that it has not.
  const calls = state.peerCalls?.get(node);
  const channel = calls?.channels.get(begun ?? 0);
  if (channel === undefined || call === 0) return;
  if (withoutFinalMark(call) <= channel.watermark)
    return sends.addAnswer(node, payloadFor(turn, origin, outcome, what));
  if (!wasOpen || !calls!.holdsAnswers || !hasRoomForLetter(state, ports, "")) return;
  const input = { kind: "undelivered", node, payload: payloadFor(turn, origin, outcome, what).slice() } as const;
  const id = turn.nextId();
  putLetter(state, id, new DeadLetter(turn.now, input, "MK_PEER_LOST", 0));
  channel.letters.set(withoutFinalMark(call), id);
}

function payloadFor(
  turn: AnsweringTurn,
  { node, call }: PeerOrigin,
  outcome: Outcome<unknown>,
  what: string,
): Uint8Array {
  if (!outcome.ok) return errorPayload(call, outcome.error, what, turn.ports.maxMessageBytesTo(node));
  const payload = outcomePayload(call, outcome, what);
  turn.sends.validateSize(node, payload.length, `the answer of ${what}`);
  return payload;
}

function answerOutside(
  turn: TurnBase,
  origin: Origin & { kind: "external" },
  outcome: Outcome<unknown>,
  what: string,
): void {
  const { request, key } = origin;
  const copy = copyOutcome(key === null ? outcome : asFinalAnswer(outcome), what, key !== null);
  const bytes = copiedLength();
  const isLong = key !== null && keepAnswer(turn.state, key, copy, turn.now);
  if (copy.ok && origin === turn.request.origin) turn.request.checkAnswer(copy.value);
  turn.outputs.answers = appended(turn.outputs.answers, { request, key, outcome: copy, isLong, bytes });
}
