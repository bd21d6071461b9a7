/** A live question as the page's code sees it: its state, and who listens. */
import type { Live, LiveState } from "./browser-types.ts";
import type { CallError } from "./call-error.ts";
import type { Message } from "./message-path.ts";

export interface WatchedQuery extends Live<unknown> {
  readonly asked: readonly [message: Message, args: readonly unknown[]];
  /** Of the answer that the page has. */
  version?: string | undefined;
  ticket?: string;
  /** When the page got the ticket. */
  ticketMs: number;
  set(changes: Partial<LiveState<unknown>>): void;
}

/** `listened` is told when the first listener comes, and when the last one goes. A question with a `refusal` is never asked, and keeps that error. */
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
      // Later, so that an error in one listener harms neither the others nor the connection.
      const listener = (): void => queueMicrotask(() => listeners.has(listener) && changed());
      if (listeners.add(listener).size === 1 && !refusal) listened(question, true);
      if (refusal) listener();
      return () => void (listeners.delete(listener) && listeners.size === 0 && listened(question, false));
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
          if (state.isFresh && state.value !== given) yield (given = state.value);
          else await new Promise((resolve) => (wake = resolve));
        }
      } finally {
        end();
      }
    },
  };
  return question;
}
