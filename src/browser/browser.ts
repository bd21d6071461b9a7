/** `maceken/browser`: the services of a node, called from a web page. Has the types of the app, and none of its code or of the node's. */
import type { BrowserClient, BrowserOptions, KeepName } from "./browser-types.ts";
import { pageCalls } from "./calls.ts";
import { listeningOf } from "./listening.ts";
import { validatePageOptions } from "./page-options.ts";
import { requestsTo } from "./requests.ts";

export type {
  BrowserClient,
  BrowserOptions,
  KeepName,
  BrowserService,
  Json,
  KeptCall,
  Live,
  LiveState,
} from "./browser-types.ts";
import { withSkippedOf } from "./arguments.ts";
export { CallError } from "./call-error.ts";
export { type PageForm, submitOnce } from "./forms.ts";
export { loginClient } from "./login-client.ts";

/** A service or a key. Messages read it when they are sent. */
interface Receiver {
  readonly service: string;
  params?: readonly string[];
}

const onLogin = new WeakMap<object, () => void>();

/**
 * A typed client for the services at `url`, such as "/api". `api.orders.place("tea")` is repeated until it is answered, and runs once. When it
 * resolves, the page's live answers show what it has done. `api.orders.list.live()` listens to a message with `readOnly: true`.
 * A kind is a function of its key: `api.tickets(org, id).close()`. A parameter that is missing, empty or no string fails with MK_ADDRESS_INVALID.
 *
 * `A` is the type of the app: import it with `import type`. `C` may name classes of services, as `typeof Orders | typeof Stock`. If their `messages` are
 * declared with `satisfies Messages<…>`, only those with `readOnly` have `live`. Calls throw a CallError; its code is
 * MK_ARGUMENTS_INVALID if JSON would lose the data of an argument, such as a Map or NaN. A skipped argument gets the default of its
 * parameter.
 *
 * Without `C`, `live` on another message fails only when it runs. `client("/api/orders")` of `maceken` can be bundled for a page too: it
 * carries every value, adds 18 KB, and has no live answers.
 *
 * Live answers have these limits:
 * - A dead connection is noticed within 25 seconds. An answer that depends only on the time changes within about 10 seconds.
 * - A handler's Rejection replaces the answer at once. A login that `authenticate` no longer accepts gets no answer after 5 seconds. A guard of
 *   the path is asked again within two minutes.
 * - HTTP/1.1 has six connections for all windows. Four visible windows keep one open, and others ask about once a second. Without HTTPS,
 *   except on localhost, only the window with the focus keeps one. Hidden windows pause. Each `EventSource` takes a connection too.
 * - If a proxy holds events back, the page notices after 4 seconds and then asks about once a second. For another origin, the proxy must allow
 *   the header `idempotency-key` and expose `maceken-turn`, `maceken-user` and `maceken-certainly-did-not-run`.
 * - Standbys answer with `--standby-reads`, while their state is less than 10 seconds old.
 * @example
 * const shop = app({ version: 1 }).service("bank", () => new Bank());
 * const api = browserClient<typeof shop>("/api");
 * const showBalance = async () => console.log(await api.bank.balance("ann"));
 */
export function browserClient<A, C = never>(url: string, options: BrowserOptions<KeepName> = {}): BrowserClient<A, C> {
  validatePageOptions("browserClient", options, {
    headers: "object or function",
    paths: "array",
    deadlineMs: "number",
    keep: "string or function",
    onKept: "function",
  });
  const requests = requestsTo(url, options);
  const listening = listeningOf(requests);
  const calls = pageCalls(requests, options, listening);
  const messagesOf = (receiver: Receiver, target?: object): object =>
    byName((method) => {
      if (isHook(method)) return undefined;
      return Object.assign((...args: unknown[]) => calls.call(withSkippedOf({ ...receiver, method }, args), args), {
        live: (...args: unknown[]) => listening.question(withSkippedOf({ ...receiver, method }, args), args),
      });
    }, target);
  // Only types tell a kind from a service, so each name can be used as both.
  const api = byName((name) => {
    const named: Receiver = { service: name };
    if (isHook(name)) return messagesOf(named);
    const ofKey = (...params: string[]): object => {
      if (params.length > 1 || /string|number/.test(typeof params[0])) return messagesOf({ service: name, params });
      // React's `useState` and its setter call a function that they are given, and a service must come out of that
      // unchanged. But the name may also be a kind whose key is missing, so from now on the node is asked to check that.
      named.params = [];
      return service;
    };
    const service = messagesOf(named, withoutProperties(ofKey));
    return service;
  });
  onLogin.set(api, calls.loginChanged);
  return api as BrowserClient<A, C>;
}

/**
 * Call it when a user has logged in or out without a new page being loaded. In all windows, clients drop their live answers and ask again, and a call
 * that is under way goes on only if the node confirms that its user is still the same; otherwise it throws MK_CLIENT_UNREACHABLE.
 *
 * Without this function, a page that has had no answer yet also gives up a call that has not run if a cookie that scripts can see has changed,
 * or if the call's original headers are refused.
 * @example
 * const shop = app({ version: 1 }).service("bank", () => new Bank());
 * const api = browserClient<typeof shop>("/api");
 * loginChanged(api);
 */
export function loginChanged(api: object): void {
  onLogin.get(api)!();
}

/** Frees the names of a function's properties, such as `name` and `call`, for messages. */
function withoutProperties(target: object): object {
  for (const name of ["name", "length"]) Reflect.deleteProperty(target, name);
  return Object.setPrototypeOf(target, null);
}

/** `await` and `JSON.stringify` call a function with such a name. So it can name a key, but neither a kind nor a message. */
const isHook = (name: string): boolean => name === "then" || name === "toJSON";

/** An object that has every name. `target` caches what `make` returns. */
function byName(make: (name: string) => object | undefined, target = Object.create(null)): object {
  return new Proxy(target, {
    get: (made, name) => (typeof name === "symbol" ? undefined : (made[name] ??= make(name))),
  });
}
