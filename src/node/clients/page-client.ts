/**
 * The entry of `maceken` for bundlers that build for a browser: `client`, its errors and `keyUrl`. Unlike
 * `maceken/browser` it carries every value that a message can, for which it brings the codec into the page, and it has
 * no live queries.
 */
import { type DurationLike, maxTimerMs, optionMs } from "../../base/duration.ts";
import { MaceKenError, messageOf } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { stampCall } from "../../codec/call-stamp.ts";
import { readMessageValue } from "../../codec/message-reader.ts";
import { writeMessageValue } from "../../codec/message-writer.ts";
import { Reader } from "../../codec/reader.ts";
import { parseRetryAfterMs, pauseWithinDeadlineMs } from "../../codec/retry-after.ts";
import { Writer } from "../../codec/writer.ts";
import type { ClientOptions } from "./client.ts";
import { validateClientOptions, askForHeaders } from "./client-options.ts";
import { methodProxy } from "./method-proxy.ts";
import { queryForLostSegments } from "./service-url.ts";
import { userHeader, valueMediaType } from "../http/http-protocol.ts";
import { validateIdempotencyKey, keyHeader } from "../http/idempotency-key.ts";
import { outcomeFrom } from "../../codec/outcome-bytes.ts";

export { MaceKenError } from "../../base/error.ts";
export { Rejection } from "../../base/rejection.ts";
export { keyUrl } from "./service-url.ts";

/** `url` may be relative to the page, such as "/api/orders". Each call has an Idempotency-Key. */
export function client(url: string, options: ClientOptions<DurationLike> = {}): object {
  validateClientOptions(options);
  const query = queryForLostSegments(url);
  const { headers, idempotencyKey } = options;
  const deadlineMs = optionMs("deadlineMs", options.deadlineMs ?? 30_000);
  const retryDelayMs = optionMs("retryDelayMs", options.retryDelayMs ?? 50);
  if (idempotencyKey !== undefined) validateIdempotencyKey(idempotencyKey);
  /** The tag of the user in the latest answer that has named one. */
  let user: string | null = null;
  return methodProxy(async (method, args) => {
    const address = `${url.trim().replace(/\/+$/, "")}/${encodeURIComponent(method)}`;
    const writer = new Writer();
    writeMessageValue(writer, args, `${address}: arguments`);
    const body = writer.view().slice();
    const userOfCall = user;
    // The deadline uses the wall clock, which also runs while the machine sleeps, because the node forgets keys by that
    // clock.
    const untilMs = Date.now() + deadlineMs;
    const stamp = stampCall(untilMs, () => crypto.getRandomValues(new Uint32Array(2)).join("-"));
    const [given] = typeof headers === "function" ? await askForHeaders(headers, deadlineMs, address) : [headers];
    const sent = {
      ...given,
      "content-type": valueMediaType,
      "idempotency-key": keyHeader(idempotencyKey ?? crypto.getRandomValues(new Uint32Array(4)).join("-")),
    };
    // A retry names the user of the first try, because the cookies may be those of another user by then (http/page-users.ts).
    const laterType = userOfCall === null ? valueMediaType : `${valueMediaType}; ${userHeader}=${userOfCall}`;
    let reason = "no time was left";
    let isRepeated = false;
    for (; Date.now() < untilMs; isRepeated = true) {
      const signal = AbortSignal.timeout(Math.ceil(Math.max(1, Math.min(untilMs - Date.now(), 60_000))));
      const accept = (isRepeated ? laterType : valueMediaType) + stamp.nextTry();
      const request = { method: "POST", body, headers: { ...sent, accept }, signal };
      let askedMs = 0;
      const result = await fetch(address + query, request)
        .then((response) => {
          user = response.headers.get(userHeader) ?? user;
          if (response.headers.get("content-type") !== valueMediaType)
            askedMs = parseRetryAfterMs(response.headers.get("retry-after"), Date.now());
          return classifyResponse(response, isRepeated);
        })
        .catch(messageOf);
      if (typeof result !== "string") {
        if (result.ok) return result.value;
        if (isRepeated) stamp.giveUp();
        throw result.error;
      }
      reason = result;
      const pauseMs = pauseWithinDeadlineMs(Math.min(askedMs, 60_000), untilMs - Date.now());
      const backoffMs = Math.max(retryDelayMs, pauseMs);
      if (Date.now() + backoffMs >= untilMs) break;
      await new Promise((resolve) => setTimeout(resolve, Math.min(backoffMs, maxTimerMs)));
    }
    stamp.giveUp();
    throw new MaceKenError("MK_CLIENT_UNREACHABLE", `${address}: ${reason}`, { details: { url: address, reason } });
  });
}

/** The outcome, or why the call is sent again. */
async function classifyResponse(response: Response, isRepeated: boolean): Promise<Outcome<unknown> | string> {
  const { status } = response;
  if (response.headers.get("content-type") === valueMediaType) {
    const reader = new Reader(new Uint8Array(await response.arrayBuffer()));
    const outcome = outcomeFrom(reader.u8(), readMessageValue(reader));
    return status === 503 || status === 408 ? messageOf(outcome.error) : outcome;
  }
  const what = `HTTP status ${status}`;
  if (status >= 500 || status === 408 || status === 429) return what;
  const error =
    status === 401 || status === 403
      ? new MaceKenError("MK_UNAUTHENTICATED", what, { certainlyDidNotRun: !isRepeated })
      : new MaceKenError("MK_CLIENT_UNREACHABLE", `${response.url}: this is no answer of a MaceKen node: ${what}`);
  return { ok: false, error };
}
