/** The HTTP requests of one client, and the backoff between their tries. */
import type { BrowserOptions } from "./browser-types.ts";
import { CallError } from "./call-error.ts";
import type { Login } from "./login.ts";

type GivenHeaders = Readonly<Record<string, string>>;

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
  /** Resolves after about this time, or with the next `wake`. */
  pause(ms: number): Promise<void>;
  wake(): void;
}

/** These headers ask for a live query's ticket instead of its answer (node/live/tickets.ts). */
export const ticketHeaders = { accept: "application/vnd.maceken.ticket+json" };

export function requestsTo(base: string, options: BrowserOptions): Requests {
  const url = base.replace(/[\s/]+$/, "");
  const paused = new Set<() => void>();
  const ofProgram = options.headers;
  const fetchFrom: Requests["send"] = async (path, headers, signal, body, given) =>
    fetch(`${url}/${path}`, {
      signal,
      // A redirect leads to a login page, which is no answer.
      redirect: "manual",
      headers: {
        ...(given ?? (typeof ofProgram === "function" ? await ofProgram() : ofProgram)),
        ...headers,
        "content-type": "application/json",
      },
      ...(body ? { method: "POST", body: JSON.stringify(body) } : {}),
    });
  const userIn = (response: Response): string | null => response.headers.get("maceken-user");
  const requests: Requests = {
    url,
    login: {},
    askHeaders: typeof ofProgram === "function" ? async () => ofProgram() : undefined,
    async send(path, ...rest) {
      const { login } = requests;
      const answered = fetchFrom(path, ...rest);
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
      const told = (await response.json().catch(() => null)) as { code?: string; remedy?: string } | null;
      const isSaid = response.headers.get("maceken-certainly-did-not-run") === "true";
      const isRefused = told?.remedy ? refusalOfNode.test(`${status}${told.code}`) : refusalOfProxy.test(`${status}`);
      throw new CallError(status, told, isSaid || isRefused);
    },
    pause: (ms) =>
      new Promise((resolve) => {
        const end = (): void => {
          paused.delete(end);
          clearTimeout(timer);
          resolve();
        };
        // Jitter keeps pages from retrying together.
        const timer = setTimeout(end, ms * (0.5 + Math.random()));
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

export const backoffMs = (tries: number): number => Math.min(3_000, 100 * 1.5 ** tries);

/** Whether the same request would fail again. Only the node's own errors have a remedy, and an app may give a Rejection any status. */
export const isFinal = (error: unknown): error is CallError =>
  error instanceof CallError &&
  (error.remedy ? !/^(408|503)MK_/.test(error.status + error.code) : !/^5|408|429/.test(`${error.status}`));
