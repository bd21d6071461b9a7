/**
 * `client<Bank>("http://host:port/bank")`: calls a service of a running node over HTTP, from outside of the node. Each
 * call has a number in a session of this process, so it can be sent again until it is answered and still runs only once
 * (K10). The node keeps only the answers that this session has not yet acknowledged. Loads node:http at the first call.
 */
import { performance } from "node:perf_hooks";
import { type DurationLike, optionMs } from "../../base/duration.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { asText, formatGiven } from "../../base/visible-text.ts";
import { wallMs } from "../../base/timers-node.ts";
import { stampCall } from "../../codec/call-stamp.ts";
import type { Client } from "../../service/messages.ts";
import { callingEffects, effectsHeader } from "../effects/effect-context.ts";
import { asMistake, forCaller } from "./call-errors.ts";
import type { CallTries, Exchange } from "./client-exchange.ts";
import { validateClientOptions, askForHeaders } from "./client-options.ts";
import { sessionsWith } from "./client-sessions.ts";
import { encodeArgumentValues, formatSession, sessionHeader, valueMediaType } from "../http/http-protocol.ts";
import { validateIdempotencyKey, keyHeader } from "../http/idempotency-key.ts";
import { methodProxy } from "./method-proxy.ts";
import { randomName } from "../process/random-name.ts";
import { queryForLostSegments } from "./service-url.ts";

/**
 * Limits and headers of a client: the second argument of `client`.
 * @example
 * client<Bank>("http://127.0.0.1:8080/bank", {
 *   deadlineMs: 5_000,
 *   idempotencyKey: "order 17",
 * });
 */
export interface ClientOptions<Time extends DurationLike = number> {
  /**
   * Time limit for a call, including the time that `headers` and the handler take; then the call throws MK_CLIENT_UNREACHABLE. Default "30 s". If the name of
   * the host was never found, the limit is 2 s.
   */
  readonly deadlineMs?: Time | undefined;
  /**
   * If the deadline ends while the call is waiting at a node that is running, throw MK_CLIENT_WAITING. Default false: that error is the `cause` of an
   * MK_CLIENT_UNREACHABLE.
   */
  readonly reportWaiting?: boolean | undefined;
  /** Pause before a call is sent again. Default 50 ms. */
  readonly retryDelayMs?: Time | undefined;
  /** Limit for simultaneous connections; further calls wait for a free one. Default 256. */
  readonly maxConnections?: number | undefined;
  /**
   * Headers for each request, such as a token for `authenticate`. A function is called before each call, so that the token may change.
   * @example
   * const token = async () => "secret";
   * client<Bank>("http://127.0.0.1:8080/bank", {
   *   headers: async () => ({ authorization: `Bearer ${await token()}` }),
   * });
   */
  readonly headers?: HeaderValues | (() => HeaderValues | Promise<HeaderValues>) | undefined;
  /**
   * A key of your own, such as the id of an event. For one call: the same call with this key gets the same answer and does not run again, also from another
   * process, and a different one throws MK_KEY_REUSED. At most 255 printable ASCII characters.
   */
  readonly idempotencyKey?: string | undefined;
}

type HeaderValues = Readonly<Record<string, string>>;
type Ask = (head: () => HeaderValues) => Promise<Outcome<unknown>>;

export interface ClientSettings {
  readonly deadlineMs: number;
  readonly retryDelayMs: number;
  readonly maxConnections: number;
  readonly reportWaiting: boolean;
}

/**
 * A typed client for the service at `http://HOST:PORT/SERVICE`, for programs outside of the node. Each method returns a promise that resolves with
 * the answer once the call is on disk. Calls are sent again until they are answered, and run at most once.
 *
 * The URL of a key has the path of its kind, such as `http://HOST:PORT/orgs/acme/tickets/17`. Build it with `keyUrl`, because
 * `encodeURIComponent` leaves `.` and `..` as they are, and these mean folders in a URL.
 *
 * Calls throw the handler's Rejection, or a MaceKenError: after MK_CLIENT_UNREACHABLE the call may or may not have run. `client` itself throws
 * MK_ADDRESS_INVALID if the URL is invalid or ends in `.` or `..`, and MK_USAGE if the key or a duration is. It keeps the process alive only while a call is in progress.
 * @example
 * const bank = client<Bank>("http://127.0.0.1:8080/bank");
 * console.log(await bank.balance("ann"));
 */
export function client<T>(url: string, options?: ClientOptions<DurationLike>): Client<T> {
  validateClientOptions(options);
  const { origin, path, query } = parseTarget(url);
  const { deadlineMs = 30_000, retryDelayMs = 50, maxConnections = 256, reportWaiting = false } = options ?? {};
  const settings = {
    deadlineMs: optionMs("deadlineMs", deadlineMs),
    retryDelayMs: optionMs("retryDelayMs", retryDelayMs),
    maxConnections: Number(maxConnections),
    reportWaiting,
  };
  const { headers, idempotencyKey } = options ?? {};
  if (idempotencyKey !== undefined) validateIdempotencyKey(idempotencyKey);
  let exchange: Promise<Exchange> | undefined;
  return methodProxy(async function call(method, args) {
    try {
      // Encode the arguments now, so that later changes by the caller do not matter.
      const body = encodeArgumentValues(args, `${path}.${method}`);
      exchange ??= import("./client-exchange.ts").then(({ Exchange }) => new Exchange(origin, settings));

      const stamp = stampCall(wallMs() + settings.deadlineMs, () => randomName("base64url"));
      const effects = callingEffects();
      const asking = effects === undefined ? undefined : { [effectsHeader]: effects };
      const [given, leftMs] =
        typeof headers === "function"
          ? await askForHeaders(headers, settings.deadlineMs, `${origin.origin}${path}`)
          : [headers, settings.deadlineMs];
      validateHeaders(given);
      const tries: CallTries = { timeoutMs: leftMs, mayStillWait: false };
      // A lone surrogate cannot be encoded. It becomes U+FFFD, and the node answers that it has no such method.
      const ask: Ask = async (head) =>
        (await exchange!).ask(`${path}/${encodeURIComponent(method.toWellFormed())}${query}`, body, tries, () => ({
          ...given,
          ...asking,
          ...head(),
          accept: valueMediaType + stamp.nextTry(),
        }));
      const answered =
        idempotencyKey === undefined
          ? inSession(origin.origin, ask, tries)
          : ask(() => ({ "idempotency-key": keyHeader(idempotencyKey) }));
      const outcome = await answered.finally(() => {
        if (tries.mayStillWait) stamp.giveUp();
      });
      if (outcome.ok) return outcome.value;
      const { error } = outcome;
      // Headers may carry the login of the program's own caller. Without any, the program has forgotten to log in.
      const lacksLogin = headers === undefined && error instanceof MaceKenError && error.code === "MK_UNAUTHENTICATED";
      throw lacksLogin ? asMistake(error) : error;
    } catch (error) {
      throw forCaller(error, call);
    }
  }) as Client<T>;
}

/** The error does not show the value, which may be a secret. Errors: MK_USAGE. */
function validateHeaders(headers: HeaderValues | undefined): void {
  if (headers === undefined) return;
  const { validateHeaderName, validateHeaderValue } = process.getBuiltinModule("node:http");
  for (const [name, value] of Object.entries(headers ?? {})) {
    try {
      validateHeaderName(name);
      validateHeaderValue(name, value);
    } catch {
      throw new MaceKenError("MK_USAGE", `the header ${formatGiven(name, 100)} cannot be sent`, {
        remedy: "Give a string without control characters. Encode other text, for example with encodeURIComponent.",
      });
    }
  }
}

/** The path ends with the name of the service. */
function parseTarget(url: string): { readonly origin: URL; readonly path: string; readonly query: string } {
  const text = asText(url);
  const parsed = URL.parse(text) ?? undefined;
  const path = parsed?.pathname.replace(/\/+$/, "") ?? "";
  if (parsed === undefined || (parsed.protocol !== "http:" && parsed.protocol !== "https:") || path === "") {
    const remedy = 'Write it as client("http://HOST:PORT/SERVICE").';
    const message = `${formatGiven(url)} is not the address of a service`;
    throw asMistake(new MaceKenError("MK_ADDRESS_INVALID", message, { remedy }));
  }
  try {
    return { origin: parsed, path, query: queryForLostSegments(text) };
  } catch (error) {
    // The segment often comes from a request, so frameworks should answer with 400.
    throw forCaller(error, client);
  }
}

/** Numbers the call, so that the node recognises it when it is sent again. */
async function inSession(address: string, ask: Ask, tries: CallTries): Promise<Outcome<unknown>> {
  const sessions = sessionsWith(address);
  const session = sessions.choose(performance.now());
  const number = session.begin();
  try {
    return await ask(() => ({ [sessionHeader]: formatSession(session.head(number)) }));
  } finally {
    if (tries.mayStillWait) sessions.giveUp(session, number, performance.now());
    else session.end(number);
  }
}
