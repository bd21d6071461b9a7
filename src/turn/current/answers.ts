/** Sends the outcome of a request to its origin: another node, a call of this node, or a caller from outside. */
import { appended } from "../../base/short-list.ts";
import type { Outcome } from "../../base/rejection.ts";
import { asFinalAnswer, keepAnswer } from "../state/kept-answers.ts";
import type { Origin } from "../state/node-state.ts";
import { copiedLength, copyOutcome, outcomePayload } from "../state/payload.ts";
import { errorPayload } from "./pending-send.ts";
import { noteUnheard } from "./unheard-failures.ts";
import type { TurnBase } from "./turn-base.ts";
import type { TurnSends } from "./turn-sends.ts";

export interface AnsweringTurn extends TurnBase {
  readonly sends: Readonly<TurnSends>;
}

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

function answerPeer(
  { state, sends, ports }: AnsweringTurn,
  { node, call, begun }: Origin & { kind: "node" },
  outcome: Outcome<unknown>,
  what: string,
): void {
  // The channel was reset after this request: the caller has got MK_PEER_LOST, and may have given the number to another call since.
  if (begun !== state.histories?.get(node)?.begun) return;
  if (!outcome.ok) return sends.addAnswer(node, errorPayload(call, outcome.error, what, ports.maxMessageBytesTo(node)));
  if (call === 0) return;
  const payload = outcomePayload(call, outcome, what);
  sends.validateSize(node, payload.length, `the answer of ${what}`);
  sends.addAnswer(node, payload);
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
