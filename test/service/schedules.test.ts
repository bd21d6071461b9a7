/**
 * Times as programs write them: lengths with a unit, schedules with time zones and names. Method: simulated nodes and virtual
 * time, which is set right before both changes of the clocks.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeOf, ref, serviceOf } from "#maceken/index.js";
import { soonestTimers } from "#maceken/observe/state/timers.js";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";
import { appOf, Clock, script, Scripted } from "../lib/services.ts";
import { nextTime } from "#maceken/turn/state/timetable.js";

function clockAt(start: string): {
  readonly world: TestWorld;
  readonly node: TestNode;
  readonly fired: () => string[];
} {
  const world = new TestWorld();
  world.world.nowMs = Date.parse(start);
  const node = world.node("a", appOf({ clock: Clock }));
  const fired = (): string[] =>
    node.service<Clock>("clock").fired.map(({ name, at }) => `${new Date(at).toISOString().slice(0, 16)} ${name}`);
  return { world, node, fired };
}

/** `expected`: the next times of the schedule after `from`, as hours and minutes in UTC. */
function assertTimes(cron: string, timeZone: string, from: string, expected: string): void {
  let at = Date.parse(from);
  const times = expected
    .split(" ")
    .map(() => new Date((at = nextTime({ cron, timeZone }, at))).toISOString().slice(11, 16));
  assert.equal(times.join(" "), expected, `${cron} in ${timeZone} after ${from}`);
}

test("a length of time may have a unit; what is none is refused", () => {
  const { world, node, fired } = clockAt("2026-01-01T00:00Z");
  node.call("clock.schedule", ["90 min"]);
  node.call("clock.every", ["1 d"]);
  world.pass(2 * 86_400_000);
  assert.deepEqual(fired(), ["2026-01-01T01:30 once", "2026-01-02T00:00 tick", "2026-01-03T00:00 tick"]);
  for (const wrong of ["90", "-1 min", "x", "1 year", Number.NaN, -1])
    assert.equal(codeOf(node.call("clock.schedule", [wrong])), "MK_TIMER_PERIOD", String(wrong));
  for (const wrong of [
    "0 ms",
    { periodMs: 0 },
    { cron: "0 0 30 2 *" },
    { cron: "0 * 30 2 *" },
    { cron: "61 * * * *" },
    { cron: "x" },
    { cron: "0 2 * * *", timeZone: "Europe/Atlantis" },
  ])
    assert.equal(codeOf(node.call("clock.every", [wrong])), "MK_TIMER_PERIOD", JSON.stringify(wrong));
});

test("a schedule that looks like one for AWS or Quartz, or has an abbreviation as its zone, is refused", () => {
  const { node } = clockAt("2026-01-01T00:00Z");
  const refusalOf = (schedule: object): string => {
    const { error } = node.call("clock.every", [schedule]) as { error?: { message: string; remedy: string } };
    return error === undefined ? "" : `${error.message} ${error.remedy}`;
  };
  for (const cron of ["0 12 * * ? *", "0 9 ? * 2 *"]) assert.match(refusalOf({ cron }), /AWS.*write "0 /);
  for (const days of ["2", "2-6", "6L", "6#3", "MON,4"])
    assert.match(refusalOf({ cron: `0 0 9 ? * ${days}` }), /Quartz.*names of the days/);
  for (const timeZone of ["BST", "bst", " IST", "EST", "CST", "CEST"])
    assert.match(refusalOf({ cron: "0 9 * * *", timeZone }), /by a city/);
  assert.equal(node.kernel.state.timers.size, 0);
  for (const cron of ["0 0 9 ? * MON", "0 0 9 15 * ?", "0 0 9 * * 2"]) assert.equal(refusalOf({ cron }), "");
  for (const timeZone of ["GMT", "utc", "CET", "Japan", "+05:30"])
    assert.equal(refusalOf({ cron: "0 9 * * *", timeZone }), "");
  assertTimes("0 0 9 15 * ?", "UTC", "2026-01-01T00:00Z", "09:00 09:00");
  assert.equal(nextTime({ cron: "0 0 9 15 * ?" }, Date.parse("2026-01-01")), Date.parse("2026-01-15T09:00Z"));
  assert.equal(nextTime({ cron: "0 0 9 ? * MON" }, Date.parse("2026-01-01")), Date.parse("2026-01-05T09:00Z"));
});

test("a delay may be as long as a program likes, and operators can still see its timer", () => {
  const { node } = clockAt("2026-01-01T00:00Z");
  node.call("clock.schedule", [Number.MAX_VALUE]);
  const [timer] = soonestTimers(node.kernel.state, 1).first;
  assert.match(timer!.dueAt, /^\+275760-/);
});

test("the last day of the month is a day of a schedule", () => {
  const { world, node, fired } = clockAt("2028-02-03T00:00Z");
  node.call("clock.every", [{ cron: "0 18 L * *" }]);
  world.pass(60 * 86_400_000);
  assert.deepEqual(fired(), ["2028-02-29T18:00 tick", "2028-03-31T18:00 tick"]);
});

test("a daily time in a time zone follows both changes of the clocks, and a restart changes nothing", () => {
  for (const [start, expected] of [
    ["2026-03-27T12:00Z", ["2026-03-28T01:30", "2026-03-29T01:00", "2026-03-30T00:30"]],
    ["2026-10-23T12:00Z", ["2026-10-24T00:30", "2026-10-25T00:30", "2026-10-26T01:30"]],
  ] as const) {
    const { world, node, fired } = clockAt(start);
    node.call("clock.every", [{ cron: "30 2 * * *", timeZone: "Europe/Berlin" }]);
    world.pass(86_400_000);
    node.restart();
    world.pass(2 * 86_400_000);
    assert.deepEqual(
      fired(),
      expected.map((at) => `${at} tick`),
    );
  }
});

test("lists, ranges and steps: a time in the gap comes right after it, and one that comes twice counts once", () => {
  for (const [cron, timeZone, from, expected] of [
    ["30 2,14 * * *", "Europe/Berlin", "2026-03-28T20:00Z", "01:00 12:30 00:30"],
    ["30 2,14 * * *", "Europe/Berlin", "2026-10-24T21:30Z", "00:30 13:30 01:30"],
    ["0 1-4 * * *", "Europe/Berlin", "2026-03-28T23:30Z", "00:00 01:00 02:00 23:00"],
    ["0 */2 * * *", "Europe/Berlin", "2026-10-24T21:00Z", "22:00 00:00 03:00"],
    // Set while the hour is repeated.
    ["45 2 * * *", "Europe/Berlin", "2026-10-25T01:10Z", "01:45 01:45"],
    ["15,45 1 * * *", "America/New_York", "2026-11-01T04:00Z", "05:15 05:45 06:15"],
    // Half an hour; midnight; a whole day, when Samoa crossed the date line.
    ["15 2,3 * * *", "Australia/Lord_Howe", "2026-10-03T12:00Z", "15:30 16:15 15:15"],
    ["0 0,12 * * *", "America/Santiago", "2026-09-05T20:00Z", "04:00 15:00 03:00"],
    ["0 9 * * *", "Pacific/Apia", "2011-12-29T20:00Z", "10:00 19:00 19:00"],
    ["0 9 * * *", "Asia/Kathmandu", "2026-01-01T00:00Z", "03:15 03:15"],
  ] as const)
    assertTimes(cron, timeZone, from, expected);
});

test("a schedule that names every hour keeps its rhythm when the clocks change", () => {
  for (const [cron, timeZone, from, expected] of [
    ["*/30 * * * *", "Europe/Berlin", "2026-10-24T23:50Z", "00:00 00:30 01:00 01:30 02:00"],
    ["0 * * * *", "Europe/Berlin", "2026-10-24T23:50Z", "00:00 01:00 02:00"],
    ["0 0-23 * * *", "Europe/Berlin", "2026-10-24T23:50Z", "00:00 01:00 02:00"],
    ["0 0-11,12-23 * * *", "Europe/Berlin", "2026-10-24T23:50Z", "00:00 01:00 02:00"],
    ["@hourly", "Europe/Berlin", "2026-10-24T23:50Z", "00:00 01:00 02:00"],
    ["30 * * * *", "Europe/Berlin", "2026-03-29T00:10Z", "00:30 01:30 02:30"],
    ["*/30 * * * *", "Europe/Berlin", "2026-03-29T00:10Z", "00:30 01:00 01:30"],
    // Set while the hour is repeated, and in the last millisecond before.
    ["* * * * * *", "Europe/Berlin", "2026-10-25T01:10Z", "01:10 01:10"],
    ["0 * * * *", "Europe/Berlin", "2026-10-25T00:59:59.999Z", "01:00 02:00"],
    // Half an hour.
    ["*/30 * * * *", "Australia/Lord_Howe", "2026-04-04T14:10Z", "14:30 15:00 15:30"],
    // Set months before, for a day whose first hour is repeated or skipped.
    ["30 * 1 11 *", "America/Havana", "2026-01-10T00:00Z", "04:30 05:30 06:30"],
    ["30 * 6 9 *", "America/Santiago", "2026-01-10T00:00Z", "04:30 05:30"],
    // The last hour of a day is repeated, and the schedule has only that day.
    ["30 * 4 4 *", "America/Santiago", "2026-04-05T02:00Z", "02:30 03:30"],
  ] as const)
    assertTimes(cron, timeZone, from, expected);
});

test("a node that restarts within the repeated hour goes on firing every quarter of an hour", () => {
  const { world, node, fired } = clockAt("2026-10-25T00:40Z");
  node.call("clock.every", [{ cron: "*/15 * * * *", timeZone: "Europe/Berlin" }]);
  world.pass(40 * 60_000);
  node.restart();
  world.pass(45 * 60_000);
  assert.equal(
    fired()
      .map((entry) => entry.slice(11, 16))
      .join(" "),
    "00:45 01:00 01:15 01:30 01:45 02:00",
  );
});

test("schedules agree with a clock that is read every minute around its changes", () => {
  for (const [timeZone, day] of [
    ["Europe/Berlin", "2026-03-28"],
    ["Europe/Berlin", "2026-10-24"],
    ["America/Havana", "2026-10-31"],
    ["Australia/Lord_Howe", "2026-04-03"],
    ["Australia/Lord_Howe", "2026-10-02"],
  ] as const) {
    const format = new Intl.DateTimeFormat("sv", { timeZone, dateStyle: "short", timeStyle: "short" });
    const minutes = Array.from({ length: 3 * 1440 }, (_, i) => Date.parse(day) + i * 60_000);
    const readings = minutes.map((at) => Date.parse(`${format.format(at).replace(" ", "T")}Z`));
    for (const [cron, fits] of [
      ["*/20 * * * *", (_hour: number, minute: number) => minute % 20 === 0],
      ["15 * * * *", (_hour: number, minute: number) => minute === 15],
      ["10,40 0-3 * * *", (hour: number, minute: number) => hour <= 3 && minute % 30 === 10],
      ["0 */2 * * *", (hour: number, minute: number) => hour % 2 === 0 && minute === 0],
    ] as const) {
      let passed = readings[0]!;
      const expected = minutes.filter((_, i) => {
        const shown = new Date(readings[i]!);
        if (cron.endsWith("* * * *")) return i > 0 && fits(shown.getUTCHours(), shown.getUTCMinutes());
        let isDue = false;
        while (passed < readings[i]!) {
          const reading = new Date((passed += 60_000));
          isDue ||= fits(reading.getUTCHours(), reading.getUTCMinutes());
        }
        return isDue;
      });
      let at = minutes[0]!;
      assert.deepEqual(
        expected.map(() => (at = nextTime({ cron, timeZone }, at))),
        expected,
        `${cron} in ${timeZone}`,
      );
    }
  }
});

test("rare days come when they exist", () => {
  const { node } = clockAt("2026-01-31T12:00Z");
  const next = (cron: string): string =>
    new Date(node.value("clock.every", { cron }) as number).toISOString().slice(0, 10);
  assert.deepEqual([next("0 0 29 2 *"), next("0 0 31 * *")], ["2028-02-29", "2026-03-31"]);
});

test("a named timer that is set again stays, with its phase; another schedule replaces tick", () => {
  const { world, node, fired } = clockAt("2026-01-01T00:00Z");
  const set = (schedule: unknown, what?: string): void =>
    void node.value("clock.every", ...(what === undefined ? [schedule] : [schedule, what]));
  set({ periodMs: "1 h", name: "report" });
  set({ periodMs: 1_000_000, name: "other" }, "other");
  world.pass(30 * 60_000);
  node.restart();
  set({ periodMs: 3_600_000, name: "report" });
  assert.equal(node.kernel.state.timers.size, 2);
  world.pass(31 * 60_000);
  assert.ok(fired().includes("2026-01-01T01:00 tick"), "it keeps its phase");
  set({ cron: "0 5 * * *", name: "report" });
  world.pass(5 * 3_600_000);
  assert.deepEqual(
    fired().filter((entry) => entry.endsWith(" tick")),
    ["2026-01-01T01:00 tick", "2026-01-01T05:00 tick"],
  );
});

test("a handler can say where it runs", () => {
  const where = script((self) => ({
    ...self.turn.self,
    node2: nodeOf(ref(self)),
    service2: serviceOf(self.turn.self.address),
  }));
  const node = new TestWorld().node("a", appOf({ diary: Scripted }));
  assert.deepEqual(node.value("diary.run", where), {
    node: "a",
    service: "diary",
    address: "a/diary",
    node2: "a",
    service2: "diary",
  });
});
