/** Lengths of time, as programs write them: a number of milliseconds, or a number with its unit. */

/**
 * `1500` is milliseconds; `"29 min"` says its unit.
 * @example
 * const limits: Duration[] = [1500, "30 s", "29 min", "7 d"];
 */
export type Duration = number | `${number} ${"ms" | "s" | "min" | "h" | "d"}`;

const units: Readonly<Record<string, number>> = { ms: 1, s: 1_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** The remedy for a text that is not a duration. */
export const unitRemedy =
  'Write a number and its unit with a space between them: "500 ms", "30 s", "29 min", "12 h" or "7 d".';
/** The same where a number may be given too. */
export const durationRemedy = `${unitRemedy} In code, a number alone is milliseconds.`;

/** NaN for anything that is not a duration. */
export function millisecondsOf(duration: Duration): number {
  if (typeof duration === "number") return duration;
  const [, amount, unit] = /^(\d+(?:\.\d+)?) (ms|s|min|h|d)$/.exec(String(duration)) ?? [];
  return unit === undefined ? Number.NaN : Number(amount) * units[unit]!;
}
