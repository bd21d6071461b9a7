/** Turns texts that only exist at run time, such as those of `process.env`, into the types that timers and options take. */
import { type Duration, millisecondsOf, unitRemedy } from "../base/duration.ts";
import { MaceKenError } from "../base/error.ts";
import type { CronExpression } from "./turn-context.ts";

/**
 * Checks that a setting is a duration with its unit, and returns it. Call it at the top of a module, so that a mistake ends the start.
 * Throws MK_USAGE for any other text, and if there is none.
 * @example
 * const holdFor: Duration = duration(process.env["HOLD_FOR"] ?? "15 min");
 */
export function duration(text: string | undefined): Duration {
  if (typeof text === "string" && Number.isFinite(millisecondsOf(text as Duration))) return text as Duration;
  throw new MaceKenError("MK_USAGE", `${JSON.stringify(text)} is not a duration`, { remedy: unitRemedy });
}

/**
 * Checks that a setting has the five or six fields of a cron expression, and returns it. `this.turn.every` checks their values.
 * Throws MK_USAGE for any other text, and if there is none.
 * @example
 * const nightly: Schedule = {
 *   cron: cron(process.env["REPORT_AT"] ?? "0 2 * * *"),
 * };
 */
export function cron(text: string | undefined): CronExpression {
  const fields = typeof text === "string" ? text.trim().split(/\s+/) : [];
  if (fields.length === 5 || fields.length === 6) return fields.join(" ") as CronExpression;
  throw new MaceKenError("MK_USAGE", `${JSON.stringify(text)} is not a cron expression`, {
    remedy: 'Write minute, hour, day of the month, month and day of the week, as in "0 2 * * *".',
  });
}
