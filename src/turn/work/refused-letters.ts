/**
 * One-way messages that this node refuses, because it has no such service or method, or because of their arguments.
 * Their sender has forgotten them, so they become dead letters: a deployment in the wrong order loses nothing. Each
 * peer has a quota of such letters. Beyond it no letter is kept, and the sending node is only notified of the failure.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Rejection } from "../../base/rejection.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { hasRoomForLetter } from "../state/dead-letters.ts";
import type { RefusedShare } from "../state/letter-inputs.ts";
import { lengthOfArguments } from "../state/payload.ts";
import { type TurnInput, requestOf } from "../contract/turn-input.ts";
import { hasWaitingCaller } from "../current/answers.ts";

/** The quota of each peer. All peers that are not configured share one quota. */
const max = { letters: 1_000, bytes: 4 * 1024 * 1024 };

/** These refusals are decisions of the service. A letter for a key that is gone would also keep data that were to be erased. */
const decisions: ReadonlySet<string> = new Set(["MK_GUARDED", "MK_ORIGIN_REFUSED", "MK_NO_SUCH_KEY", "MK_ERASED"]);

/** The dead letter to keep of an input that was refused; undefined if somebody learns of the refusal. */
export function refusedLetter(
  turn: ActiveTurn,
  input: TurnInput,
  failure: Rejection | MaceKenError,
): { readonly error: string; readonly attempts: number; readonly refused: RefusedShare } | undefined {
  const request = requestOf(input, turn.state);
  if (request === undefined || !(failure instanceof MaceKenError) || decisions.has(failure.code)) return undefined;
  const { origin, sender, service, method, args, unread } = request;
  if (origin.kind === "external" || hasWaitingCaller(turn, origin)) return undefined;
  const { isListed } = turn.ports;
  const peer = sender.kind === "node" ? (sender.name ?? "") : "";
  const share = peer === "" || isListed === undefined || isListed(peer) ? peer : "?";
  const bytes = (unread?.length ?? lengthOfArguments(args)) + service.length + method.length;
  const total = turn.state.refused?.get(share);
  if (!hasRoomForLetter(turn.state, turn.ports, service) || (total?.letters ?? 0) >= max.letters) return undefined;
  if ((total?.bytes ?? 0) + bytes > max.bytes) return undefined;
  return { error: String(failure), attempts: 1, refused: { share, bytes } };
}
