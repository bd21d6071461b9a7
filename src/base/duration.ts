/** Lengths of time, as programs and operators write them. Every option, flag and setting that takes one is read here. */
import { MaceKenError } from "./error.ts";
import { exactSpan } from "./span.ts";
import { asText, formatGiven } from "./visible-text.ts";

/**
 * `1500` is milliseconds. A text has a unit, with or without a space, in short or in full: ms, s, m or min, h, d, w.
 * @example
 * const limits: Duration[] = [1500, "30s", "29 min", "1h30m", "7 days"];
 */
export type Duration =
  | number
  | `${number}${"" | " "}${"ms" | "s" | "m" | "h" | "d" | "w"}`
  | `${number}${"" | " "}${"millisecond" | "sec" | "second" | "min" | "minute" | "hr" | "hour" | "day" | "week"}${"" | "s"}`
  | `${number}${"d" | "h" | "m"}${number}${"h" | "m" | "min" | "s"}`;

/**
 * What MaceKen reads of a `Temporal.Duration`. It is declared here, so that programs need no types of Temporal.
 * @group Supporting types
 */
export interface TemporalDuration {
  readonly [Symbol.toStringTag]: "Temporal.Duration";
  /** Must be 0, because years differ in length. */
  readonly years: number;
  /** Must be 0, because months differ in length. */
  readonly months: number;
  /** Weeks of seven days. */
  readonly weeks: number;
  /** Days of 24 hours. */
  readonly days: number;
  /** The hours beside the larger units. */
  readonly hours: number;
  /** The minutes beside the larger units. */
  readonly minutes: number;
  /** The seconds beside the larger units. */
  readonly seconds: number;
  /** The milliseconds beside the larger units. */
  readonly milliseconds: number;
  /** Counted as a fraction of a millisecond. */
  readonly microseconds: number;
  /** Counted as a fraction of a millisecond. */
  readonly nanoseconds: number;
}

/**
 * What timers and options accept as a length of time: a `Duration`, or a `Temporal.Duration` without years and months. A day has 24 hours.
 * @example
 * const inSeconds = (length: DurationLike): number => milliseconds(length) / 1000;
 */
export type DurationLike = Duration | TemporalDuration;

/**
 * The longest delay that the platform's timers take, which is 24.8 days. With a longer one they fire at once. So a duration from a user
 * or a peer goes to a `LongTimer` (timers-node.ts), or is capped at this if waking early does no harm.
 */
export const maxTimerMs = 2 ** 31 - 1;

const dayMs = 86_400_000;

/** Milliseconds by the name of a unit. */
const unitsMs: ReadonlyMap<string, number> = new Map(
  Object.entries({
    "ms msec msecs millis millisecond milliseconds": 1,
    "s sec secs second seconds": 1_000,
    "m min mins minute minutes": 60_000,
    "h hr hrs hour hours": 3_600_000,
    "d day days": dayMs,
    "w wk wks week weeks": 7 * dayMs,
  }).flatMap(([names, ms]) => names.split(" ").map((name) => [name, ms] as const)),
);

/** The units that all versions read, from the largest. */
const standardUnits = ["d", "h", "min", "s", "ms"] as const;
const standardForm = /^(\d+(?:\.\d+)?) (ms|s|min|h|d)$/;
const term = /(\d+(?:_\d+)*(?:\.\d+)?|\.\d+)\s*([a-z]+)(?:,?\s+(?:and\s+)?(?=\d))?/giy;
/** ISO 8601 without months and years, as Java and XML write it: `PT30S`, `P1DT12H`. */
const isoForm = /^P((?:[\d.]+[WD])*)(?:T((?:[\d.]+[HMS])+))?$/i;

/** The remedy for a text that is not a duration. */
export const unitRemedy =
  'Write a number and its unit, such as "500ms", "30s", "29 min", "4h" or "7 days". Use a point for fractions, and days instead of months or years, whose length varies.';
/** The remedy for options that also accept a number. */
export const durationRemedy = `${unitRemedy} In code, a number alone is milliseconds, and a Temporal.Duration without years or months works too.`;

/** Also true for the Duration of a polyfill. */
export function isTemporalDuration(value: unknown): value is TemporalDuration {
  return typeof value === "object" && (value as TemporalDuration | null)?.[Symbol.toStringTag] === "Temporal.Duration";
}

/** NaN for anything that is not a duration, such as a text without a unit, and for years and months. */
export function millisecondsOf(duration: DurationLike): number {
  if (typeof duration === "number") return duration;
  if (isTemporalDuration(duration)) return millisecondsOfTemporal(duration);
  const text = asText(duration);
  // This is the fast path, because a turn parses a duration for each timer that it sets.
  const standard = standardForm.exec(text);
  if (standard !== null) return Number(standard[1]) * unitsMs.get(standard[2]!)!;
  return termsOf(text)?.reduce((sum, { amount, unitMs }) => sum + amount * unitMs, 0) ?? Number.NaN;
}

function millisecondsOfTemporal(duration: TemporalDuration): number {
  const { years, months, weeks, days, hours, minutes, seconds, milliseconds, microseconds, nanoseconds } = duration;
  if (years !== 0 || months !== 0) return Number.NaN;
  const wholeMs = (weeks * 7 + days) * dayMs + hours * 3_600_000 + minutes * 60_000 + seconds * 1_000 + milliseconds;
  return wholeMs + microseconds / 1_000 + nanoseconds / 1_000_000;
}

/** The duration as "4 h" or "90 min". Undefined if the text is not a duration. */
export function standardDuration(text: string): Duration | undefined {
  const ms = millisecondsOf(text as Duration);
  if (!Number.isFinite(ms)) return undefined;
  if (standardForm.test(text)) return text as Duration;
  const { unitMs } = termsOf(text)!.at(-1)!;
  const unit = standardUnits.find((name) => unitsMs.get(name) === unitMs);
  const inLastUnit = `${ms / unitMs} ${unit}` as Duration;
  return millisecondsOf(inLastUnit) === ms ? inLastUnit : (exactSpan(ms) as Duration);
}

/** Parses an option whose name ends in `Ms`, so that a text without a unit is milliseconds too. Errors: MK_USAGE. */
export function optionMs(name: string, given: DurationLike): number {
  if (typeof given !== "string" && !isTemporalDuration(given)) return given;
  const ms = typeof given === "string" && /^\s*\d+\s*$/.test(given) ? Number(given) : millisecondsOf(given);
  if (!Number.isNaN(ms)) return ms;
  throw new MaceKenError(
    "MK_USAGE",
    `${name} is ${formatGiven(given)}, which is not a duration${isTemporalDuration(given) ? " of a fixed length" : ""}`,
    {
      remedy: durationRemedy,
    },
  );
}

interface Term {
  readonly amount: number;
  readonly unitMs: number;
}

/** Parses one term, or several with decreasing units. Returns undefined if the text is not a duration. */
function termsOf(given: string): Term[] | undefined {
  const trimmed = given.trim();
  const iso = isoForm.exec(trimmed);
  const text = iso === null ? trimmed : `${iso[1]}${iso[2] ?? ""}`.toLowerCase();
  const terms: Term[] = [];
  let length = 0;
  for (const [whole, amount, unit] of text.matchAll(term)) {
    // A capital M means minutes to some tools and months to others.
    const unitMs = unit === "M" ? undefined : unitsMs.get(unit!.toLowerCase());
    if (unitMs === undefined || unitMs >= (terms.at(-1)?.unitMs ?? Infinity)) return undefined;
    terms.push({ amount: Number(amount!.replaceAll("_", "")), unitMs });
    length += whole.length;
  }
  return length > 0 && length === text.length ? terms : undefined;
}
