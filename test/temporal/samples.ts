/** Values of each type of Temporal, and what tests need on engines without it. */
import type { Temporal as Types } from "temporal-polyfill";

/** The engine's Temporal. Tests that use it must have `needsTemporal` as their options. */
export const { Temporal } = globalThis as unknown as { Temporal: typeof Types };
export const needsTemporal = { skip: Temporal === undefined && "this engine has no Temporal" };

/** The samples include those that a plain `toString` and `from` would change. */
export function samples(): object[] {
  return [
    Temporal.Instant.from("2026-03-28T10:00:00.123456789Z"),
    Temporal.ZonedDateTime.from("2026-10-25T02:30+01:00[Europe/Berlin]"),
    Temporal.ZonedDateTime.from("2026-03-28T10:00[Asia/Tokyo][u-ca=japanese]"),
    Temporal.ZonedDateTime.from("2026-03-28T10:00[-03:30]"),
    // The offset is -00:44:30.
    Temporal.ZonedDateTime.from("1970-01-01T00:00[Africa/Monrovia]"),
    Temporal.PlainDate.from("-001234-02-28"),
    Temporal.PlainDate.from("2026-02-28[u-ca=hebrew]"),
    Temporal.PlainTime.from("23:59:59.000000001"),
    Temporal.PlainDateTime.from("2026-02-28T10:00[u-ca=gregory]"),
    Temporal.PlainYearMonth.from("2026-02"),
    Temporal.PlainDate.from("2026-02-28[u-ca=hebrew]").toPlainYearMonth(),
    Temporal.PlainMonthDay.from("02-29"),
    Temporal.PlainDate.from("2026-02-28[u-ca=hebrew]").toPlainMonthDay(),
    Temporal.Duration.from("-P1Y2M3W4DT5H90M7.000000008S"),
    Temporal.Duration.from({ milliseconds: 1500, nanoseconds: 2000 }),
    Temporal.Duration.from({ seconds: 0 }),
  ];
}

/** Returns what tells the values apart. `deepEqual` alone sees nothing of their content. */
export function describeAll(values: unknown): unknown[] {
  return (values as any[]).map((value) => [
    value[Symbol.toStringTag],
    String(value),
    value.epochNanoseconds,
    value.milliseconds,
    value.nanoseconds,
  ]);
}
