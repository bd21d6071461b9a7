/** Decodes the HTTP header `Retry-After` (RFC 9110, section 10.2.3). Web pages load this file, so it imports nothing. */

/** The pause that the header asks for, as seconds or as a date. It is 0 if the header is missing, unreadable or in the past. */
export function parseRetryAfterMs(header: string | null | undefined, nowMs: number): number {
  // Of the three forms of a date, that of `asctime` ends with the year, and would be read as local time.
  const ms = 1_000 * Number(header) || Date.parse(`${header}`.replace(/ \d{4}$/, "$& GMT")) - nowMs;
  return ms > 0 ? ms : 0;
}

/**
 * Shortens a pause that would outlast a call's deadline, so that the call gets one last try: a proxy's maintenance page may
 * ask for an hour although the node is back in seconds. After that try, it returns the time that is left.
 */
export function pauseWithinDeadlineMs(askedMs: number, leftMs: number, deadlineMs: number): number {
  if (askedMs < leftMs) return askedMs;
  const lastTryMs = Math.min(1_000, deadlineMs / 2);
  return leftMs > lastTryMs ? leftMs - lastTryMs : leftMs;
}
