/** Lets an effect read a provider's `Retry-After`. It is not beside `Throttled`, because it reads the clock. */
import { parseRetryAfterMs } from "../../codec/retry-after.ts";

/**
 * Returns the milliseconds that the value of a `Retry-After` header asks to wait, whether it has seconds, a date or a Unix time. Returns 0
 * if the header is missing, unreadable or in the past.
 * @example
 * effect(async ({ signal }, card: string) => {
 *   const { status, headers } = await fetch(`https://pay.example/${card}`, { signal });
 *   const afterMs = retryAfterMs(headers.get("retry-after"));
 *   if (status === 429) throw new Throttled(afterMs, { certainlyDidNotRun: true });
 * });
 */
export function retryAfterMs(header: string | null | undefined): number {
  return parseRetryAfterMs(header, Date.now());
}
