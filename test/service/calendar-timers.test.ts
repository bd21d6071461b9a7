/**
 * Timers that repeat by calendar months keep their day and local time, know their due time, and can make up missed periods.
 * Temporal, which the schedules do not use, judges the dates.
 */
// @ts-nocheck
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { nextTime, plan } from "#maceken/turn/state/timetable.js";
import fc from "../lib/fast-check.ts";
import { TestWorld } from "../lib/test-world.ts";

const dayMs = 86_400_000;
const dayOf = (time) => new Date(time).toISOString().slice(5, 10);

let schedule;
let isBroken = false;

class Billing extends Service {
  static readonly messages = { dates: { readOnly: true }, dueAt: true };
  bills = [];

  born() {
    this.restarted();
  }
  restarted() {
    this.turn.every(this.bill.bind(this), schedule);
  }
  dates() {
    return this.bills.join(" ");
  }
  dueAt() {
    return this.turn.dueAt();
  }
  bill() {
    if (isBroken) throw new TypeError("a bug");
    this.bills.push(dayOf(this.turn.dueAt()));
  }
}

const billing = app({ version: 1 }).service("billing", () => new Billing());

async function start(first, now = "2030-01-31T10:00Z") {
  schedule = first;
  const system = await startSystem({ a: billing }, { now: new Date(now) });
  const down = async (time, next = schedule) => {
    schedule = next;
    system.crash("a", { downMs: time });
    await system.advance(time);
    await system.advance("1 min");
  };
  const { dates, dueAt } = system.client("a/billing");
  return { system, down, dates, dueAt, [Symbol.asyncDispose]: () => system[Symbol.asyncDispose]() };
}

test("the times are those that Temporal counts from the first date", async () => {
  const zones = fc.constantFrom("UTC", "Europe/Berlin", "Pacific/Auckland", "America/Santiago", "Asia/Kolkata");
  const days = fc.oneof(fc.integer({ min: 27, max: 31 }), fc.integer({ min: 1, max: 31 }));
  const given = fc.tuple(
    zones,
    fc.integer({ min: 1, max: 12 }),
    days,
    fc.constantFrom(4, 12, 23),
    fc.constantFrom(1, 3, 12),
  );
  await fc.assert(
    fc.asyncProperty(given, async ([timeZone, month, day, hour, months]) => {
      const first = Temporal.ZonedDateTime.from({ timeZone, year: 2028, month, day, hour, minute: 30 });
      let time = first.epochMilliseconds - 1;
      const { timetable } = plan({ months, timeZone, from: new Date(time + 1) }, time);
      for (let count = 0; count < 30; count++) {
        time = nextTime(timetable, time);
        assert.equal(time, first.add({ months: count * months }).epochMilliseconds);
      }
    }),
    { numRuns: 60 },
  );
});

test("a time that the clocks skip fires after the gap, and the next one is as before", () => {
  const from = Date.parse("2030-01-31T02:30+01:00");
  const { timetable } = plan({ months: 2, timeZone: "Europe/Berlin", from }, from);
  assert.equal(nextTime(timetable, from), Date.parse("2030-03-31T03:00+02:00"));
  assert.equal(nextTime(timetable, Date.parse("2030-04-01")), Date.parse("2030-05-31T02:30+02:00"));
});

test("the 31st comes back after a shorter month, although each start sets the timer again", async () => {
  await using run = await start({ months: 1 });
  for (let count = 0; count < 5; count++) {
    await run.system.advance("25 d");
    await run.down("1 h");
  }
  assert.equal(await run.dates(), "02-28 03-31 04-30 05-31");
});

test("29 February comes back in a leap year", () => {
  const from = Date.parse("2028-02-29");
  const { dueAt, timetable } = plan({ years: 1, from }, from);
  assert.deepEqual(
    [dueAt, nextTime(timetable, Date.parse("2031-03-01"))],
    [Date.parse("2029-02-28"), Date.parse("2032-02-29")],
  );
});

for (const [times, all] of [
  [{ months: 1 }, "02-28 03-31 04-30"],
  [{ cron: "0 0 15 * *" }, "02-15 03-15 04-15"],
  [{ periodMs: "30 d" }, "03-02 04-01 05-01"],
]) {
  test(`missed periods fire once, or one by one with catchUp: ${JSON.stringify(times)}`, async () => {
    for (const catchUp of [false, true]) {
      await using run = await start({ ...times, catchUp });
      await run.down("100 d");
      assert.equal(await run.dates(), catchUp ? all : all.slice(0, 5));
    }
  });

  test(`a deployment that adds catchUp makes up the periods of its own downtime: ${JSON.stringify(times)}`, async () => {
    await using run = await start(times);
    await run.down("100 d", { ...times, catchUp: true });
    assert.equal(await run.dates(), all);
  });
}

test("each missed period that fails has a letter, whose retry has its due time", () => {
  schedule = { periodMs: "1 d", catchUp: true };
  const world = new TestWorld();
  const node = world.node("a", billing);
  world.pass(50);
  const [{ dueAt }] = node.kernel.state.timers.values();
  isBroken = true;
  node.restart({ downMs: 3.5 * dayMs });
  world.pass(60_000);
  isBroken = false;
  for (const id of [...node.kernel.state.dead.keys()]) world.world.operate(node.node, { kind: "retryDeadLetter", id });
  world.pass(1_000);
  assert.deepEqual(
    node.service("billing").bills,
    [0, 1, 2].map((days) => dayOf(dueAt + days * dayMs)),
  );
});

const from = (day) => ({ name: "bill", months: 1, from: Date.parse(`2030-01-${day}T00:00Z`) });
const cron = (day) => ({ name: "bill", cron: `0 0 ${day} * *` });

for (const [before, after, dates] of [
  [from("10"), from("28"), "02-10 03-28 04-28"],
  [from("20"), from("05"), "02-20 03-05 04-05"],
  [cron(28), from("31"), "02-28 03-31 04-30"],
  [from("10"), cron(28), "02-10 03-28 04-28"],
  [{ name: "bill", months: 1 }, { name: "bill", months: 1, timeZone: "Europe/Berlin" }, "02-28 03-31 04-30"],
  [{ name: "bill", months: 1 }, { name: "bill", months: 2 }, "02-28 04-28"],
])
  test(`an edit in February bills no month twice: ${JSON.stringify([before, after])}`, async () => {
    await using run = await start(before);
    await run.system.advance("15 d");
    await run.down("1 s", after);
    await run.system.advance("76 d");
    assert.equal(await run.dates(), dates);
  });

test("wrong schedules are refused, and so is dueAt() in a request", async () => {
  const wrong = [
    { months: 0 },
    { months: 1.5 },
    { years: 101 },
    { months: 1, years: 1 },
    { months: 1, cron: "@daily" },
  ];
  wrong.push(
    { months: 1, from: new Date(Number.NaN) },
    { months: 1, from: {} },
    { periodMs: 5, from: 0 },
    { months: 1, timeZone: "Mars" },
  );
  for (const each of wrong) assert.throws(() => plan(each, 0), { code: "MK_TIMER_PERIOD" }, JSON.stringify(each));
  await using run = await start({ months: 1 });
  await assert.rejects(run.dueAt(), { code: "MK_NO_TURN" });
});
