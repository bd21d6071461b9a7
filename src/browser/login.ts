/** What a page can know of who is logged in. The node's side is in node/http/page-users.ts. */
import { page, type WindowChannel } from "./page.ts";

/** One login session. A new object replaces it whenever the login changes, so it is compared by identity. */
export interface Login {
  /**
   * The *tag*: the node's identifier for the user, from the header `maceken-user`. Undefined before the node has
   * answered. Empty if its answers have no tag: the app has no `authenticate`, the node is older, or a proxy hides the
   * header.
   */
  user?: string | undefined;
  /** Resolves with the tag in the answer to the latest request. */
  nextUser?: Promise<string | null | undefined>;
}

/** The clients of this window. Outside of a browser, clients share no cookies and so no login. */
const clients = new Set<() => void>();
let channel: WindowChannel | undefined;

function notifyClients(): void {
  for (const changed of clients) changed();
}

/** Calls `changed` when any client in any window announces a change of the login. Returns the function that announces one. */
export function shareLoginChanges(changed: () => void): () => void {
  if (!page.document || !page.BroadcastChannel) return changed;
  clients.add(changed);
  try {
    channel ??= new page.BroadcastChannel("maceken login");
    channel.onmessage = notifyClients;
  } catch {
    // A browser that blocks site data may refuse the channel. Only this window is notified then.
  }
  return () => {
    channel?.postMessage(0);
    notifyClients();
  };
}

/** The cookies that scripts can see, except those of analytics, such as `_ga`, which change all the time. */
export function visibleCookies(): string[] {
  try {
    return page.document!.cookie.split("; ").filter((cookie) => /^(?!_[a-z])./.test(cookie));
  } catch {
    // There is no document, or it is in a sandbox.
    return [];
  }
}
