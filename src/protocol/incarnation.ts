/**
 * The time in an incarnation: when its data began, by birth, restore or `peers forget`. Of two incarnations of one node,
 * the later one is the right one. Those of 0.1.0 and 0.2.0 have no time, and these versions see only a string.
 */

const timeDigits = 9;
const form = /^(.*)_t([0-9a-z]{9})$/;

export function incarnationAt(unique: string, wallMs: number): string {
  return `${unique}_t${Math.max(0, Math.floor(wallMs)).toString(36).padStart(timeDigits, "0")}`;
}

/** Milliseconds since 1970; undefined if the incarnation does not say. */
export function beginningOf(incarnation: string): number | undefined {
  const digits = form.exec(incarnation)?.[2];
  return digits === undefined ? undefined : Number.parseInt(digits, 36);
}

/** One with a time counts as later than one without, which an earlier version has made. */
export function isLater(incarnation: string, other: string): boolean {
  return (beginningOf(incarnation) ?? -1) > (beginningOf(other) ?? -1);
}

/** What tells the incarnation from all others, whatever its time. */
export function uniquePartOf(incarnation: string): string {
  return form.exec(incarnation)?.[1] ?? incarnation;
}

/** The incarnation, later than those that it replaces, even if a clock was wrong. */
export function laterThan(incarnation: string, replaced: readonly string[]): string {
  const atMs = beginningOf(incarnation);
  if (atMs === undefined) return incarnation;
  const latestMs = replaced.reduce((latest, each) => Math.max(latest, (beginningOf(each) ?? -1) + 1), atMs);
  return incarnationAt(uniquePartOf(incarnation), latestMs);
}
