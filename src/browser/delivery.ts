/**
 * Sends one call until it is answered, and only as the user who made it (K10). Its first try uses the current login. A
 * later try names the user's *tag*, an identifier that the node sends with its answers, and the node runs it for nobody
 * else. Without a tag, a later try has the headers of the first, and is not sent after the login has changed.
 */
import { stampCall } from "../codec/call-stamp.ts";
import { fitsDeadline } from "../codec/retry-after.ts";
import type { KeptCall } from "./browser-types.ts";
import { CallError } from "./call-error.ts";
import { visibleCookies, type Login } from "./login.ts";
import { type Message, messagePath } from "./message-path.ts";
import { awaitHeaders, isFinal, backoffMs, type GivenHeaders, type Requests } from "./requests.ts";

/** The node forgets a key after a day. A call that is sent later could run twice. */
export const maxAgeMs = 20 * 3_600_000;
/** The time limit of the first try, and the step by which it grows. */
const tryMs = 10_000;

/** With this code, the node refuses a call that another user has made. */
export const otherUser = "MK_KEY_REUSED";

export interface Call extends KeptCall, Message {
  /** The tag of its user: see Login. */
  user?: string | undefined;
}

export interface Delivery {
  /** The deadline by the wall clock, which also runs while the machine sleeps. */
  readonly untilMs: number;
  /** The login and the cookies with which the call may be sent if it has no tag. */
  readonly login: Login;
  readonly cookies: readonly string[];
  /** The first try waits for this promise, which resolves with true if the deadline has passed. */
  readonly after?: Promise<unknown> | undefined;
  /** Set only for a call that another page has stored in `localStorage`. */
  readonly kept?: {
    /** Whether another window has finished the call, so that it must not be sent again. */
    isGone(): boolean;
    /** The call has reached the node, and its handler waits for something. */
    onWaiting(): void;
  };
}

/** Returns the answer and its turn. Throws a CallError, whose `certainlyDidNotRun` is about all tries of this delivery. */
export async function deliver(requests: Requests, call: Call, delivery: Delivery): Promise<[unknown, number]> {
  const { key, service, method, args, at } = call;
  const { untilMs, login, cookies, after, kept } = delivery;
  let reportsWaitingAtMs = kept ? Date.now() + tryMs : Infinity;
  let failure: unknown = "too old";
  let didNotRun = !kept;
  let hasOtherHeaders = false;
  // CORS allows any `accept` of up to 128 bytes, so the name is short, and a call of another page has no stamp.
  const stamp = kept ? undefined : stampCall(untilMs, () => key.slice(0, 16));
  const unanswered = (code: string, why: unknown): CallError => {
    stamp?.giveUp();
    const message = `${service}.${method} ${didNotRun ? "did not run" : "may or may not have run"}: ${why}`;
    return new CallError(0, { code, message }, didNotRun);
  };

  // If the program's function fails, each try calls it again.
  const ask = (): Promise<GivenHeaders | undefined> | undefined => requests.askHeaders?.().catch(() => undefined);
  const asking = ask();
  let firstHeaders: GivenHeaders | undefined;
  /** The function was called again, perhaps after another user has logged in. */
  let isLate = false;
  while (asking !== undefined) {
    const leftMs = Math.min(untilMs, at + maxAgeMs) - Date.now();
    if (leftMs <= 0) throw unanswered("MK_CLIENT_UNREACHABLE", failure);
    try {
      // The first call may hang, or only be slow.
      const either = isLate ? Promise.race([asking, ask()]) : asking;
      firstHeaders = await awaitHeaders(either, AbortSignal.timeout(Math.min(leftMs, tryMs)));
      break;
    } catch (error) {
      failure = error;
      isLate = true;
    }
  }
  if (after && (await after)) throw unanswered("MK_CLIENT_UNREACHABLE", "kept calls have no answer yet");

  /** A `Retry-After` that would use up the call's time is left out, because the node may be back sooner. */
  const pause = (tries: number): Promise<void> => {
    const askedMs = backoffMs(tries, failure);
    const leftMs = untilMs - Date.now();
    return requests.pause(Math.min(leftMs, fitsDeadline(askedMs, leftMs) ? askedMs : backoffMs(tries)));
  };

  for (let tries = 0; Math.abs(Date.now() - at) < maxAgeMs; await pause(tries++)) {
    const leftMs = untilMs - Date.now();
    if (leftMs <= 0 || kept?.isGone()) break;
    const isSameLogin = login === requests.login;
    // Without a tag, the node cannot check the user.
    if (!call.user && !isSameLogin) throw unanswered(otherUser, "the login has changed");
    const isFirst = !tries && !kept && !after && !isLate && isSameLogin;
    const hasOtherCookies = cookies.some((cookie) => !visibleCookies().includes(cookie));
    // No user has the tag "unknown": the node gives the answer if the call has run for this user, and does not run it.
    const user = call.user ?? (hasOtherHeaders || hasOtherCookies ? "unknown" : login.user);
    const parameters =
      (call.skipped ? `; maceken-skipped=${call.skipped.join(".")}` : "") +
      (user && !isFirst ? `; maceken-user=${user}` : "") +
      (Date.now() >= reportsWaitingAtMs ? "; maceken-waiting=report" : "") +
      (stamp?.nextTry() ?? "");
    // The parameters are in `accept`, because the CORS rules of another origin may allow no further header.
    const headers = { "idempotency-key": key, ...(parameters && { accept: `application/json${parameters}, */*` }) };
    const given = isFirst || (isLate && !tries) || !(call.user || hasOtherHeaders) ? firstHeaders : undefined;
    try {
      // A connection may be dead without anybody noticing.
      const signal = AbortSignal.timeout(Math.min(leftMs, tryMs * (tries + 1)));
      const response = await requests.send(messagePath(call), headers, signal, args, given);
      return [await response.json(), Number(response.headers.get("maceken-turn"))];
    } catch (error) {
      failure = error;
      didNotRun &&= error instanceof CallError && error.certainlyDidNotRun;
      if (!isFinal(error)) continue;
      if (error.code === "MK_CLIENT_WAITING" && Date.now() >= reportsWaitingAtMs) {
        reportsWaitingAtMs = Infinity;
        kept!.onWaiting();
      } else if (error.code === "MK_UNAUTHENTICATED" && given && !isFirst) {
        // The token of the first try may have expired.
        hasOtherHeaders = true;
      } else if (error.code === otherUser) throw unanswered(otherUser, "the login has changed");
      else {
        if (tries) stamp?.giveUp();
        throw Object.assign(error, { certainlyDidNotRun: didNotRun });
      }
    }
  }
  throw unanswered("MK_CLIENT_UNREACHABLE", failure);
}

/** The error as the program gets it. Programs know that MK_CLIENT_UNREACHABLE leaves open whether a call has run. */
export function forProgram(error: CallError): CallError {
  return error.code === otherUser ? Object.assign(error, { code: "MK_CLIENT_UNREACHABLE" }) : error;
}
