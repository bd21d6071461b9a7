/** Answers the routes of Better Auth. Each request is one transaction, and its mails leave after the commit. */
import { isRejection } from "maceken";
import { type LoginContext, loginError, type RateCounter } from "./context.ts";
import { deliverMail, type StoredMail } from "./outbox.ts";
import { loginRoutes, withRetryAfter } from "./rate-limits.ts";
import { answerOnce, receiptOf } from "./receipts.ts";

// A test runner that fakes the timers later must not stop an answer.
const { setTimeout, clearTimeout } = globalThis;

/** Leaves room for webhooks and the answers of SAML. */
const maxBodyBytes = 1_048_576;
/** These routes take at least `slowRouteMs`, so that their speed does not tell who has an account. */
const slowRoutes = /\/(request-password-reset|change-email)$/;
const slowRouteMs = 500;
/** A request can wait for a tenant's call that is held until an operator retries it. */
const timeoutMs = 15_000;
/** The store's refusals that the request itself has caused. */
const refusals: Readonly<Record<string, string>> = {
  MK_NOT_UNIQUE: "This exists already.",
  LOGIN_NO_PARENT: "This no longer exists.",
  LOGIN_IN_USE: "This is still in use.",
  LOGIN_INVALID: "This ID is not valid.",
};

export async function answerLogin(login: LoginContext, request: Request): Promise<Response> {
  const { url, method, headers } = request;
  try {
    const body = request.body && (await readLimited(request.body));
    if (body === undefined) return loginError(413, "TOO_LARGE", "A request to the login has at most 1 MB.");
    const { pathname } = new URL(url);
    let counter: RateCounter | undefined;
    const padding = slowRoutes.test(pathname) && new Promise((end) => setTimeout(end, slowRouteMs));
    const key = method === "POST" && headers.get("idempotency-key");
    const handle = async (): Promise<Response> => {
      const response = await withRetryAfter(() => login.auth.handler(new Request(url, { method, headers, body })));
      counter = login.request.getStore()?.counter;
      return response;
    };
    const work = key ? () => answerOnce(login, request, key, String(body), handle) : handle;
    const answer = transact(login, work).catch(async (error) => {
      // A tenant refuses its creation after the commit.
      if (key && isRejection(error) && !/^(MK|LOGIN)_/.test(String(error.code)))
        await login.remove("verification", receiptOf(login, key));
      throw error;
    });
    const response = await withTimeout(answer.catch((error) => failureAnswer(request, error)));
    if (counter && response.ok && loginRoutes.test(pathname)) counter.successes++;
    await padding;
    if (response.status === 401 || pathname.endsWith("/get-session")) keepSessionCookie(response.headers);
    return response;
  } catch (error) {
    return failureAnswer(request, error);
  }
}

/** Only a failure that may pass gets 503. */
function failureAnswer({ url }: Request, error: unknown): Response {
  if (isRejection(error)) {
    const code = String(error.code ?? "REJECTED");
    // The program's own Rejections speak to users.
    const message = /^(MK|LOGIN)_/.test(code) ? refusals[code] : error.message;
    // The new address has got an account since the link was mailed, and the browser needs a page.
    if (code === "MK_NOT_UNIQUE" && url.includes("/verify-email?"))
      return new Response(null, { status: 302, headers: { location: `/?error=${code}` } });
    if (message !== undefined) return loginError(409, code, message);
  }
  // Better Auth passes on `sortBy` and `filterField` unchecked.
  const field = /^Field (.*) not found in model/s.exec((error as Error)?.message)?.[1];
  if (field !== undefined && [...new URL(url).searchParams.values()].includes(field))
    return loginError(400, "VALIDATION_ERROR", "There is no such field.");
  console.error("A request to the login has failed:", error);
  return loginError(503, "UNAVAILABLE", "Try again in a moment.");
}

/** The work goes on after the timeout. */
function withTimeout(answer: Promise<Response>): Promise<Response> {
  const { promise: late, resolve } = Promise.withResolvers<Response>();
  const giveUp = (): void => resolve(loginError(503, "UNAVAILABLE", "This takes too long, but may still succeed."));
  const timer = setTimeout(giveUp, timeoutMs);
  return Promise.race([answer, late]).finally(() => clearTimeout(timer));
}

/**
 * Better Auth deletes the cookie of a session that it does not find. Meanwhile the browser may have got a new cookie,
 * as it does for a new password, and that answer would log its user out.
 */
function keepSessionCookie(headers: Headers): void {
  const others = headers.getSetCookie().filter((cookie) => !/^[^=]*session_token=;/.test(cookie));
  headers.delete("set-cookie");
  for (const cookie of others) headers.append("set-cookie", cookie);
}

/** Runs `work` as one transaction, and then sends the mails of the try that has committed. */
export async function transact<T>(login: LoginContext, work: () => Promise<T>): Promise<T> {
  if (login.request.getStore() !== undefined) return login.database.atomically(work);
  const request = { mails: [] as StoredMail[] };
  let tries = 0;
  let endHold: (() => void) | undefined;
  function attempt(): Promise<T> {
    request.mails = [];
    tries++;
    endHold?.();
    if (tries > 1) endHold = login.gate.hold(request);
    return work();
  }
  const result = await login.request.run(request, () => login.database.atomically(attempt)).finally(() => endHold?.());
  const isUndone = result instanceof Response && result.status >= 500;
  if (!isUndone) for (const mail of request.mails.splice(0)) await deliverMail(login, mail);
  return result;
}

/** Returns undefined if the body is too large. It reads on, because a cancellation would also cut off the answer. */
async function readLimited(body: AsyncIterable<Uint8Array>): Promise<Buffer<ArrayBuffer> | undefined> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes <= maxBodyBytes) chunks.push(chunk);
  }
  return bytes <= maxBodyBytes ? Buffer.concat(chunks) : undefined;
}
