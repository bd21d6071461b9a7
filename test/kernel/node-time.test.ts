/**
 * Goal: whatever the machine's clock says, timers are never early, `now()` never goes back and comes to the right time, keys hold for a day, and
 * errors do not add up from start to start (fault 23). Method: a simulated node whose machine's clock is wrong, is set, and begins anew with
 * each start of the machine; true time is the world's.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { generator } from "../lib/random.ts";
import { TestWorld, type TestNode } from "../lib/test-world.ts";
import { appOf, Clock, Counter } from "../lib/services.ts";

const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);
const second = 1_000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;
const year = 365 * day;

const clockApp = appOf({ clock: Clock, counter: Counter });

/** A machine with a node on it. */
class Machine {
  readonly test = new TestWorld();
  readonly node: TestNode;
  #boots = 0;
  readonly #due = new Map<string, number>();
  /** How late the latest timer was. */
  latestMs = 0;
  #lastNow = 0;
  /** Timers that were looked at when they had fired. */
  #seen = 0;

  constructor(offMs = 0) {
    this.node = this.test.node("a", clockApp);
    this.test.pass(50);
    this.test.world.crash(this.node.node, "none");
    // Born on this machine.
    this.node.node.durable.length = 0;
    this.node.node.wallOffsetMs = offMs;
    this.boot(0);
    this.#world.afterStep = () => this.#look();
  }

  get #world() {
    return this.test.world;
  }

  /** The machine's clock is set to be so wrong. */
  setClock(offMs: number): void {
    this.node.node.wallOffsetMs = offMs;
  }

  /** The process ends and starts again; the machine runs on. */
  restart(downMs: number, offMs = this.node.node.wallOffsetMs): void {
    this.#world.crash(this.node.node, "none");
    this.#world.nowMs += downMs;
    this.setClock(offMs);
    this.#world.start(this.node.node);
    this.run(50);
  }

  /** The machine was off for so long. */
  boot(offForMs: number, offMs = this.node.node.wallOffsetMs): void {
    if (this.node.node.kernel !== undefined) this.#world.crash(this.node.node, "none");
    this.#world.nowMs += offForMs;
    this.node.node.boot = { name: `boot ${++this.#boots}`, at: this.#world.nowMs };
    // Until the system has started.
    this.#world.nowMs += 20 * second;
    this.setClock(offMs);
    this.#world.start(this.node.node);
    this.run(50);
  }

  run(ms: number): void {
    this.test.pass(ms);
  }

  /** Busy: something happens each second, as on a node that is used. */
  work(ms: number): void {
    for (let passed = 0; passed < ms; passed += Math.max(second, Math.floor(ms / 200))) {
      this.run(Math.min(ms, Math.max(second, Math.floor(ms / 200))));
      this.now();
    }
  }

  timer(name: string, ms: number): void {
    this.node.call("clock.schedule", [ms, name]);
    this.#due.set(name, this.#world.nowMs - 50 + ms);
  }

  /** No timer has fired before its time. */
  #look(): void {
    const { fired } = this.node.service<Clock>("clock");
    for (const { name } of fired.slice(this.#seen)) {
      const lateMs = this.#world.nowMs - this.#due.get(name)!;
      assert.ok(lateMs >= 0, `${name} fired ${-lateMs} ms early`);
      this.latestMs = Math.max(this.latestMs, lateMs);
    }
    this.#seen = fired.length;
  }

  get waiting(): string[] {
    return [...this.node.kernel.state.timers.values()].map(({ args }) => args[0] as string);
  }

  /** How far node time is ahead of true time. */
  now(): number {
    const now = this.node.value("clock.now") as number;
    assert.ok(now >= this.#lastNow, `now() went back by ${this.#lastNow - now} ms`);
    this.#lastNow = now;
    return now - this.#world.nowMs + 50;
  }

  pay(): number {
    return this.node.call("counter.add", [], { key: "invoice" }).value as number;
  }

  get notes(): string {
    return this.node.node.notes.map(({ message }) => message).join("\n");
  }
}

const inWords = (ms: number): string => (ms === 0 ? "right" : `${ms > 0 ? "+" : ""}${ms / hour} h`);

/** For each run of the process: how wrong the clock is when the process starts, and a moment later. */
const stories: readonly (readonly (readonly [number, number])[])[] = [
  [[0, 0], [-hour, -hour], [0, 0]],
  [[0, 0], [-year, -year], [0, 0]],
  [[0, 0], [-year, 0], [0, 0]],
  [[0, 0], [year, 0], [0, 0]],
  [[0, 0], [hour, 0], [hour, 0], [hour, 0]],
  [[0, 0], [-5 * hour, 0], [-5 * hour, 0], [-5 * hour, 0]],
]; // biome-ignore format: a table

for (const story of stories) {
  const title = story.map(([at, later]) => (at === later ? inWords(at) : `${inWords(at)}, then ${inWords(later)}`));
  test(`F23: a process that is started again while its machine runs knows how long it was down, whatever the wall clock says: ${title.join(" | ")}`, () => {
    const machine = new Machine();
    machine.timer("half an hour", hour / 2);
    machine.timer("30 days", 30 * day);
    assert.equal(machine.pay(), 1);
    for (const [at, later] of story) {
      machine.restart(10 * second, at);
      machine.run(300);
      machine.setClock(later);
      machine.run(700);
      assert.ok(Math.abs(machine.now()) < 100, `now() is off by ${machine.now()} ms`);
    }
    assert.deepEqual(machine.waiting, ["half an hour", "30 days"]);
    assert.equal(machine.pay(), 1, "the key holds");
    machine.run(hour / 2);
    machine.run(30 * day);
    assert.deepEqual(machine.waiting, []);
    assert.ok(machine.latestMs < second, `${machine.latestMs} ms late`);
  });
}

test("F23: a clock that was wrong at birth and is set: now() follows within seconds, timers keep the time they had left", () => {
  const machine = new Machine(-year);
  assert.ok(Math.abs(machine.now() + year) < 100);
  machine.timer("a minute", minute);
  machine.timer("a day", day);
  assert.equal(machine.pay(), 1);
  machine.run(10 * second);
  machine.setClock(0);
  machine.work(12 * second);
  assert.ok(Math.abs(machine.now()) < 100, `${machine.now()} ms`);
  assert.match(machine.notes, /the machine's clock was set: this\.turn\.now\(\) went forward by 365 d/);
  assert.deepEqual(machine.waiting, ["a minute", "a day"]);
  machine.run(minute);
  assert.deepEqual(machine.waiting, ["a day"]);
  machine.restart(minute);
  assert.equal(machine.pay(), 1, "the key holds");
  machine.run(day);
  assert.deepEqual(machine.waiting, []);
  assert.ok(machine.latestMs < 2 * second, `${machine.latestMs} ms late`);
});

test("F23: a timer by the calendar keeps its time of day when the clock is set", () => {
  const machine = new Machine(-hour);
  machine.node.call("clock.every", [{ cron: "0 18 * * *" }, "daily"]);
  machine.run(10 * second);
  machine.setClock(0);
  machine.work(12 * second);
  assert.ok(Math.abs(machine.now()) < 100);
  const [timer] = machine.node.kernel.state.timers.values();
  assert.equal(new Date(timer!.dueAt).toISOString().slice(11, 16), "18:00");
});

test("F23: a clock that is set back: now() never goes back, is slower until it is right, over restarts too, and says so", () => {
  const machine = new Machine(hour);
  machine.run(minute);
  machine.setClock(0);
  machine.run(second);
  machine.work(10 * hour);
  const ahead = machine.now();
  assert.ok(ahead > 0.4 * hour && ahead < 0.6 * hour, `${ahead / hour} h ahead`);
  machine.restart(second);
  machine.work(11 * hour);
  assert.ok(Math.abs(machine.now()) < second, `${machine.now()} ms`);
  assert.match(
    machine.notes,
    /set back: this\.turn\.now\(\) is 1 h ahead of it and never goes back, but runs 5 % slower/,
  );
  const timer = 20 * minute;
  machine.timer("after it", timer);
  machine.run(timer);
  assert.deepEqual(machine.waiting, []);
});

test("F23: a clock a year ahead at one start of the machine and right at the next: keys hold, timers count, and a note says what now() is", () => {
  const machine = new Machine();
  machine.boot(minute, year);
  assert.equal(machine.pay(), 1);
  machine.work(hour);
  machine.boot(minute, 0);
  assert.match(machine.notes, /the machine's clock is 365 d behind this node's time, which never goes back/);
  machine.work(hour);
  machine.boot(minute, 0);
  machine.work(hour);
  assert.equal(machine.pay(), 1, "the key holds");
  machine.timer("an hour", hour);
  machine.run(30 * minute);
  machine.boot(20 * minute, 0);
  machine.run(11 * minute);
  assert.deepEqual(machine.waiting, []);
});

test("F23: a hardware clock that is an hour ahead at each start of the machine, until the network sets it: what is left of a timer stays right", () => {
  const machine = new Machine();
  machine.timer("30 days", 30 * day);
  for (let i = 0; i < 20; i++) {
    // The first time nothing tells that the clock is wrong.
    if (i > 0) machine.timer(`half an hour ${i}`, hour / 2);
    machine.boot(minute, hour);
    machine.work(30 * second);
    machine.setClock(0);
    machine.work(hour);
    assert.deepEqual(machine.waiting, ["30 days"]);
    assert.ok(machine.now() <= hour, `now() is ${machine.now() / hour} h ahead after ${i + 1} starts`);
  }
  machine.work(29 * day);
  assert.deepEqual(machine.waiting, ["30 days"]);
  machine.work(day);
  assert.deepEqual(machine.waiting, []);
  assert.ok(machine.latestMs < 2 * hour, `${machine.latestMs / hour} h late`);
  assert.ok(Math.abs(machine.now()) < 3 * second);
});

test("F23: where the hardware clock was wrong once, what was due while the machine was off waits until the clock is set, or for two minutes", () => {
  const machine = new Machine();
  machine.boot(minute, hour);
  machine.work(30 * second);
  machine.setClock(0);
  machine.work(minute);
  machine.timer("ten minutes", 10 * minute);
  machine.boot(20 * minute, 0);
  machine.work(90 * second);
  assert.deepEqual(machine.waiting, ["ten minutes"]);
  machine.work(15 * second);
  assert.deepEqual(machine.waiting, []);
  // By now it is known to be right.
  machine.timer("ten minutes more", 10 * minute);
  machine.boot(20 * minute, 0);
  machine.work(second);
  assert.deepEqual(machine.waiting, []);
});

test("F23: a machine without a hardware clock, which goes on where it stopped until the network sets it: nights count", () => {
  const machine = new Machine();
  let behind = 0;
  machine.timer("10 days", 10 * day);
  for (let i = 0; i < 9; i++) {
    const night = 12 * hour;
    behind = -night;
    machine.boot(night, behind);
    machine.run(30 * second);
    machine.setClock(0);
    machine.work(12 * hour);
    assert.ok(Math.abs(machine.now()) < 3 * second, `now() is off by ${machine.now()} ms`);
  }
  machine.work(2 * day);
  assert.deepEqual(machine.waiting, []);
  // The first night may be missing: nothing told by then that the clock gets right.
  assert.ok(machine.latestMs < 13 * hour, `${machine.latestMs / hour} h late`);
});

test("F23: a clock that was behind for a whole run of the machine, and is right after the next start: no timer is early", () => {
  for (const offMs of [-hour, -year]) {
    const machine = new Machine();
    machine.timer("half an hour", hour / 2);
    machine.timer("30 days", 30 * day);
    machine.boot(minute, offMs);
    machine.work(10 * minute);
    machine.boot(minute, 0);
    machine.work(10 * minute);
    assert.deepEqual(machine.waiting, ["half an hour", "30 days"]);
    assert.ok(Math.abs(machine.now()) < 3 * second, `now() is off by ${machine.now()} ms`);
    machine.run(12 * minute);
    assert.deepEqual(machine.waiting, ["30 days"]);
  }
});

test("F23: whatever happens to the clock while the machine runs, timers are on time, now() never goes back and comes to the right time", () => {
  for (let seed = 1; seed <= 40 * effort; seed++) {
    const random = generator(seed);
    const machine = new Machine([0, -year, hour][random(3)]!);
    const errors = [0, 0, hour, -hour, 3 * second, year, -year];
    for (let i = 0, timers = 0; i < 40; i++) {
      const what = random(6);
      if (what === 0) machine.restart(random(10 * minute), errors[random(errors.length)]!);
      else if (what === 1) machine.setClock(errors[random(errors.length)]!);
      else if (what === 2) machine.timer(`${timers++}`, random(20 * minute));
      else machine.run(random(random(2) === 0 ? minute : 10 * second));
      machine.now();
    }
    machine.setClock(0);
    machine.work(12 * second);
    const off = machine.now();
    assert.ok(off > -3 * second, `seed ${seed}: now() is ${-off} ms behind`);
    machine.run(30 * minute);
    assert.deepEqual(machine.waiting, [], `seed ${seed}`);
    // Slower by a twentieth while it was ahead, and away at most ten minutes.
    assert.ok(machine.latestMs < 15 * minute, `seed ${seed}: ${machine.latestMs} ms late`);
  }
});
