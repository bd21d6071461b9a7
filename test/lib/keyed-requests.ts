/** POST requests with an Idempotency-Key, repeated as a client does while its node is down. Uses none of the package's own client code. */
import { setTimeout as delay } from "node:timers/promises";

export interface KeyedRequest {
  readonly url: string;
  readonly key: string;
  readonly body: string;
  /** The time limit of one attempt. There is none by default. */
  readonly timeoutMs?: number;
  /** The pause between two attempts. Default 10 ms. */
  readonly retryDelayMs?: number;
}

export interface Answer {
  readonly status: number;
  readonly body: string;
}

/** Makes one attempt. If no answer arrives, the status is 0 and the body says why. */
export async function post({ url, key, body, timeoutMs }: KeyedRequest): Promise<Answer> {
  const headers = { "content-type": "application/json", "idempotency-key": key };
  const signal = timeoutMs === undefined ? null : AbortSignal.timeout(timeoutMs);
  try {
    const response = await fetch(url, { method: "POST", headers, body, signal });
    return { status: response.status, body: await response.text() };
  } catch (error) {
    return { status: 0, body: String(error) };
  }
}

/** Only a missing answer and 503 are retried. The caller must see every other error. */
export function isFinal({ status }: Answer): boolean {
  return status !== 0 && status !== 503;
}

/** Returns the first final answer, or undefined if `mayTry` returns false before an attempt. */
export async function postUntilAnswered(request: KeyedRequest, mayTry: () => boolean): Promise<Answer | undefined> {
  while (mayTry()) {
    const answer = await post(request);
    if (isFinal(answer)) return answer;
    await delay(request.retryDelayMs ?? 10);
  }
  return undefined;
}
