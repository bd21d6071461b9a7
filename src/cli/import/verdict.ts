/** Decides what the reply to a row means. The reply may come from the app, from the node's edge, from `authenticate`, or from a proxy. */
import { wallMs } from "../../base/timers-node.ts";
import { isRetryAfterExact, parseRetryAfterMs } from "../../codec/retry-after.ts";
import { didNotRunHeader, turnHeader } from "../../node/http/http-protocol.ts";
import type { HttpReply, NoReply } from "./http-client.ts";

export type RowVerdict =
  /** `isForeign`: nothing shows that a node has answered. It may be the program's own route, or a server that accepts anything. */
  | { readonly kind: "accepted"; readonly isForeign?: boolean }
  /** `isFromTurn`: the node has looked the idempotency key up, so the answer is also that of earlier tries. */
  | { readonly kind: "refused"; readonly reason: string; readonly mayHaveRun: boolean; readonly isFromTurn: boolean }
  /** The same request may succeed later. */
  | {
      readonly kind: "retry";
      readonly reason: string;
      readonly mayHaveRun: boolean;
      readonly afterMs: number;
      /** Whether the row waits for `afterMs` even if the import then times out. */
      readonly isBinding?: boolean;
      readonly status?: number;
    }
  /** The cause may be this row, or the login or the URL of the whole import. This try has not run. */
  | { readonly kind: "denied"; readonly reason: string; readonly status: number }
  /** The idempotency key is known, for another request or another user. */
  | { readonly kind: "conflict"; readonly reason: string };

const accepted: RowVerdict = { kind: "accepted" };
const codesOfWrongUrl = ["MK_METHOD_UNKNOWN", "MK_SERVICE_UNKNOWN", "MK_ORIGIN_REFUSED", "MK_HTTP_NOT_FOUND"];
/** With these statuses, whoever answers has refused the content of the request. */
const statusesOfBadRow = [400, 409, 410, 413, 414, 422];
const maxReasonLength = 500;

export function judgeReply(reply: HttpReply | NoReply): RowVerdict {
  if (reply.status === undefined)
    return { kind: "retry", reason: reply.reason, mayHaveRun: reply.mayHaveArrived, afterMs: 0 };
  const { status, headers } = reply;
  if (status < 300)
    return headers["content-type"]?.toLowerCase().startsWith("text/html") === true
      ? { kind: "denied", reason: "the answer is a web page, and not from a node", status }
      : { kind: "accepted", isForeign: headers[turnHeader] === undefined };
  if (status < 400 && headers.location !== undefined && headers[turnHeader] === undefined) {
    const location = headers.location.slice(0, maxReasonLength);
    return {
      kind: "denied",
      reason: `${status}: the server redirects to ${location}, and an import does not follow`,
      status,
    };
  }
  const { code, message } = errorIn(reply.body);
  const reason = `${[status, code].join(" ").trim()}: ${message.slice(0, maxReasonLength) || "no reason is given"}`;
  const didNotRun = headers[didNotRunHeader];
  const isFromTurn = headers[turnHeader] !== undefined;
  const mayHaveRun = isFromTurn && didNotRun === "false";
  // An app may give a Rejection any status. It is kept with the idempotency key, so a repetition cannot help.
  const isRejection = isFromTurn && didNotRun === undefined;
  if (isRejection) return { kind: "refused", reason, mayHaveRun, isFromTurn };
  if (code === "MK_KEY_REUSED") return { kind: "conflict", reason };
  // The row has run, and only its result has no form in JSON.
  if (code === "MK_HTTP_NOT_ACCEPTABLE" && didNotRun !== "true") return accepted;
  const isForeign = code?.startsWith("MK_") !== true;
  if (status === 503 || status === 408 || status === 429 || (status >= 500 && isForeign)) {
    const afterMs = parseRetryAfterMs(headers["retry-after"], wallMs());
    return {
      kind: "retry",
      reason,
      mayHaveRun: mayHaveRun || (status >= 500 && didNotRun === undefined),
      afterMs,
      isBinding: isRetryAfterExact(headers["retry-after"]),
      status,
    };
  }
  const isOfRow = isFromTurn || code === "MK_NO_SUCH_KEY" || statusesOfBadRow.includes(status);
  if (!isOfRow || codesOfWrongUrl.includes(code ?? "")) return { kind: "denied", reason, status };
  return { kind: "refused", reason, mayHaveRun, isFromTurn };
}

function errorIn(body: string): { readonly code?: string; readonly message: string } {
  try {
    const { code, message } = JSON.parse(body) as { readonly code?: unknown; readonly message?: unknown };
    if (typeof code === "string" && typeof message === "string") return { code, message };
  } catch {
    // A proxy, or the app's `authenticate`, may answer with any text.
  }
  return { message: body.slice(0, 200).replace(/\s+/g, " ").trim() };
}
