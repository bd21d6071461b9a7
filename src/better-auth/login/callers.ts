/** Finds out who sends a request to the program, and with which role. */
import { isBanned, type LoginContext, loginError } from "./context.ts";
import { withRetryAfter } from "./rate-limits.ts";

/**
 * A plugin may take any header as a credential, so a remembered login is keyed by all headers that Better Auth gets.
 * It does not get these, which differ between the requests of one client.
 */
const varyingHeaders: readonly RegExp[] = [
  /^(accept|content-|if-|sec-|maceken-)/,
  /^(idempotency-key|last-event-id|referer|priority)$/,
  /trace|request-(id|start)|^(x-b3-|baggage|cf-ray)/,
];

interface LoginCaller {
  readonly id: string;
  /** Undefined if the user is no member of the organisation. */
  readonly role: string | undefined;
}

/** Returns undefined without a valid login, and a Response if the request is refused for another reason. */
export async function findCaller(
  login: LoginContext,
  { method, headers }: { readonly method: string | undefined; readonly headers: Headers },
  org: string | undefined,
): Promise<LoginCaller | Response | undefined> {
  // Other sites may link to this one, but must not act with the user's cookie.
  const isLink = method === "GET" && headers.get("sec-fetch-dest") === "document";
  if (headers.get("sec-fetch-site")?.includes("-site") && !isLink)
    return loginError(403, "FORBIDDEN", "Other sites may not do this.");
  const credentials = [...headers].filter(([name]) => !varyingHeaders.some((pattern) => pattern.test(name)));
  const lookUp = async (): Promise<LoginCaller | undefined> => {
    const user = await login.userWith(new Headers(credentials));
    if (user === undefined || isBanned(user)) return undefined;
    return { id: user.id, role: org === undefined ? "user" : await login.roleOf(user.id, org) };
  };
  // Plugins refuse a wrong credential by throwing.
  const refusal = (error: unknown): Response | undefined => {
    if (!login.api.isAPIError(error) || error.statusCode >= 500) throw error;
    return error.statusCode === 429 ? loginError(429, "TOO_MANY_REQUESTS", error.message) : undefined;
  };
  return withRetryAfter(() => login.database.remember(JSON.stringify([org, credentials]), lookUp).catch(refusal));
}
