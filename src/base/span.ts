/** Formats durations for people. */

export const timeUnits = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1_000],
] as const;

/** Formats a rounded duration, such as `350 ms`, `12.5 s` or `2 d`. */
export function span(ms: number): string {
  for (const [unit, size] of timeUnits) if (Math.abs(ms) >= size) return `${Number((ms / size).toFixed(1))} ${unit}`;
  return `${Math.round(ms)} ms`;
}

/** Formats a duration without rounding, as people write it in a program: `90 s`, `1 d`. */
export function exactSpan(ms: number): string {
  const [unit, size] = timeUnits.find(([, size]) => ms % size === 0) ?? ["ms", 1];
  return `${ms / size} ${unit}`;
}
