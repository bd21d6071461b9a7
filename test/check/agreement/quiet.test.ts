/**
 * Goal: `isQuiet` and "everything pending finishes" mean the same to `check` and to `simulate`, also beside periodic timers. Method: a
 * table of worlds, each with the verdict that both must give.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { always, call, check, world, type WorldOptions } from "#maceken/check/check.js";
import { app, effect, type Messages, ref, Service } from "#maceken/index.js";
import { simulate } from "#maceken/sim/sim.js";

const [second, day] = [1_000, 86_400_000];
const effects = { pay: effect(async () => {}) };

class Desk extends Service<typeof effects> {
  static readonly messages: Messages<Desk> = { drop: true, wait: true, start: true, pay: true, ping: true };
  items: number[] = [];
  event = this.turn.event();
  isLate = false;
  readonly keepsMs: number;

  constructor({ beatMs, sweepMs, keepsMs, pings }: Timers) {
    super();
    this.keepsMs = keepsMs ?? 0;
    if (beatMs !== undefined) this.turn.every(this.beat, beatMs, pings === true);
    if (sweepMs !== undefined) this.turn.every(this.sweep, sweepMs);
  }

  private beat(pings: boolean): void {
    if (pings) void ref<Desk>("b/desk").ping();
  }

  ping(): void {}

  private sweep(): void {
    this.items = this.items.filter((at) => this.keepsMs > 0 && this.turn.now() < at + this.keepsMs);
    this.event.resolve();
    this.event = this.turn.event();
  }

  drop(): void {
    this.items.push(this.keepsMs > 0 ? this.turn.now() : 0);
  }

  async wait(): Promise<void> {
    await this.event;
  }

  start(): void {
    void ref<Desk>("a/desk").wait();
  }

  async pay(): Promise<void> {
    try {
      await this.turn.within("30 s", this.turn.outside("pay"));
    } catch (error) {
      this.isLate = (error as { code?: string }).code === "MK_TIMED_OUT";
    }
  }
}

interface Timers {
  readonly beatMs?: number;
  readonly sweepMs?: number;
  readonly keepsMs?: number;
  /** The heartbeat goes to a second node. */
  readonly pings?: true;
}

const desk = call<Desk>("a/desk");
const swept = always("all is swept", (view) => !view.isQuiet || view.service<Desk>("a/desk")!.items.length === 0);
const inTime = always("it pays in time", (view) => !view.service<Desk>("a/desk")!.isLate);
const ends = "everything pending finishes";
const dropping = { clients: { ann: [desk.drop()] }, properties: [swept] };
const waiting = { clients: { ann: [desk.wait(), desk.wait()] } };
const starting = { clients: { ann: [desk.start()] } };

const cases: readonly (readonly [string, Timers, Omit<WorldOptions, "nodes">, violated?: string])[] = [
  ["something is left, and no timer", {}, dropping, swept.name],
  ["something is left beside a nightly report", { beatMs: day }, dropping, swept.name],
  ["something is left beside a heartbeat to another node", { beatMs: second, pings: true }, dropping, swept.name],
  ["a sweeper takes it", { sweepMs: second }, dropping],
  ["a nightly sweeper takes it, beside a heartbeat", { beatMs: second, sweepMs: day, pings: true }, dropping],
  ["a sweeper takes it after a month", { sweepMs: 60 * second, keepsMs: 30 * day }, dropping],
  [
    "something is left while a client may wait",
    {},
    { clients: { ann: [desk.drop(), desk.wait()] }, properties: [swept], mayWaitForever: true },
    swept.name,
  ],
  ["a client waits for ever", {}, waiting, ends],
  ["a client waits for ever beside a heartbeat", { beatMs: second }, waiting, ends],
  ["a periodic timer answers a client", { sweepMs: second }, waiting],
  ["a weekly timer answers a client", { beatMs: second, sweepMs: 7 * day }, waiting],
  ["a handler waits for ever", {}, starting, ends],
  ["a handler waits for ever beside a heartbeat", { beatMs: second, pings: true }, starting, ends],
  ["a handler may wait for ever", { beatMs: second }, { ...starting, mayWaitForever: true }],
  ["a nightly timer lets a handler go on", { sweepMs: day }, starting],
  ["an effect takes longer than its limit", {}, { clients: { ann: [desk.pay()] }, properties: [inTime] }, inTime.name],
];

for (const [title, timers, options, violated] of cases)
  test(`${title}: both find ${violated === undefined ? "nothing" : "it"}`, async () => {
    const appWith = (own: Timers) =>
      app({ version: 1 })
        .service("desk", () => new Desk(own))
        .outside(effects);
    const definition = world({ nodes: { a: appWith(timers), ...(timers.pings && { b: appWith({}) }) }, ...options });
    const checked = await check(definition, { maxStates: 1_000 });
    assert.equal(checked.violation?.property, violated, `check: ${checked.violation?.what}`);
    const seeds = violated === undefined ? 2 : violated === inTime.name ? 60 : 1;
    const { violation } = await simulate(definition, { seeds, shrink: false, settleMs: 60_000 });
    assert.equal(violation?.property, violated, `simulate: ${violation?.what}`);
  });
