/** Turns texts that only exist at run time, such as those of `process.env`, into the types that timers and options take. */
import { type Duration, type DurationLike, optionMs, standardDuration, unitRemedy } from "../base/duration.ts";
import { MaceKenError } from "../base/error.ts";
import { formatGiven } from "../base/visible-text.ts";
import { checkedCron, misreadingOf } from "./cron-expression.ts";
import { sizeInBytes, type Size, sizeRemedy } from "./size.ts";
import type { CronExpression } from "./turn-context.ts";

interface WithWarnings {
  readonly process?: { emitWarning?(warning: string, type: string): void };
}

/**
 * Checks that a setting is a duration with its unit, such as `4h`, `1 day`, `1h30m` or `PT30S`, and returns it in the form "4 h". Call it at the top
 * of a module, so that a mistake ends the start. Throws MK_USAGE for any other text, and if there is none.
 * @example
 * const holdFor: Duration = duration(process.env["HOLD_FOR"] ?? "15 min");
 */
export function duration(text: string | undefined): Duration {
  const standard = typeof text === "string" ? standardDuration(text) : undefined;
  if (standard !== undefined) return standard;
  throw new MaceKenError("MK_USAGE", `${formatGiven(text)} is not a duration`, { remedy: unitRemedy });
}

/**
 * Returns a duration in milliseconds, to compute with it. Throws MK_USAGE for a text that is not a duration, and for a `Temporal.Duration`
 * with years or months.
 * @example
 * const expiresAt = Date.now() + milliseconds("7 days");
 */
export function milliseconds(length: DurationLike): number {
  return optionMs("the length of time", length);
}

/**
 * Checks that a setting is a size with its unit, such as `1GB` or `512 MiB`, and returns it in bytes. Throws MK_USAGE for any other text, and if
 * there is none.
 * @example
 * const outboxQuotaBytes = size(process.env["OUTBOX_QUOTA"] ?? "1GB");
 */
export function size(text: string | undefined): number {
  const bytes = typeof text === "string" ? sizeInBytes(text as Size) : Number.NaN;
  if (Number.isSafeInteger(bytes)) return bytes;
  throw new MaceKenError("MK_USAGE", `${formatGiven(text)} is not a size`, { remedy: sizeRemedy });
}

/**
 * Checks that a setting is a cron expression that `this.turn.every` can follow, and returns it as five or six fields. Throws MK_USAGE for any other
 * text, and if there is none. An expression that AWS or Quartz would read differently causes a warning of the process, because only a timer that is stored with it can follow it.
 * @example
 * const nightly: Schedule = {
 *   cron: cron(process.env["REPORT_AT"] ?? "0 2 * * *"),
 * };
 */
export function cron(text: string | undefined): CronExpression {
  const checked = typeof text === "string" ? checkedCron(text) : { problem: "it is not a text" };
  if ("problem" in checked)
    throw new MaceKenError("MK_USAGE", `${formatGiven(text)} is not a cron expression: ${checked.problem}`, {
      remedy: 'Write minute, hour, day of the month, month and day of the week, as in "0 2 * * *", or "@daily".',
    });
  const warning = misreadingOf(checked.expression);
  if (warning !== undefined) (globalThis as WithWarnings).process?.emitWarning?.(warning, "MaceKenWarning");
  return checked.expression as CronExpression;
}
