/**
 * One-way messages that this node refuses, because it has no such service or method, or because of their arguments.
 * Their sender has forgotten them, so they become dead letters: a deployment in the wrong order loses nothing. Each
 * peer has a quota of such letters. Beyond it no letter is kept, and the sending node is only notified of the failure.
 */
import type { MaceKenError } from "../../base/error.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { hasRoomForLetter } from "../state/dead-letters.ts";
import { type RefusedShare, separateShares } from "../state/letter-inputs.ts";
import { lengthOfArguments } from "../state/payload.ts";
import type { RequestMessage } from "../state/node-state.ts";
import { hasWaitingCaller } from "../current/answers.ts";
import type { ParkOptions } from "../contract/turn-options.ts";
import { refusalText } from "../state/mismatches.ts";

/** The quota of each peer, where mismatches are not held. All peers that are not configured share one quota. */
const max = { letters: 1_000, bytes: 4 * 1024 * 1024 };

/** These refusals are decisions of the service. A letter for a key that is gone would also keep data that were to be erased. */
const decisions: ReadonlySet<string> = new Set(["MK_GUARDED", "MK_ORIGIN_REFUSED", "MK_NO_SUCH_KEY", "MK_ERASED"]);

/**
 * The dead letter to keep of a request that was refused; undefined if somebody learns of the refusal, or if there is no room.
 * `holds`: it is a mismatch, and the app holds those for this message.
 */
export function refusedLetter(
  turn: ActiveTurn,
  request: RequestMessage,
  failure: MaceKenError,
  holds: boolean,
): ParkOptions["letter"] {
  const { origin, service, method, args, unread } = request;
  if (decisions.has(failure.code) && !holds) return undefined;
  if (origin.kind === "external" || hasWaitingCaller(turn, origin)) return undefined;
  const error = refusalText(failure);
  const bytes = (unread?.length ?? lengthOfArguments(args)) + service.length + method.length + error.length;
  const refused = { share: shareOf(turn, request, holds), bytes };
  if (hasRoomInShare(turn, refused, service)) return { error, code: failure.code, attempts: 1, refused };
  turn.ports.refusals?.dropped(request, failure);
  return undefined;
}

function shareOf({ ports }: ActiveTurn, { sender }: RequestMessage, holds: boolean): string {
  const peer = sender.kind === "node" ? (sender.name ?? "") : "";
  if (peer !== "" && ports.isListed?.(peer) === false) return "?";
  return holds ? separateShares.oneWay : peer;
}

function hasRoomInShare({ state, ports }: ActiveTurn, { share, bytes }: RefusedShare, service: string): boolean {
  const total = state.refused?.get(share) ?? { letters: 0, bytes: 0 };
  if (share === separateShares.oneWay)
    return total.letters < ports.maxDeadLetters && total.bytes < ports.maxDeadLetterBytes;
  return total.letters < max.letters && total.bytes + bytes <= max.bytes && hasRoomForLetter(state, ports, service);
}
