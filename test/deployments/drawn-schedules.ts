/**
 * Draws histories of edits to a schedule, and judges the firings by a model that shares no code with the node. The model numbers the firings
 * that each schedule stands for: the nth bill must come at the nth time of one of the deployed schedules.
 */
import assert from "node:assert/strict";
import type { Schedule } from "#maceken/index.js";
import { Random } from "../lib/random.ts";
import { Billing, ways } from "./billing.ts";

const minuteMs = 60_000;
const zones = ["UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata", "Australia/Lord_Howe"];
const formats = new Map(
  zones.map((timeZone) => [
    timeZone,
    new Intl.DateTimeFormat("sv", { timeZone, dateStyle: "short", timeStyle: "short" }),
  ]),
);

/** The first moment at which the zone's clock shows the reading or a later one. Both are multiples of half an hour. */
function momentIn(zone: string, reading: number): number {
  const shownAt = (time: number): number => Date.parse(`${formats.get(zone)!.format(time).replace(" ", "T")}Z`);
  let time = 2 * reading - shownAt(reading) - 120 * minuteMs;
  while (shownAt(time) < reading) time += 30 * minuteMs;
  return time;
}

/** A cron expression, its zone, and the reading of the local clock for its nth firing. */
type Drawn = readonly [cron: string, zone: string, reading: (n: number) => number];

/** The histories begin on these Mondays of 2027, in weeks at whose end clocks change. */
const mondays = [67, 81, 88, 270, 298, 305];

/** Each draws a schedule. The ranges leave no doubt which firing of one schedule stands for which of another. */
function familiesOf(random: Random): Record<string, () => Drawn> {
  const monday = random.from(mondays);
  const month = random.below(12);
  const between = (min: number, max: number): number => min + random.below(max - min + 1);
  const onDay = (day: number, hour: number): number => Date.UTC(2027, 0, monday + day, hour, 30);
  const inMonth = (n: number, day: number, hour: number): number => Date.UTC(2027, month + n, day, hour, 30);
  const near = (): string => random.from(zones.slice(0, 2));
  const zone = random.from(zones);
  return {
    monthly(day = between(1, 26), hour = between(0, 23)) {
      return [`30 ${hour} ${day} * *`, random.from(zones), (n) => inMonth(n, day, hour)];
    },
    "on the 1st"(hour = between(0, 23)) {
      return [`30 ${hour} 1 * *`, random.from(zones), (n) => inMonth(n, 1, hour)];
    },
    "at either end of the month"(day = random.from([0, 1, 28]), hour = between(6, 12)) {
      return [`30 ${hour} ${day || "L"} * *`, near(), (n) => inMonth(day === 0 ? n + 1 : n, day, hour)];
    },
    "in the last night of the month"(hour = between(-3, 3)) {
      return [`30 ${(hour + 24) % 24} ${hour < 0 ? "L" : 1} * *`, near(), (n) => inMonth(n, 1, hour)];
    },
    "on a weekday of the month"(weekday = between(1, 5), week = between(1, 3)) {
      const firstDay = (n: number): number => 1 + ((weekday + 7 - new Date(inMonth(n, 1, 0)).getUTCDay()) % 7);
      return [`30 9 * * ${weekday}#${week}`, zone, (n) => inMonth(n, firstDay(n) + 7 * (week - 1), 9)];
    },
    "twice a month"(days = [between(1, 12), between(13, 26)]) {
      return [`30 9 ${days} * *`, zone, (n) => inMonth(Math.floor(n / 2), days[n % 2]!, 9)];
    },
    quarterly(first = between(1, 3), day = between(1, 26)) {
      return [`30 9 ${day} ${first}-12/3 *`, zone, (n) => Date.UTC(2027, first - 1 + 3 * n, day, 9, 30)];
    },
    weekly(day = between(1, 5), hour = between(0, 23)) {
      return [`30 ${hour} * * ${day}`, near(), (n) => onDay(7 * (n - 3) + day - 1, hour)];
    },
    "on working days"(hour = between(0, 23)) {
      return [`30 ${hour} * * 1-5`, zone, (n) => onDay(7 * Math.floor(n / 5) + (n % 5), hour)];
    },
    daily(hour = between(2, 16)) {
      return [`30 ${hour} * * *`, near(), (n) => onDay(n + 3, hour)];
    },
    "daily in any zone": () => ["30 2 * * *", random.from(zones), (n) => onDay(n + 3, 2)],
    nightly(hour = between(-2, 2)) {
      return [`30 ${(hour + 24) % 24} * * *`, zone, (n) => onDay(n + 3, hour)];
    },
  };
}

const firings = 10;

export function judgeHistory(seed: number): void {
  const random = new Random(seed);
  const families = Object.entries(familiesOf(random));
  const [family, draw] = families[seed % families.length]!;
  const choices = [draw(), draw(), draw()].map(([cron, timeZone, reading]) => ({
    schedule: { cron, timeZone } as Schedule,
    times: Array.from({ length: firings }, (_, n) => momentIn(timeZone, reading(n))),
  }));
  // Most edits fall between the old and the new time of a firing.
  const drawTime = (): number => {
    const n = 2 + random.below(4);
    const one = random.from(choices).times[n]!;
    const other = random.from(choices).times[random.chance(70) ? n : n + 1]!;
    return Math.round(one + random.fraction() * (other - one)) + random.from([-1_000, 0, 1_000]);
  };
  let current = choices[0]!;
  const hasName = random.chance(50);
  const billing = new Billing(current.times[0]! - minuteMs, current.schedule, random.chance(50), hasName);
  const story = [`seed ${seed}, ${family}: ${JSON.stringify(current.schedule)}`];
  const edits = Array.from({ length: 1 + random.below(5) }, drawTime).sort((a, b) => a - b);
  for (const time of edits) {
    // Only a hook repeats a timer without a name.
    const way = random.from(ways.filter((each) => hasName || each !== "message"));
    current = random.from(choices);
    billing.passUntil(time);
    billing.edit(current.schedule, way);
    story.push(`${new Date(time).toISOString()} ${way} ${JSON.stringify(current.schedule)}`);
  }
  billing.passUntil(current.times.at(-1)! + minuteMs);
  const { bills } = billing;
  const message = [...story, ...bills.map((time) => new Date(time).toISOString())].join("\n");
  assert.equal(bills.length, firings, message);
  assert.equal(bills.at(-1), current.times.at(-1), message);
  for (const [n, time] of bills.entries()) {
    const times = choices.map((choice) => choice.times[n]!);
    // A bill whose old time would be out of order comes earlier, which needs several bills in a cycle.
    const isMadeUp = family === "twice a month" && time > Math.min(...times) && time < Math.max(...times);
    assert.ok(times.includes(time) || isMadeUp, `bill ${n} of ${message}`);
  }
}
