/**
 * Reads cron expressions, for `cron()` and for `this.turn.every` alike. croner decides what an expression means; usual
 * spellings that it refuses are rewritten into ones that it takes. turn/state/timetable.ts finds the times.
 */
import { Cron, CronPattern } from "croner";
import { messageOf } from "../base/error.ts";

/** croner also takes expressions with seconds, in front. */
export const cronMode = "5-or-6-parts";

/** The expressions that shortcuts such as `@daily` stand for. */
const shortcuts: ReadonlyMap<string, string> = new Map([
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
  ["@monthly", "0 0 1 * *"],
  ["@weekly", "0 0 * * 0"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@hourly", "0 * * * *"],
]);

interface CronField {
  readonly min: number;
  readonly max: number;
  /** The names of its values, from `min` on. */
  readonly names?: readonly string[];
}

const months = "january february march april may june july august september october november december".split(" ");
const weekdays = "sunday monday tuesday wednesday thursday friday saturday".split(" ");

/** From the seconds, which may be left out, to the day of the week. */
const cronFields: readonly CronField[] = [
  { min: 0, max: 59 },
  { min: 0, max: 59 },
  { min: 0, max: 23 },
  { min: 1, max: 31 },
  { min: 1, max: 12, names: months },
  { min: 0, max: 6, names: weekdays },
];

/**
 * The expression as croner takes it. One that croner takes already is returned unchanged, because a stored timer is
 * recognised by its text. So is one in the dialect of AWS: rewritten, it would run at other times than were meant.
 */
export function rewrittenCron(text: string): string {
  const given = fieldsIn(text);
  const fields = fieldsIn(text.replace(/ ?,\s*/g, ","));
  if ((fields.length !== 5 && fields.length !== 6) || isForAws(fields)) return text;
  const rewritten = fields.map((field, i) => rewrittenField(field, cronFields.at(i - fields.length)!)).join(" ");
  return rewritten === given.join(" ") ? text : rewritten;
}

/** The expression as five or six fields with single spaces between them, or else why no timer can follow it. */
export function checkedCron(text: string): { readonly expression: string } | { readonly problem: string } {
  const expression = shortcuts.get(text.trim().toLowerCase()) ?? fieldsIn(rewrittenCron(text)).join(" ");
  try {
    const first = new Cron(expression, { utcOffset: 0, paused: true, mode: cronMode }).nextRun(new Date(0));
    if (first === null) return { problem: "it never comes" };
    // croner takes a text with a colon for a single date.
    return expression.includes(":") ? { problem: "it has a colon" } : { expression };
  } catch (error) {
    return { problem: cronProblem(text, error) };
  }
}

/** The shortest first. */
export const calendarUnits = ["minute", "hour", "day", "week", "month", "year"] as const;

export type CalendarUnit = (typeof calendarUnits)[number];

/** The unit of the calendar after which a valid expression repeats. */
export function cycleOf(text: string): CalendarUnit {
  const { month, day, dayOfWeek, hour, minute } = new CronPattern(text, undefined, { mode: cronMode });
  // These are `MON#2` and `5L`.
  const namesWeekOfMonth = !text.includes("@") && /[#L]/i.test(fieldsIn(text).at(-1)!);
  if (!month.every(Boolean)) return "year";
  if (!day.every(Boolean) || namesWeekOfMonth) return "month";
  if (!dayOfWeek.every(Boolean)) return "week";
  if (!hour.every(Boolean)) return "day";
  return minute.every(Boolean) ? "minute" : "hour";
}

/** Why croner has refused the expression with this error. */
export function cronProblem(text: string, error: unknown): string {
  const fields = fieldsIn(text);
  if (isForAws(fields)) return `it is written for AWS, with a year at its end. ${awsAdvice(fields)}`;
  return messageOf(error).replace(/^CronPattern: /, "");
}

/** For a valid expression that other schedulers read differently; undefined for any other. */
export function misreadingOf(text: string): string | undefined {
  if (!text.includes("?")) return undefined;
  const fields = fieldsIn(text);
  const expression = `the cron expression "${fields.join(" ")}"`;
  if (isForAws(fields))
    return `${expression} looks like one for AWS, whose sixth field is the year. Here six fields begin with the second, so this is second ${fields[0]}, minute ${fields[1]}, hour ${fields[2]}. ${awsAdvice(fields)}`;
  if (fields.length === 6 && fields[3] === "?" && /(?:^|[,-])\d/.test(fields[5]!))
    return `${expression} looks like one for Quartz, where the weekday 1 is Sunday. Here 1 is Monday. Write the names of the days, such as MON.`;
  return undefined;
}

function fieldsIn(text: string): string[] {
  return text.trim().split(/\s+/);
}

/**
 * `?` may only stand for the day of the month or of the week. AWS has no field for seconds, so it has both one place
 * further to the left.
 */
function isForAws(fields: readonly string[]): boolean {
  return fields.length === 6 && (fields[2] === "?" || fields[4] === "?");
}

function awsAdvice(fields: readonly string[]): string {
  const withoutYear = fields.slice(0, 5).join(" ").replaceAll("?", "*");
  const days = /\d/.test(fields[4]!) ? ", with names for the weekdays, because AWS counts them from Sunday = 1" : "";
  return `For the meaning that it has there, write "${withoutYear}"${days}.`;
}

function rewrittenField(text: string, field: CronField): string {
  const shortName = (word: string): string =>
    field.names?.some((name) => name.startsWith(word.toLowerCase())) ? word.slice(0, 3) : word;
  return text
    .replace(/[a-z]{4,}/gi, shortName)
    .split(",")
    .map((item) => rewrittenItem(item, field))
    .join(",");
}

/** Rewrites a step without an end, `5/15`, and a range that wraps around, `22-2`. */
function rewrittenItem(item: string, field: CronField): string {
  const [, first, last, step] = /^(\w*)(?:-(\w+))?(?:\/(\d+))?$/.exec(item) ?? [];
  if (first === undefined) return item;
  const from = first === "" ? field.min : numberIn(field, first);
  if (last === undefined) {
    if (step === undefined || Number.isNaN(from)) return item;
    if (from !== field.min) return `${from}-${field.max}/${step}`;
    return step === "1" ? "*" : `*/${step}`;
  }
  // At the end of a range, croner takes Sunday for 7.
  const to = last.toLowerCase() === "sun" ? 7 : numberIn(field, last);
  const isWrapped = from > to && to >= field.min && from <= (field.names === weekdays ? 7 : field.max);
  const stride = Number(step ?? 1);
  if (!isWrapped || stride === 0) return item;
  const size = field.max - field.min + 1;
  const values: number[] = [];
  for (let value = from; value <= to + size; value += stride) values.push(value > field.max ? value - size : value);
  return values.join(",");
}

/** NaN if the word is neither a number nor a name of this field. */
function numberIn({ min, names = [] }: CronField, word: string): number {
  if (/^\d+$/.test(word)) return Number(word);
  const index = names.findIndex((name) => name.slice(0, 3) === word.toLowerCase());
  return index < 0 ? Number.NaN : min + index;
}
