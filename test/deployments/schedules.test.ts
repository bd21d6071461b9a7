/** Goal: an edited schedule neither doubles nor loses a firing. Method: drawn histories against a model, and examples of what it leaves out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Schedule } from "#maceken/index.js";
import { firstSeedOf } from "../lib/seed.ts";
import { Billing, type Way } from "./billing.ts";
import { judgeHistory } from "./drawn-schedules.ts";

const histories = 12;
const at = (text: string): number => Date.parse(`2027-${text}Z`);
const scheduleOf = (text: string): Schedule => (text.includes("*") ? { cron: text } : { periodMs: text }) as Schedule;

function assertBills(billing: Billing, expected: string): void {
  billing.passUntil(at(expected.slice(-11)) + 1_000);
  assert.equal(billing.bills.map((time) => new Date(time).toISOString().slice(5, 16)).join(" "), expected);
}

test("drawn edits of a schedule agree with a model", () => {
  for (let n = 0; n < histories; n++) judgeHistory(firstSeedOf(histories) + n);
});

/** The key is born at the beginning of Friday, 1 January. */
const examples: readonly (readonly [from: string, to: string, time: string, way: Way, bills: string])[] = [
  ["0 6 1 * *", "0 7 1 * *", "01-11T00:00", "idle", "01-01T06:00 02-01T06:00 03-01T07:00"],
  ["0 6 1 * *", "0 6 * * MON", "01-12T00:00", "upgraded", "01-01T06:00 01-18T06:00 01-25T06:00"],
  ["0 6 1 * *", "0 7 * * MON", "01-12T00:00", "idle", "01-01T06:00 02-01T06:00 02-08T07:00"],
  ["0 6 * * *", "0 20 * * 1-5", "01-01T12:00", "read", "01-01T06:00 01-04T20:00"],
  ["0 6 * * *", "0 5,17 * * *", "01-02T05:30", "read", "01-01T06:00 01-02T06:00 01-02T17:00"],
  ["0 6 10,20 * *", "0 6 2,5 * *", "01-07T00:00", "read", "01-10T06:00 01-20T06:00 02-02T06:00"],
  ["0 6 31 * *", "0 6 L * *", "02-10T00:00", "read", "01-31T06:00 02-28T06:00 03-31T06:00"],
  ["0 6 L * *", "0 6 31 * *", "03-10T00:00", "read", "01-31T06:00 02-28T06:00 03-31T06:00"],
  ["0 6 2 * *", "0 6 30 * *", "02-01T00:00", "read", "01-02T06:00 03-30T06:00"],
  ["10 * * * *", "40 * * * *", "01-01T00:20", "read", "01-01T00:10 01-01T01:40"],
  ["30 d", "31 d", "01-30T00:00", "read", "02-01T00:00 03-04T00:00"],
  ["30 d", "7 d", "01-10T00:00", "read", "01-10T00:00 01-17T00:00"],
  ["1 d", "0 1 * * *", "01-02T00:30", "read", "01-02T00:00 01-03T01:00"],
  ["0 6 * * *", "1 d", "01-02T05:00", "read", "01-01T06:00 01-02T06:00 01-03T06:00"],
  // These timers have never fired.
  ["0 0 * * *", "0 12 * * *", "01-01T10:00", "message", "01-02T12:00 01-03T12:00"],
  ["0 6 1 2 *", "0 5 1 2 *", "02-01T05:30", "message", "02-01T06:00"],
];

for (const [from, to, time, way, bills] of examples)
  test(`"${from}" becomes "${to}" (${way})`, () => {
    const billing = new Billing(at("01-01T00:00"), scheduleOf(from), true);
    billing.passUntil(at(time));
    billing.edit(scheduleOf(to), way);
    assertBills(billing, bills);
  });

test("a reminder that is moved to a date of the next year does not come at its old date", () => {
  const billing = new Billing(Date.parse("2026-10-01"), scheduleOf("0 6 5 11 *"), false);
  billing.edit(scheduleOf("0 6 3 3 *"), "message");
  assertBills(billing, "03-03T06:00");
});

test("the firings that were due while the node was down come once", () => {
  for (const [to, bills] of [
    ["0 5 * * *", "01-04T06:30 01-05T05:00"],
    ["0 7 * * *", "01-04T07:00 01-05T07:00"],
    ["0 6 20 * *", "01-04T06:30 01-20T06:00"],
  ] as const) {
    const billing = new Billing(at("01-01T00:00"), scheduleOf("0 6 * * *"), false);
    billing.stayDownUntil(at("01-04T06:30"));
    billing.edit(scheduleOf(to), "upgraded");
    assertBills(billing, bills);
  }
});
