/**
 * Goal: work that never ends is reported with its handlers, and work that ends is not. Method: a service that goes round in
 * several ways, a given number of times or for ever, under a low limit.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, ref, Service, type Messages } from "maceken";
import { call, simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { appOf } from "../lib/services.ts";
import { until } from "../lib/until.ts";

/** With a negative count, each goes on for ever. */
class Wheel extends Service {
  static readonly messages: Messages<Wheel> = { ping: true, spin: true, tick: true, poll: true };

  ping(left: number): void {
    if (left !== 0) ref<Wheel>(this.turn.self.node === "a" ? "b/wheel" : "a/wheel").ping(left - 1);
  }
  spin(left: number): void {
    if (left !== 0) ref<Wheel>("a/wheel").spin(left - 1);
  }
  tick(left: number, ms = 0): void {
    if (left !== 0) this.turn.schedule(this.tick, ms, left - 1, ms);
  }
  async poll(left: number): Promise<void> {
    for (let i = left; i !== 0; i--) await ref<Wheel>("a/wheel").spin(0);
  }
}

/** Its work ends, but takes more than three seconds on any machine. */
class Worker extends Service {
  static readonly messages: Messages<Worker> = { fanOut: true, sleepInRounds: true, work: true };

  constructor(_id: string) {
    super();
  }
  async fanOut(count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, (_, id) => ref(Worker, `${id}`).work()));
  }
  async sleepInRounds(count: number): Promise<void> {
    for (let round = 0; round < count; round++) {
      await ref(Worker, "child").work();
      await this.turn.sleep("1 min");
    }
  }
  work(): void {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 12);
  }
}

const wheels = appOf({ wheel: Wheel });
const nodes = { a: wheels, b: wheels };
const maxTurnsInARow = 400;
const handlers = {
  spin: /a\/wheel\.spin/,
  tick: /a\/wheel\.tick/,
  poll: /wheel\.poll.*wheel\.spin|wheel\.spin.*wheel\.poll/,
};

describe("startSystem", () => {
  for (const [method, message] of Object.entries({ ...handlers, ping: /a\/wheel\.ping, b\/wheel\.ping$/ }))
    test(`names the handlers of an endless ${method}`, async () => {
      await using system = await startSystem(nodes, { maxTurnsInARow });
      await assert.rejects(system.client("a/wheel")[method as "spin"](-1), {
        code: "MK_TIMED_OUT",
        message,
        remedy: /maxTurnsInARow/,
      });
    });

  test("counts neither the calls of the test nor turns between which time passes", async () => {
    await using system = await startSystem(nodes, { maxTurnsInARow });
    const wheel = system.client("a/wheel");
    for (const _ of [1, 2]) await wheel.ping(300);
    await Promise.all(Array.from({ length: 500 }, () => wheel.spin(0)));
    await wheel.tick(1_000, 1);
    await system.advance("2 s");
  });

  test("says after some seconds what keeps it busy, and goes on", async ({ mock }) => {
    const write = mock.method(process.stderr, "write", () => true);
    await using system = await startSystem(nodes);
    const spinning = system.client("a/wheel").ping(-1);
    await until("the notice", () => write.mock.callCount() > 0);
    assert.match(
      String(write.mock.calls[0]!.arguments[0]),
      /livelock\?.*no time has passed.*a\/wheel\.ping, b\/wheel\.ping/,
    );
    system.partition("a", "b");
    await spinning;
  });

  for (const method of ["fanOut", "sleepInRounds"] as const)
    test(`does not suspect a livelock in a slow ${method}`, async ({ mock }) => {
      const write = mock.method(process.stderr, "write", () => true);
      const a = app({ version: 1 }).keyed("workers/:id", Worker);
      await using system = await startSystem({ a });
      const working = system.client("a/workers")("parent")[method](300);
      await system.advance("1 d");
      await working;
      assert.equal(write.mock.callCount(), 1);
      const notice = String(write.mock.calls[0]!.arguments[0]);
      assert.match(notice, /still at work.*a\/workers\//);
      assert.doesNotMatch(notice, /livelock/);
    });

  test("refuses a limit that is none", async () => {
    for (const limit of [0, Number.NaN, "5"])
      await assert.rejects(startSystem(nodes, { maxTurnsInARow: limit as number }), { code: "MK_USAGE" });
  });
});

describe("simulate", () => {
  const run = (made: ReturnType<ReturnType<typeof call<Wheel>>["spin"]>) =>
    simulate(world({ nodes, clients: { ann: [made] } }), { seeds: 3, maxTurnsInARow });
  const wheel = call<Wheel>("a/wheel");

  for (const [method, message] of Object.entries(handlers))
    test(`names the handlers of an endless ${method}`, async () => {
      assert.match((await run(wheel[method as "spin"](-1))).violation?.what ?? "", message);
    });

  test("says once that messages go round between nodes", async ({ mock }) => {
    const write = mock.method(process.stderr, "write", () => true);
    const { violation } = await simulate(world({ nodes, clients: { ann: [wheel.ping(-1)] } }), { seeds: 2 });
    assert.equal(violation, undefined);
    assert.equal(write.mock.callCount(), 1);
    assert.match(String(write.mock.calls[0]!.arguments[0]), /livelock\?.*a\/wheel\.ping, b\/wheel\.ping/);
  });

  test("accepts long work that takes time", async () => {
    for (const made of [wheel.tick(600, 1), wheel.ping(600)]) assert.equal((await run(made)).violation, undefined);
  });
});
