/** Goal: the overview reports a job whose message gets no answer, as it reports a handler. Method: a kernel, looked at a minute later. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, type Messages, ref, Service } from "#maceken/index.js";
import { attentionOf } from "#maceken/node/operators/attention.js";
import { FailingHandlers } from "#maceken/node/watching/turn-stopwatch.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

const effects = { listen: effect(async () => null) };

class Lab extends Service {
  static readonly messages: Messages<Lab> = { analyse: true };
  readonly signature = this.turn.event();
  async analyse() {
    await this.signature;
  }
}

class Order extends Service<typeof effects> {
  static readonly messages: Messages<Order> = { place: true };
  constructor(_id: string) {
    super();
  }
  place(how: string) {
    void this.work(how);
  }
  private async work(how: string) {
    if (how === "call") await ref<Lab>("node/lab").analyse();
    else if (how === "effect") await this.turn.outside("listen");
    else await this.turn.sleep("1 d");
  }
}

class Parcel extends Service<typeof effects> {
  static readonly messages: Messages<Parcel> = { send: true };
  constructor(_id: string) {
    super();
  }
  async send() {
    await this.turn.outside("listen");
  }
}

for (const sleeps of [false, true])
  test(`jobs of ${sleeps ? "sleeping" : "awake"} keys that have long waited for an answer share one notice`, async () => {
    const clinic = app({ version: 1 }).service("lab", () => new Lab());
    const withOrders = clinic.keyed("orders/:id", Order, { history: "1 d" }).outside(effects);
    const node = new KernelOnFiles(withOrders, { sleepsNow: () => sleeps });
    for (const [id, how] of ["call", "call", "effect", "sleep"].entries()) node.call(`orders.--${id}.place`, [how]);
    const { kernel } = node;
    assert.equal(kernel.state.keyed!.has("orders.--0"), !sleeps);
    const watch = { lately: [], failing: new FailingHandlers() };
    const watched = { kernel: kernel.view, watch, refuses: () => undefined, figures: () => ({}), directory: undefined };
    assert.deepEqual(await attentionOf(watched, kernel.clock.now), []);
    const [notice, ...others] = await attentionOf(watched, kernel.clock.now + 60_000);
    assert.deepEqual([notice!.what, notice!.timelineOf, others], ["orders.--0 waits", "orders.--0", []]);
    assert.match(
      notice!.why,
      /^for reply of node\/lab.analyse \(Order.work, .*; it is one of 2 calls of Order.work that wait$/,
    );
  });

for (const sleeps of [false, true])
  test(`of ${sleeps ? "sleeping" : "awake"} keys that wait, the notice names the one that fails`, async () => {
    const depot = app({ version: 1 }).keyed("parcels/:id", Parcel).outside(effects);
    const node = new KernelOnFiles(depot, { sleepsNow: () => sleeps });
    node.ask("parcels.--slow.send");
    node.settle();
    node.hangEffects();
    node.pass(1_000);
    node.ask("parcels.--failing.send");
    node.settle();
    node.failEffect(3_600_000);
    const { kernel } = node;
    const watch = { lately: [], failing: new FailingHandlers() };
    const watched = { kernel: kernel.view, watch, refuses: () => undefined, figures: () => ({}), directory: undefined };
    const notice = (await attentionOf(watched, kernel.clock.now + 60_000)).find(({ see }) => see === "calls");
    assert.equal(notice!.what, "parcels.--failing.send waits");
    assert.match(notice!.why, /it is one of 2 calls of /);
  });
