/**
 * Goal: an async handler survives a crash at every boundary, and every call that it makes happens once. Method: a purchase over two nodes with replies, a
 * durable timer, an effect, parallel calls and a caught rejection; the run is repeated with a crash of either node before every
 * effect of its kernel, for every outcome of the disk, and with snapshots. Each run must end as the one without a crash.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Rejection, Service, type Messages, type Ref } from "#maceken/index.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { KernelWorld } from "../lib/kernel-world/world.ts";
import type { DiskOutcome, SimulatedNode } from "../lib/kernel-world/simulated-node.ts";

class Bank extends Service {
  static readonly messages: Messages<Bank> = { hold: true, settle: true };
  readonly log: string[] = [];

  async hold(who: string, amount: number): Promise<string> {
    if (amount > 100) throw new Rejection("too much");
    this.log.push(`hold ${who} ${amount}`);
    await this.turn.sleep(20);
    this.log.push(`held ${who} ${amount}`);
    return `${who}:${amount}`;
  }
  settle(holds: string[]): number {
    return this.log.push(`settle ${holds.join(" ")}`);
  }
}

// In this world effects answer nothing.
const labels = { label: ([item]: [item: string]) => item.toUpperCase() };

class Shop extends Service<typeof labels> {
  static readonly messages: Messages<Shop> = { buy: true };
  readonly bank: Ref<Bank> = ref<Bank>("b/bank");
  readonly log: string[] = [];

  async buy(who: string): Promise<string> {
    this.log.push("begin");
    try {
      await this.bank.hold(who, 1000);
    } catch (error) {
      this.log.push((error as Error).message);
    }
    const holds = await Promise.all([1, 2].map(async (amount) => this.bank.hold(who, amount)));
    this.log.push(`held ${holds.join(" ")}`);
    await this.turn.sleep(30);
    const label = await this.turn.outside("label", who);
    this.log.push(`label ${label}`);
    try {
      return `${label} ${await this.bank.settle(holds)}`;
    } finally {
      this.log.push("end");
    }
  }
}

const shopApp = app({ version: 1 })
  .service("shop", () => new Shop())
  .outside(labels) as unknown as AppDefinition;
const bankApp = app({ version: 1 }).service("bank", () => new Bank()) as unknown as AppDefinition;

function run(
  strike?: { readonly boundary: number; readonly outcome: DiskOutcome },
  snapshots = false,
): { readonly world: KernelWorld; readonly a: SimulatedNode; readonly b: SimulatedNode } {
  const world = new KernelWorld(() => 0);
  world.crashBefore = (_, __, boundary) => (boundary === strike?.boundary ? strike.outcome : undefined);
  if (snapshots) {
    world.afterStep = (node) => {
      if (node.kernel!.executed % 3 === 0 && node.durable.length > 0 && node.effects.length === 0)
        world.takeSnapshot(node);
    };
  }
  const a = world.add("a", { app: shopApp, dials: ["b"], limits: { turnsPerStep: 1 } });
  const b = world.add("b", { app: bankApp, dials: [], limits: { turnsPerStep: 1 } });
  const ask = (): number => world.request(a, { service: "shop", method: "buy", args: ["ann"], key: "k" });
  let request = ask();
  for (let round = 0; round < 6; round++) {
    assert.ok(world.run(2000), "the world becomes quiet");
    if (a.answers.has(request)) break;
    // The same key joins the call that waits, or gets its answer again.
    request = ask();
  }
  assert.deepEqual(a.answers.get(request), [{ ok: true, value: "null 5" }]);
  return { world, a, b };
}

function check({ a, b }: ReturnType<typeof run>, what: string): void {
  const { log } = a.kernel!.state.services.get("shop") as Shop;
  assert.deepEqual(log, ["begin", "too much", "held ann:1 ann:2", "label null", "end"], what);
  // After a crash the second message may come when the first one's timer has fired.
  assert.deepEqual(
    (b.kernel!.state.services.get("bank") as Bank).log.toSorted(),
    ["held ann 1", "held ann 2", "hold ann 1", "hold ann 2", "settle ann:1 ann:2"],
    what,
  );
  for (const { kernel } of [a, b]) {
    const { calls, effects, timers, dead, suspended } = kernel!.state;
    assert.equal(
      calls.size + effects.size + timers.size + dead.size + suspended!.size,
      0,
      `${what}: nothing is left over`,
    );
  }
}

test("a crash before every effect of the kernels, every outcome of the disk", () => {
  const clean = run();
  check(clean, "without a crash");
  let struck = 0;
  for (let boundary = 0; boundary < clean.world.boundaries; boundary++) {
    for (const outcome of ["none", "first", "all"] as const) {
      const result = run({ boundary, outcome }, boundary % 2 === 0);
      check(result, `crash at ${boundary}, the disk keeps ${outcome}`);
      struck += result.a.crashes + result.b.crashes;
    }
  }
  assert.ok(struck > 100, `${struck} crashes`);
});
