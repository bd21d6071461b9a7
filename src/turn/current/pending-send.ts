/** A message that the running turn has sent, until the end of that turn (turn-sends.ts). */
import type { AsyncContext } from "../../base/async-context.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Sender } from "../../service/turn-context.ts";
import type { OutgoingMessage } from "../contract/turn-outputs.ts";
import type { ReplyState } from "../state/node-state.ts";
import type { Rejection } from "../../base/rejection.ts";
import { failurePayload, outcomePayload, shortError } from "../state/payload.ts";

/** It is complete, except that it is not yet known whether somebody waits for its outcome. */
export interface PendingSend extends OutgoingMessage {
  /** Made at the end of the turn, for another node. */
  payload: Uint8Array;
  readonly service: string;
  readonly method: string;
  readonly isLocal: boolean;
  /** Where its arguments are in `sentBytes`, and for another node, where the call's number ends. */
  readonly callEnd: number;
  readonly start: number;
  readonly end: number;
  readonly reply: ReplyState;
  /** Sent with this.turn.send, which may name any method of the service itself. */
  readonly own: boolean;
  /** The original sender of a request that is forwarded to another part. Undefined if the node itself has sent it. */
  readonly sender: Sender | undefined;
  /** The owner that sends it, if it is for this node. */
  readonly by: string | undefined;
  /** The name of the key that sends it, if that is the callee of a direct call. */
  readonly callee: string | undefined;
  readonly context: AsyncContext | undefined;
}

export function tooLarge(what: string, bytes: number, limit: number): MaceKenError {
  return new MaceKenError(
    "MK_TOO_LARGE",
    `${what} has ${bytes} bytes; the limit for a message is ${limit}, which includes its encoding and the names in it`,
  );
}

export function bytesByNode(sends: readonly PendingSend[]): Map<string, number> {
  const bytes = new Map<string, number>();
  for (const { node, start, end } of sends) bytes.set(node, (bytes.get(node) ?? 0) + end - start);
  return bytes;
}

/** `exceedsQuota`: the turn's own messages would not fit into an empty outbox, so it fails instead of waiting (needs.ts). */
export function outboxFull(
  what: string,
  details: { readonly node: string; readonly bytes: number; readonly roomBytes: number },
  exceedsQuota: boolean,
): MaceKenError {
  const { node } = details;
  if (!exceedsQuota) {
    const message = `${what}: too many messages are waiting for ${node}, which has not acknowledged them`;
    return new MaceKenError("MK_OUTBOX_FULL", message, { details });
  }
  return new MaceKenError("MK_OUTBOX_FULL", `${what}: this turn alone sends more to ${node} than its outbox holds`, {
    details: { ...details, exceedsQuota },
    remedy: "Send the messages in several turns, or raise --outbox-quota.",
  });
}

/** An error is always sent, shortened if necessary: the input is consumed in any case, and its caller must learn the outcome. */
export function errorPayload(
  call: number,
  error: Rejection | MaceKenError,
  what: string,
  maxBytes: number,
): Uint8Array {
  const payloadOf = (told: Rejection | MaceKenError, name: string): Uint8Array =>
    call !== 0 ? outcomePayload(call, { ok: false, error: told }, what) : failurePayload(name, told);
  const payload = payloadOf(error, what);
  return payload.length <= maxBytes ? payload : payloadOf(shortError(error), what.slice(0, 20));
}
