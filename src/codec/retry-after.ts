/** Decodes the HTTP header `Retry-After` (RFC 9110, section 10.2.3). Web pages load this file, so it imports nothing. */

/** Some providers send a Unix time in seconds or milliseconds. As a pause, this many seconds would be 31 years. */
const minUnixSeconds = 1e9;

/** The pause that the header asks for, as seconds, a date or a Unix time. It is 0 if the header is missing, unreadable or in the past. */
export function parseRetryAfterMs(header: string | null | undefined, nowMs: number): number {
  // Commas join the values of a repeated header, and the first one counts.
  const first = `${header}`.replace(/^([\d.]+|.*?GMT),.*/, "$1");
  const number = Number(first);
  const unixMs = number < 1_000 * minUnixSeconds ? 1_000 * number : number;
  // Of the three forms of a date, that of `asctime` ends with the year, and would be read as local time.
  const ms =
    number < minUnixSeconds ? 1_000 * number : (unixMs || Date.parse(first.replace(/ \d{4}$/, "$& GMT"))) - nowMs;
  return Math.max(0, ms || 0);
}

/** Seconds are exact. A date also depends on the clocks of both machines, so no client gives up because of one. */
export function isRetryAfterExact(header: string | undefined): boolean {
  return Number(header) > 0 && Number(header) < minUnixSeconds;
}

/** Whether a pause leaves time for another try. */
export function fitsDeadline(pauseMs: number, leftMs: number): boolean {
  return pauseMs < 0.9 * leftMs;
}

/**
 * Replaces a pause that would use up a call's time with one of at most a second: a proxy's maintenance page may ask for an hour
 * although the node is back in seconds.
 */
export function pauseWithinDeadlineMs(askedMs: number, leftMs: number): number {
  return fitsDeadline(askedMs, leftMs) ? askedMs : Math.min(1_000, leftMs / 2);
}
