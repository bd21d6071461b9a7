/** A live query as the page's code sees it: its state, and its subscribers. */
import type { Live, LiveState } from "./browser-types.ts";
import type { CallError } from "./call-error.ts";
import type { Message } from "./message-path.ts";

export interface WatchedQuery extends Live<unknown> {
  readonly asked: readonly [message: Message, args: readonly unknown[]];
  /** The version of the answer that the page has. */
  version?: string | undefined;
  /**
   * The node's proof that a request for this query has recently passed the proxies that guard its path
   * (node/live/tickets.ts).
   */
  ticket?: string;
  /** When the page got the ticket. */
  ticketMs: number;
  set(changes: Partial<LiveState<unknown>>): void;
}

/**
 * `listened` is called when the first subscriber comes, and when the last one goes. A query with a `refusal` is never
 * sent, and keeps that error.
 */
export function questionOf(
  asked: WatchedQuery["asked"],
  listened: (question: WatchedQuery, isOn: boolean) => void,
  refusal?: CallError,
): WatchedQuery {
  const listeners = new Set<() => void>();
  let state: LiveState<unknown> = { value: undefined, error: refusal, isFresh: !!refusal };
  const question: WatchedQuery = {
    asked,
    ticketMs: 0,
    now: () => state,
    subscribe(changed) {
      // Subscribers run in a microtask, so that an error in one harms neither the others nor the connection.
      const listener = (): void => queueMicrotask(() => listeners.has(listener) && changed());
      if (listeners.add(listener).size === 1 && !refusal) listened(question, true);
      if (refusal) listener();
      return () => {
        if (listeners.delete(listener) && listeners.size === 0) listened(question, false);
      };
    },
    set(changes) {
      if (refusal || Object.entries(changes).every(([name, value]) => state[name as "value"] === value)) return;
      state = { ...state, ...changes };
      for (const listener of listeners) listener();
    },
    async *[Symbol.asyncIterator]() {
      let wake = (_?: unknown): void => {};
      let given: unknown;
      const end = question.subscribe(() => wake());
      try {
        for (;;) {
          if (state.isFresh && state.error) throw state.error;
          if (state.isFresh && state.value !== given) {
            given = state.value;
            yield given;
          } else await new Promise((resolve) => (wake = resolve));
        }
      } finally {
        end();
      }
    },
  };
  return question;
}
