/**
 * Times as programs write them: lengths with a unit, schedules with time zones and names. Method: simulated nodes and virtual
 * time, which is set right before both changes of the clocks.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, nodeOf, ref, Service, serviceOf, type Duration, type Messages, type Schedule } from "#maceken/index.js";
import { timerReports } from "#maceken/observe/state/timers.js";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";

class Diary extends Service {
  static readonly messages: Messages<Diary> = { every: true, schedule: true, wait: true, where: true };
  readonly at: string[] = [];
  every(period: Duration | Schedule, what = "it"): number {
    return this.turn.every(this.note, period, what).dueAt;
  }
  schedule(delay: Duration): void {
    this.turn.schedule(this.note, delay, "once");
  }
  async wait(delay: Duration): Promise<string> {
    await this.turn.sleep(delay);
    return this.turn
      .within(
        "10 ms",
        this.turn.sleep("2 s").then(() => "late"),
      )
      .catch(({ code }) => code);
  }
  where(): unknown {
    return { ...this.turn.self, node2: nodeOf(ref(this)), service2: serviceOf(this.turn.self.address) };
  }
  private note(what: string): void {
    this.at.push(`${new Date(this.turn.now()).toISOString().slice(0, 16)} ${what}`);
  }
}

function diaryAt(start: string): { readonly world: TestWorld; readonly node: TestNode; readonly diary: () => Diary } {
  const world = new TestWorld();
  world.world.nowMs = Date.parse(start);
  const node = world.node(
    "a",
    app({ version: 1 }).service("diary", () => new Diary()),
  );
  return { world, node, diary: () => node.service<Diary>("diary") };
}

test("a length of time may have a unit; what is none is refused", () => {
  const { world, node, diary } = diaryAt("2026-01-01T00:00Z");
  node.call("diary.schedule", ["90 min"]);
  node.call("diary.every", ["1 d"]);
  world.pass(2 * 86_400_000);
  assert.deepEqual(diary().at, ["2026-01-01T01:30 once", "2026-01-02T00:00 it", "2026-01-03T00:00 it"]);
  for (const wrong of ["90min", "-1 min", "x", "1 year", Number.NaN, -1])
    assert.equal(codeOf(node.call("diary.schedule", [wrong])), "MK_TIMER_PERIOD", String(wrong));
  for (const wrong of [
    "0 ms",
    { periodMs: 0 },
    { cron: "0 0 30 2 *" },
    { cron: "61 * * * *" },
    { cron: "x" },
    { cron: "0 2 * * *", timeZone: "Europe/Atlantis" },
  ])
    assert.equal(codeOf(node.call("diary.every", [wrong])), "MK_TIMER_PERIOD", JSON.stringify(wrong));
});

test("a delay may be as long as a program likes, and operators can still see its timer", () => {
  const { node } = diaryAt("2026-01-01T00:00Z");
  node.call("diary.schedule", [Number.MAX_VALUE]);
  const [timer] = timerReports(node.kernel.state, 0, 1).timers;
  assert.match(timer!.dueAt, /^\+275760-/);
});

test("the last day of the month is a day of a schedule", () => {
  const { world, node, diary } = diaryAt("2028-02-03T00:00Z");
  node.call("diary.every", [{ cron: "0 18 L * *" }]);
  world.pass(60 * 86_400_000);
  assert.deepEqual(diary().at, ["2028-02-29T18:00 it", "2028-03-31T18:00 it"]);
});

test("a daily time in a time zone follows both changes of the clocks, and a restart changes nothing", () => {
  for (const [start, expected] of [
    ["2026-03-27T12:00Z", ["2026-03-28T01:30", "2026-03-29T01:00", "2026-03-30T00:30"]],
    ["2026-10-23T12:00Z", ["2026-10-24T00:30", "2026-10-25T00:30", "2026-10-26T01:30"]],
  ] as const) {
    const { world, node, diary } = diaryAt(start);
    node.call("diary.every", [{ cron: "30 2 * * *", timeZone: "Europe/Berlin" }]);
    world.pass(86_400_000);
    node.restart();
    world.pass(2 * 86_400_000);
    assert.deepEqual(
      diary().at,
      expected.map((at) => `${at} it`),
    );
  }
});

test("rare days come when they exist", () => {
  const { node } = diaryAt("2026-01-31T12:00Z");
  const next = (cron: string): string =>
    new Date(node.value("diary.every", { cron }) as number).toISOString().slice(0, 10);
  assert.deepEqual([next("0 0 29 2 *"), next("0 0 31 * *")], ["2028-02-29", "2026-03-31"]);
});

test("a named timer that is set again stays, with its phase; another schedule replaces it", () => {
  const { world, node, diary } = diaryAt("2026-01-01T00:00Z");
  const set = (schedule: unknown, what?: string): void =>
    void node.value("diary.every", ...(what === undefined ? [schedule] : [schedule, what]));
  set({ periodMs: "1 h", name: "report" });
  set({ periodMs: 1_000_000, name: "other" }, "other");
  world.pass(30 * 60_000);
  node.restart();
  set({ periodMs: 3_600_000, name: "report" });
  assert.equal(node.kernel.state.timers.size, 2);
  world.pass(31 * 60_000);
  assert.ok(diary().at.includes("2026-01-01T01:00 it"), "it keeps its phase");
  set({ cron: "0 5 * * *", name: "report" });
  world.pass(5 * 3_600_000);
  assert.deepEqual(
    diary().at.filter((entry) => entry.endsWith(" it")),
    ["2026-01-01T01:00 it", "2026-01-01T05:00 it"],
  );
});

test("a handler can say where it runs", () => {
  const { node } = diaryAt("2026-01-01T00:00Z");
  assert.deepEqual(node.value("diary.where"), {
    node: "a",
    service: "diary",
    address: "a/diary",
    node2: "a",
    service2: "diary",
  });
});
