/** The calls of a page. Each has an Idempotency-Key, so it can be sent again until it is answered, also by the next page, and runs once (K10). */
import type { BrowserOptions, KeptCall } from "./browser-types.ts";
import { CallError } from "./call-error.ts";
import { page } from "./page.ts";
import { isFinal, messagePath, pauseMs, type Requests } from "./requests.ts";

/** The node forgets a key after a day. A call that is sent later could run twice. */
const longestMs = 20 * 3_600_000;

export interface PageCalls {
  call(service: string, method: string, args: readonly unknown[]): Promise<unknown>;
  /** Calls that are under way are not sent again: keys belong to a user. */
  giveUp(): void;
}

/** `shown` resolves when live answers have seen the turn. */
export function pageCalls(requests: Requests, options: BrowserOptions, shown: (turn: number) => unknown): PageCalls {
  const { keep, onKept, deadlineMs = keep ? longestMs : 30_000 } = options;
  // An item for each call, because other windows write at the same time.
  const storage = keep && page.document ? page.localStorage : {};
  const prefix = `maceken ${JSON.stringify(keep)} `;
  let logins = 0;
  let made = 0;

  const send = async ({ key, service, method, args, at }: KeptCall, sinceMs: number, login = logins) => {
    let failure: unknown = "too old";
    let isKept = false;
    try {
      // By the wall clock, which goes on while the machine sleeps.
      for (let tries = 0; Math.abs(Date.now() - at) < longestMs; await requests.pause(pauseMs(tries++))) {
        const leftMs = sinceMs + deadlineMs - Date.now();
        isKept = login !== logins;
        if (isKept || leftMs <= 0) break;
        try {
          // A connection may be dead without anybody noticing.
          const signal = AbortSignal.timeout(Math.min(leftMs, 10_000 * (tries + 1)));
          const response = await requests.send(messagePath(service, method), { "idempotency-key": key }, signal, args);
          const answer = await response.json();
          delete storage[prefix + key];
          await shown(Number(response.headers.get("maceken-turn")));
          return answer;
        } catch (error) {
          failure = error;
          if (!isFinal(error)) continue;
          // It can be sent after the next login.
          isKept = error.code === "MK_UNAUTHENTICATED";
          throw error;
        }
      }
      throw new CallError(0, { message: `${service}.${method} may or may not have run: ${failure}` });
    } finally {
      if (!isKept) delete storage[prefix + key];
    }
  };

  // In their order: one may need what the one before has done.
  const sendKept = async (login = logins): Promise<void> => {
    const kept = Object.keys(storage).flatMap((name) =>
      name.startsWith(prefix) ? [JSON.parse(storage[name]!) as KeptCall & { number: number }] : [],
    );
    for (const call of kept.sort((a, b) => a.at - b.at || a.number - b.number)) {
      const error = await send(call, Date.now(), login).then(
        () => undefined,
        (thrown: CallError) => thrown,
      );
      queueMicrotask(() => onKept?.(call, error));
    }
  };
  void sendKept();

  return {
    async call(service, method, args) {
      const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
      // A copy, because the caller may change the arguments between two tries.
      return send(
        JSON.parse(
          (storage[prefix + key] = JSON.stringify({ key, service, method, args, at: Date.now(), number: made++ })),
        ),
        Date.now(),
      );
    },
    giveUp: () => void logins++,
  };
}
