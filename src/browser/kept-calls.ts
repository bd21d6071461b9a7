/**
 * The calls that are stored under one name of `keep`: stores those of this page, and sends those of other pages. Each call
 * has its own item in `localStorage`, because other windows write at the same time.
 */
import type { BrowserOptions } from "./browser-types.ts";
import type { CallError } from "./call-error.ts";
import { deliver, forProgram, maxAgeMs, otherUser, type Call } from "./delivery.ts";
import { visibleCookies, type Login } from "./login.ts";
import { page } from "./page.ts";
import type { Requests } from "./requests.ts";

export interface StoredCall extends Call {
  /** Orders the calls that a page has made in the same millisecond. */
  readonly number: number;
  /** The URL of the call's client. */
  readonly url: string;
  /** Becomes 1 when another page sends the call too. */
  readonly sharers?: 0 | 1;
}

export interface KeptCalls {
  /** Ties the name to the user who is logged in now, and sends the calls that are stored under it. */
  open(): void;
  /** Stores a call of this page, unless it may belong to another user than the name does. Throws if the storage is full. */
  store(call: StoredCall, login: Login): void;
  /** Removes a call of this page. Returns true if another page may have sent it. */
  remove(call: Call): boolean;
  /** The calls of other pages that have no answer yet. */
  others(): StoredCall[];
  /** Sends the calls of other pages in their order. Undefined if there are none. */
  send(): Promise<void> | undefined;
  /** A new call has run. Gives up the calls of its user that were refused, because they could overwrite what it has done. */
  giveUpRefused(): void;
}

/** `shown` resolves when the answers of the page's live queries reflect the given turn. */
export function keptCalls(
  name: string,
  requests: Requests,
  deadlineMs: number,
  onKept: BrowserOptions["onKept"],
  shown: (turn: number) => unknown,
): KeptCalls {
  const storage = page.localStorage;
  const prefix = `maceken ${JSON.stringify(name)} `;
  /** The login and the cookies at the last `open`. */
  let login: Login;
  let cookies: string[];
  /** The items of this page's calls, as it has written them. */
  const written = new Map<string, string>();
  /**
   * Calls of other pages that have reached the node, and whose handlers are waiting for something. Later calls do not
   * wait for them.
   */
  const waiting = new Set<string>();
  /** Calls of other pages that stay stored until their user logs in. */
  const refused = new Map<string, [Call, CallError]>();
  let sending: Promise<void> | undefined;

  const callsOfOthers = (): StoredCall[] =>
    Object.keys(storage)
      .filter((item) => item.startsWith(prefix) && !written.has(item) && !waiting.has(item))
      .flatMap((item) => {
        try {
          const call = JSON.parse(storage[item]!) as StoredCall;
          return item === prefix + call.key && (call.url === requests.url || Date.now() - call.at > maxAgeMs)
            ? [call]
            : [];
        } catch {
          return [];
        }
      })
      .sort((a, b) => a.at - b.at || a.number - b.number);

  const finish = (call: Call, error?: CallError): void => {
    delete storage[prefix + call.key];
    queueMicrotask(() => onKept?.(call, error && forProgram(error)));
  };

  /** Sends one kept call. Calls `next` early if the call waits at the node, so that later calls are not blocked. */
  const sendOne = async (call: StoredCall, isAtOpen: boolean, next: () => void): Promise<void> => {
    const item = prefix + call.key;
    const isGone = (): boolean => !storage[item];
    const onWaiting = (): void => {
      waiting.add(item);
      next();
    };
    const { user } = requests.login;
    if (isGone() || (refused.has(item) && call.user && user && call.user !== user)) return;
    refused.delete(item);
    // The page that made the call notices that its item has changed. The length stays, because the storage may be full.
    storage[item] = storage[item]!.replace(/^{"sharers":0/, '{"sharers":1');
    try {
      const untilMs = Date.now() + deadlineMs;
      const [, turn] = await deliver(requests, call, { untilMs, login, cookies, kept: { isGone, onWaiting } });
      // A window that is still open has got the answer to its own call.
      if (!isAtOpen && isGone()) return;
      delete storage[item];
      await shown(turn);
      finish(call);
    } catch (thrown) {
      const error = thrown as CallError;
      if (isGone()) return;
      if (error.code === "MK_UNAUTHENTICATED" || error.code === otherUser) refused.set(item, [call, error]);
      else finish(call, error);
    } finally {
      waiting.delete(item);
    }
  };

  const send = (isAtOpen = false): Promise<void> | undefined => {
    if (callsOfOthers().length === 0) return undefined;
    const earlier = sending;
    // A call that pauses between two tries goes on at once.
    requests.wake();
    return (sending = (async () => {
      await earlier;
      for (const call of callsOfOthers())
        await new Promise<void>((next) => void sendOne(call, isAtOpen, next).then(next));
    })());
  };

  return {
    open() {
      login = requests.login;
      cookies = visibleCookies();
      void send(true);
    },
    store(call, loginOfCall) {
      const item = prefix + call.key;
      const isUnchanged = storage[item] === written.get(item);
      if (isUnchanged && (call.user || loginOfCall === login))
        written.set(item, (storage[item] = JSON.stringify(call)));
    },
    remove({ key }) {
      const item = prefix + key;
      const isShared = storage[item] !== written.get(item);
      written.delete(item);
      delete storage[item];
      return isShared;
    },
    others: callsOfOthers,
    send,
    giveUpRefused() {
      for (const [item, [call, error]] of refused)
        if ((!call.user || call.user === requests.login.user) && storage[item]) finish(call, error);
    },
  };
}
