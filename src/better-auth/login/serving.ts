/** Answers the routes of Better Auth. Each request is one transaction, and its mails leave after the commit. */
import { isRejection } from "maceken";
import type { LoginContext } from "./context.ts";
import type { LoginMail } from "./options.ts";

// A test runner that fakes the timers later must not stop an answer.
const { setTimeout } = globalThis;

/** Leaves room for webhooks and the answers of SAML. */
const maxBodyBytes = 1_048_576;
/** These routes take at least `slowRouteMs`, so that their speed does not tell who has an account. */
const slowRoutes = /\/(request-password-reset|change-email)$/;
const slowRouteMs = 500;

export async function answerLogin(login: LoginContext, request: Request): Promise<Response> {
  const { url, method, headers } = request;
  try {
    const body = request.body && (await readLimited(request.body));
    if (body === undefined) return loginError(413, "TOO_LARGE", "A request to the login has at most 1 MB.");
    const { pathname } = new URL(url);
    const padding = slowRoutes.test(pathname) && new Promise((end) => setTimeout(end, slowRouteMs));
    const response = await transact(login, () => login.auth.handler(new Request(url, { method, headers, body })));
    await padding;
    if (response.status === 401 || pathname.endsWith("/get-session")) keepSessionCookie(response.headers);
    return response;
  } catch (error) {
    // The program's own Rejections speak to users.
    if (isRejection(error) && !/^(MK|LOGIN)_/.test(String(error.code)))
      return loginError(409, String(error.code ?? "REJECTED"), error.message);
    console.error("A request to the login has failed:", error);
    return loginError(503, "UNAVAILABLE", "Try again in a moment.");
  }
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
  const request = { mails: [] as LoginMail[] };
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
  if (!isUndone) for (const mail of request.mails.splice(0)) await login.options.sendMail(mail);
  return result;
}

export function loginError(status: number, code: string, message: string, details?: object): Response {
  return Response.json({ code, message, details }, { status });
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
