/**
 * Orders the incarnations (epochs) of a node by the time at which their data began: by birth, restore or
 * `peers forget`. Of two incarnations, the later one is valid. Incarnations that 0.1.0 and 0.2.0 have stored have no time, and these
 * versions treat every incarnation as an opaque string.
 */

const timeDigits = 9;
const form = /^(.*)_t([0-9a-z]{9})$/;

export function incarnationAt(unique: string, wallMs: number): string {
  return `${unique}_t${Math.max(0, Math.floor(wallMs)).toString(36).padStart(timeDigits, "0")}`;
}

/** Returns the incarnation's time in milliseconds since 1970, or undefined if it has none. */
export function beginningOf(incarnation: string): number | undefined {
  const digits = form.exec(incarnation)?.[2];
  return digits === undefined ? undefined : Number.parseInt(digits, 36);
}

/** An incarnation with a time counts as later than one without, because the latter comes from an earlier version. */
export function isLater(incarnation: string, other: string): boolean {
  return (beginningOf(incarnation) ?? -1) > (beginningOf(other) ?? -1);
}

/** Returns the random prefix of the incarnation, which identifies it regardless of its time. */
export function uniqueSuffixOf(incarnation: string): string {
  return form.exec(incarnation)?.[1] ?? incarnation;
}

/** Returns the incarnation with a time after all those that it replaces, even if a clock was wrong. */
export function laterThan(incarnation: string, replaced: readonly string[]): string {
  const atMs = beginningOf(incarnation);
  if (atMs === undefined) return incarnation;
  const latestMs = replaced.reduce((latest, each) => Math.max(latest, (beginningOf(each) ?? -1) + 1), atMs);
  return incarnationAt(uniqueSuffixOf(incarnation), latestMs);
}
