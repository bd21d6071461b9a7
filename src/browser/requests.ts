/** The HTTP requests of one client, and the backoff between their tries. */
import { parseRetryAfterMs } from "../codec/retry-after.ts";
import type { BrowserOptions } from "./browser-types.ts";
import { CallError } from "./call-error.ts";
import type { Login } from "./login.ts";

export type GivenHeaders = Readonly<Record<string, string>>;

export interface Requests {
  readonly url: string;
  /**
   * The present login. The object is replaced when the program calls `loginChanged`, and when an answer names another
   * user.
   */
  login: Login;
  /** Calls the program's function for headers. Undefined if it has none. */
  readonly askHeaders: (() => Promise<GivenHeaders>) | undefined;
  /**
   * Sends a POST if there is a body, and otherwise a GET. `given` replaces the program's headers. Throws a CallError
   * for any status but success, and the errors of `fetch`.
   */
  send(path: string, headers: object, signal: AbortSignal, body?: unknown, given?: GivenHeaders): Promise<Response>;
  /** Resolves after this time, or with the next `wake`. */
  pause(ms: number): Promise<void>;
  wake(): void;
}

/** These headers ask for a live query's ticket instead of its answer (node/live/tickets.ts). */
export const ticketHeaders = { accept: "application/vnd.maceken.ticket+json" };

export const listenHeaders = { accept: "text/event-stream" };

/** The errors with the status 404, 429 or 503 after which a request is repeated, each with the least pause before that. */
const retryAfterMs = new WeakMap<object, number>();

const errorIn = (response: Response) =>
  response.json().catch(() => null) as Promise<{ code?: string; remedy?: string; details?: { path?: string } } | null>;

/** Waits for the program's function for headers, which may hang, until the signal aborts. */
export const awaitHeaders = <T>(asking: Promise<T>, signal: AbortSignal): Promise<T> =>
  new Promise((resolve, reject) => {
    const abort = (): void => reject(new CallError(0, { message: "`headers` has not returned" }, true));
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    asking.then(resolve, reject);
  });

export function requestsTo(base: string, options: BrowserOptions): Requests {
  const url = base.replace(/[\s/]+$/, "");
  const paused = new Set<() => void>();
  const ofProgram = options.headers;
  const paths = [...(options.paths ?? [])];
  /** Turns `tickets/acme/17/close` into `orgs/acme/tickets/17/close`, if that path is declared. */
  const declared = (path: string): string =>
    path.replace(/^([^/]+)\/([^/]+)(?=\/[^/]+\/)/, (short, kind, key) => {
      const owner = paths.map((each) => each.split("/")).find((segments) => segments[2] === kind)?.[0];
      return owner ? `${owner}/${key}/${kind}` : short;
    });
  const fetchFrom: Requests["send"] = async (path, headers, signal, body, given) =>
    fetch(`${url}/${declared(path)}`, {
      signal,
      // A redirect leads to a login page, which is no answer.
      redirect: "manual",
      headers: {
        ...(given ?? (requests.askHeaders ? await awaitHeaders(requests.askHeaders(), signal) : ofProgram)),
        "content-type": "application/json",
        ...headers,
      },
      ...(body ? { method: "POST", body: JSON.stringify(body) } : {}),
    });
  const userIn = (response: Response): string | null => response.headers.get("maceken-user");
  /** Whether the latest probe has reached the node. */
  let isNodeThere = false;
  let probing: Promise<void> | undefined;
  /** Nodes of all versions refuse an empty list of live queries with an error of their own. */
  const probe = async (signal: AbortSignal): Promise<void> => {
    const response = await fetchFrom("-/live", listenHeaders, signal, []).catch(() => undefined);
    const told = response && (await errorIn(response));
    isNodeThere = told?.code === "MK_HTTP_BAD_REQUEST";
    probing = undefined;
  };
  const requests: Requests = {
    url,
    login: {},
    askHeaders: typeof ofProgram === "function" ? async () => ofProgram() : undefined,
    async send(path, headers, signal, ...rest) {
      const { login } = requests;
      const wasNodeThere = isNodeThere;
      const sent = declared(path);
      const answered = fetchFrom(path, headers, signal, ...rest);
      login.nextUser = answered.then(userIn, () => undefined);
      const response = await answered;
      const user = userIn(response);
      if (user) login.user ||= user;
      // A response without a user means that the node identifies none. The request that listens to live queries is an
      // exception: its response never names one.
      else if (response.ok && !path.startsWith("-/live?")) login.user ??= "";
      if (user && user !== login.user && login === requests.login) requests.login = { user };
      if (response.ok) return response;
      const status = response.status || 401;
      const told = await errorIn(response);
      // A node with `exactPaths` has refused the short path, and names the declared one.
      const named = told?.code === "MK_HTTP_NOT_FOUND" && told.details?.path;
      if (named && !paths.includes(named)) paths.push(named);
      if (named && declared(path) !== sent) return requests.send(path, headers, signal, ...rest);
      const isSaid = response.headers.get("maceken-certainly-did-not-run") === "true";
      const isRefused = told?.remedy ? refusalOfNode.test(`${status}${told.code}`) : refusalOfProxy.test(`${status}`);
      const error = new CallError(status, told, isSaid || isRefused);
      // The node's own 503 always names a second, and is usually over much sooner.
      if (status === 429 || (status === 503 && !told?.remedy))
        retryAfterMs.set(error, parseRetryAfterMs(response.headers.get("retry-after"), Date.now()));
      // A proxy answers 404 while it has no route to the node, and a framework does for a message that the node does
      // not have. It is the latter if the node was there before and after the request.
      if (status === 404 && !told?.remedy) {
        probing ??= probe(signal);
        await probing;
        if (!wasNodeThere || !isNodeThere) retryAfterMs.set(error, 0);
      }
      throw error;
    },
    pause: (ms) =>
      new Promise((resolve) => {
        const end = (): void => {
          paused.delete(end);
          clearTimeout(timer);
          resolve();
        };
        const timer = setTimeout(end, ms);
        paused.add(end);
      }),
    wake() {
      for (const end of paused) end();
    },
  };
  return requests;
}

/**
 * The statuses and codes that prove that one try has not run. The node's header says "false" for them, because the node
 * does not know whether there were earlier tries.
 */
const refusalOfNode = /^(40[0145]MK_(UNAUTH|HTTP)|41[35]MK_|422MK_KEY)/;
const refusalOfProxy = /^4(0[01345]|1[345]|29|31)/;

/** Exponential backoff, with jitter that keeps pages from retrying together. `Retry-After` is added, up to a minute. */
export const backoffMs = (tries: number, error?: unknown): number =>
  Math.min(3_000, 100 * 1.5 ** tries) * (0.5 + Math.random()) + Math.min(60_000, retryAfterMs.get(error!) ?? 0);

/** Whether the same request would fail again. Only the node's own errors have a remedy, and an app may give a Rejection any status. */
export const isFinal = (error: unknown): error is CallError =>
  error instanceof CallError &&
  (error.remedy
    ? !/^(408|503)MK_/.test(error.status + error.code)
    : !/^[05]|408/.test(`${error.status}`) && !retryAfterMs.has(error));

/** Turns an error of `fetch`, or of reading a response, into MK_CLIENT_UNREACHABLE. */
export const asCallError = (error: unknown): CallError =>
  error instanceof CallError ? error : new CallError(0, { message: `${error}` });
