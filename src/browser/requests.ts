/** The requests of one client, and the pauses between their tries. */
import type { BrowserOptions } from "./browser-types.ts";
import { CallError } from "./call-error.ts";

export interface Requests {
  /** A POST if there is a body. Throws a CallError for any status but success, and what `fetch` throws. */
  send(path: string, headers: object, signal: AbortSignal, body?: unknown): Promise<Response>;
  /** Resolves after about this time, or with the next `wake`. */
  pause(ms: number): Promise<void>;
  wake(): void;
}

export function requestsTo(url: string, { headers: given }: BrowserOptions): Requests {
  const paused = new Set<() => void>();
  return {
    async send(path, headers, signal, body) {
      const response = await fetch(`${url.replace(/\/$/, "")}/${path}`, {
        signal,
        // The page of a login is no answer.
        redirect: "manual",
        headers: {
          ...(typeof given === "function" ? await given() : given),
          ...headers,
          "content-type": "application/json",
        },
        ...(body ? { method: "POST", body: JSON.stringify(body) } : {}),
      });
      if (response.ok) return response;
      throw new CallError(response.status || 401, (await response.json().catch(() => null)) as null);
    },
    pause: (ms) =>
      new Promise((resolve) => {
        const end = (): void => {
          paused.delete(end);
          clearTimeout(timer);
          resolve();
        };
        // Not all pages at the same time.
        const timer = setTimeout(end, ms * (0.5 + Math.random()));
        paused.add(end);
      }),
    wake() {
      for (const end of paused) end();
    },
  };
}

/** A browser would take the keys "." and ".." for steps between folders. The node knows no such keys. */
export const messagePath = (service: string, method: string): string =>
  `${encodeURIComponent(service.replace(/^\.\.?$/, ""))}/${encodeURIComponent(method)}`;

export const pauseMs = (tries: number): number => Math.min(3_000, 100 * 1.5 ** tries);

/** Whether the same request would fail again. Only the node's own errors have a remedy, and an app may give a Rejection any status. */
export const isFinal = (error: unknown): error is CallError =>
  error instanceof CallError &&
  (error.remedy ? !/^(408|503)MK_/.test(error.status + error.code) : !/^5|408|429/.test(`${error.status}`));
