/**
 * Finds out whether another user has the Idempotency-Key of a call from a web page, which makes a random key for each
 * call (K10). Keys belong to users, and a browser sends a repetition with whichever login it has by then, so the call
 * would run once for each user. This index is not stored: the keys stay in their users' name spaces, where every
 * version of the node finds them. It covers the keys in the heap. A key in the sorted files has an entry for this
 * purpose (turn/sorted/idempotency-entries.ts).
 */
import type { NodeState } from "../../turn/state/node-state.ts";
import { isPageKey } from "../../turn/state/request-keys.ts";

export class PageIdempotency {
  /**
   * For each key of a page, the key under which it was last stored. That entry may have been undone or have expired
   * since.
   */
  #stored: Map<string, string> | undefined;

  /**
   * Returns false if another user has the key `given`. Otherwise the key now belongs to the user of `stored`, which must not
   * be in the state yet.
   */
  claim(given: string, stored: string, { keys }: NodeState): boolean {
    // Building the index again drops what has expired. Rebuilds are rare, so their amortised cost is a few steps for
    // each key.
    if (this.#stored === undefined || this.#stored.size > 1.25 * keys.size + 1_000) this.#stored = indexOf(keys.keys());
    const earlier = this.#stored.get(given);
    if (earlier !== undefined && keys.has(earlier)) return false;
    this.#stored.set(given, stored);
    return true;
  }
}

function indexOf(storedKeys: Iterable<string>): Map<string, string> {
  const index = new Map<string, string>();
  for (const stored of storedKeys) {
    const given = stored.slice(stored.lastIndexOf(" ") + 1);
    if (isPageKey(given)) index.set(given, stored);
  }
  return index;
}
