/** The calls of a page. Each has an Idempotency-Key, so it can be sent again until it is answered, also by the next page, and runs once (K10). */
import { copiedArguments } from "./arguments.ts";
import type { BrowserOptions, KeepName } from "./browser-types.ts";
import { CallError } from "./call-error.ts";
import { deliver, forProgram, maxAgeMs } from "./delivery.ts";
import { keptCalls, type KeptCalls, type StoredCall } from "./kept-calls.ts";
import type { PageListening } from "./listening.ts";
import { shareLoginChanges, visibleCookies } from "./login.ts";
import type { Message } from "./message-path.ts";
import { hasStorage, page } from "./page.ts";
import { ticketHeaders, type Requests } from "./requests.ts";

export interface PageCalls {
  call(message: Message, args: readonly unknown[]): Promise<unknown>;
  /** Notifies all clients in all windows. */
  loginChanged(): void;
}

/**
 * A call waits until the page's live queries show it, and a change of the login drops their answers. With the option `keep`, calls
 * are *kept* in `localStorage` until they are answered (kept-calls.ts). A form that submits the same call again, while its outcome is
 * unknown, repeats its key.
 */
export function pageCalls(
  requests: Requests,
  options: BrowserOptions<KeepName>,
  { shown, forget }: PageListening,
): PageCalls {
  const { keep, onKept, deadlineMs = keep ? maxAgeMs : 30_000 } = options;
  const keptByName = new Map<string, KeptCalls>();
  let currentKept: KeptCalls | undefined;
  let made = 0;
  /** For each form, its calls whose outcome is unknown. */
  const doubtsOf = new WeakMap<object, Set<StoredCall>>();

  const openKept = (): void => {
    const name = hasStorage() && (typeof keep === "function" ? keep() : keep);
    if (name && !keptByName.has(name)) keptByName.set(name, keptCalls(name, requests, deadlineMs, onKept, shown));
    currentKept = name ? keptByName.get(name) : undefined;
    currentKept?.open();
  };
  openKept();

  const announce = shareLoginChanges(() => {
    requests.login = {};
    // The name of `keep` may still be the previous user's, so calls are stored again only when the node has identified
    // the user. This request asks it to.
    if (currentKept) requests.send("-/live", ticketHeaders, AbortSignal.timeout(10_000)).catch(() => {});
    void currentKept?.send();
    forget();
  });

  return {
    async call(message, given) {
      const { service, method } = message;
      const args = copiedArguments(message, given);
      const { login, url } = requests;
      const kept = currentKept;
      // The node recognises a page's key by its four long numbers (turn/state/request-keys.ts).
      const numbers = crypto.getRandomValues(new Uint32Array(4)).map((number) => number | (1 << 31));
      const at = Date.now();
      const call: StoredCall = { sharers: 0, key: numbers.join("-"), ...message, args, at, number: made++, url };
      let isPending = true;
      call.user = login.user;
      const form = page.event?.type === "submit" && page.event.target;
      const doubts = (form && doubtsOf.get(form)) || new Set<StoredCall>();
      const first = form && [...doubts, ...(kept?.others() ?? [])].find((each) => isRepeatedBy(each, call));
      if (first) doubts.delete(first);
      if (first) Object.assign(call, { key: first.key, at: first.at });
      try {
        kept?.store(call, login);
      } catch (error) {
        throw new CallError(
          0,
          { code: "MK_TOO_LARGE", message: `${service}.${method} cannot be kept: ${error}` },
          true,
        );
      }
      // A request that is already under way has the same login as this call.
      login.nextUser
        ?.then((user) => {
          if (!user || call.user || !isPending) return;
          call.user = user;
          kept?.store(call, login);
        })
        .catch(() => {});
      const earlier = kept?.send();
      const after =
        earlier &&
        new Promise((resolve) => {
          const timer = setTimeout(resolve, Math.min(deadlineMs, maxAgeMs), true);
          void earlier.then(() => resolve(clearTimeout(timer)));
        });
      const delivery = { untilMs: at + deadlineMs, login, cookies: visibleCookies(), after };
      const [answer, turn] = await deliver(requests, call, delivery).catch((error: CallError) => {
        isPending = false;
        if (kept?.remove(call) || first) Object.assign(error, { certainlyDidNotRun: false });
        if (form && !error.certainlyDidNotRun && [0, 401, 403].includes(error.status))
          doubtsOf.set(form, doubts.add(call));
        throw forProgram(error);
      });
      isPending = false;
      kept?.remove(call);
      kept?.giveUpRefused();
      await shown(turn);
      return answer;
    },
    loginChanged() {
      announce();
      if (typeof keep === "function") openKept();
    },
  };
}

function isRepeatedBy(first: StoredCall, call: StoredCall): boolean {
  const contentOf = ({ service, params, method, args }: StoredCall): string =>
    JSON.stringify([service, params, method, args]);
  const isOtherUser = first.user && call.user && first.user !== call.user;
  return !isOtherUser && call.at - first.at < maxAgeMs && contentOf(first) === contentOf(call);
}
