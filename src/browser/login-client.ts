/** Calls the routes of `tenantLogin`, each until it is answered. The server's side is better-auth/login/serving.ts. */
import { CallError } from "./call-error.ts";
import { maxAgeMs } from "./delivery.ts";
import { shareLoginChanges } from "./login.ts";
import { hasStorage, page } from "./page.ts";
import { backoffMs } from "./requests.ts";

/**
 * Returns a function that calls a route of `tenantLogin` at `url`: by POST if there are fields, and otherwise by GET. A
 * request waits for the earlier POSTs, and is repeated for 20 hours until the login answers. A POST takes effect once. Throws a CallError.
 *
 * Fields may be secret, so only a POST's key is stored. After a reload, `onKept` learns whether it has run; if not, it never will. The same
 * holds after `loginChanged`, where the POST resolves with `{}` or throws the code "NOT_RUN".
 * @example
 * const auth = loginClient("/auth");
 * const logOut = () => auth("sign-out", {});
 */
export function loginClient(
  url: string,
  onKept?: (route: string, error?: CallError) => void,
): <Answer>(route: string, fields?: object) => Promise<Answer> {
  const storage = hasStorage() ? page.sessionStorage : {};
  const prefix = `maceken login ${url} `;
  let posts: Promise<unknown> = Promise.resolve();
  let logins = 0;
  shareLoginChanges(() => logins++);

  async function send(route: string, at: number, key?: string, body = "{}"): Promise<never> {
    const login = logins;
    await posts;
    const headers = { "content-type": "application/json", "idempotency-key": key! };
    for (let tries = 0; Math.abs(Date.now() - at) < maxAgeMs; tries++) {
      // The login itself answers within 15 seconds.
      const request = { signal: AbortSignal.timeout(20_000), ...(key && { method: "POST", headers, body }) };
      const response = await fetch(`${url}/${key && login !== logins ? "outcome" : route}`, request).catch(() => {});
      const { ok, status = 0 } = response ?? {};
      const told = (status === 204 ? {} : await response?.json().catch(() => {})) as { message?: string } | undefined;
      if (ok && told !== undefined) return told as never;
      // Some plugins give their refusals only a message. One without JSON may be a proxy's, which knows nothing of earlier tries.
      if (status !== 408 && (told ? status < 502 : /^4/.test(`${status}`) && (tries === 0 || status === 401)))
        throw new CallError(status, told ? { code: told.message ?? "REFUSED", ...told } : null, !!told || tries === 0);
      await new Promise((resolve) => setTimeout(resolve, backoffMs(tries)));
    }
    throw new CallError(0, { message: `${route} may or may not have run` });
  }

  function post(route: string, at: number, key: string, body?: string): Promise<never> {
    const answer = send(route, at, key, body).finally(() => delete storage[prefix + key]);
    posts = answer.catch(() => {});
    return answer;
  }

  for (const item of Object.keys(storage).filter((each) => each.startsWith(prefix))) {
    const [route, at] = JSON.parse(storage[item]!) as [string, number];
    const tell = (error?: CallError): void => onKept?.(route, error);
    post("outcome", at, item.slice(prefix.length)).then(() => tell(), tell);
  }
  return async (route, fields) => {
    if (!fields) return send(route, Date.now());
    const key = crypto.getRandomValues(new Uint32Array(8)).join("-");
    storage[prefix + key] = JSON.stringify([route, Date.now()]);
    return post(route, Date.now(), key, JSON.stringify(fields));
  };
}
