/**
 * Goal: short-lived work and rows enter no index, and no reader notices the buffers. Method: a kernel without the simulator's audit of
 * lists, which would empty the buffers after each turn.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, direct, effect, list, type Messages, select, Service } from "#maceken/index.js";
import { maxBufferedEntries } from "#maceken/turn/state/index-buffer.js";
import { SortedTexts } from "#maceken/turn/state/sorted-texts.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";
import { Random } from "../lib/random.ts";
import { seed } from "../lib/seed.ts";

const effects = { step: effect(async () => null) };

class Order extends Service<typeof effects> {
  static readonly messages: Messages<Order> = {
    set: { creates: true },
    run: { creates: true },
    notify: { creates: true },
  };
  static readonly lists = { byStatus: list(({ id, status }: Order) => ({ group: [status], order: id, row: id })) };
  readonly id: number;
  status = -1;
  constructor(_shop: string, id: string) {
    super();
    this.id = Number(id);
  }
  set(status: number) {
    this.status = status;
  }
  async run() {
    for (this.status = 0; this.status < 3; this.status++) await this.turn.outside("step");
  }
  notify() {
    void this.turn.outside("step");
    this.turn.end();
  }
}

class Shop extends Service {
  static readonly messages: Messages<Shop> = { set: { creates: true }, read: { readOnly: true }, leave: true };
  constructor(_shop: string) {
    super();
  }
  set(changes: [number, number][], fails = false) {
    for (const [id, status] of changes) direct(Order, "a", `${id}`).set(status);
    if (fails) throw new Error(`undone, with ${this.read(0)}`);
    return "done";
  }
  read(status: number) {
    const group = Order.lists.byStatus(status);
    return [group.count(), select(group, {}).sum((id) => id)];
  }
  leave() {
    this.turn.erase();
  }
}

function startShop() {
  const shops = app({ version: 1 }).keyed("shops/:shop", Shop).keyed("shops/:shop/orders/:id", Order);
  const node = new KernelOnFiles(shops.outside(effects), { audit: "off" });
  node.call("shops.--a.set", [[]]);
  return node;
}

test("of a workflow that nobody watches, only the last row enters a tree", (t) => {
  const node = startShop();
  const run = (id: number) => {
    node.call(`shops.--a.--orders.--${id}.run`);
    node.finishEffects();
  };
  run(0);
  assert.deepEqual(node.call("shops.--a.read", [3]), [1, 0]);
  const { mock } = t.mock.method(SortedTexts.prototype, "add");
  for (let id = 1; id <= 10; id++) run(id);
  assert.equal(mock.callCount(), 0);
  assert.deepEqual(node.call("shops.--a.read", [3]), [11, 55]);
  assert.equal(mock.callCount(), 10);
});

test("counts and sums agree with a model, whether readers come at once or after several full buffers", () => {
  const node = startShop();
  const random = new Random(seed);
  const model = new Map<number, number>();
  for (let round = 0; round < 24; round++) {
    const keyCount = random.from([5, 2 * maxBufferedEntries]);
    for (let turns = random.from([1, 3, 40]); turns > 0; turns--) {
      const changes = Array.from({ length: 50 }, () => [random.below(keyCount), random.below(3)] as const);
      const fails = turns === 2 && random.chance(50);
      assert.equal(node.call("shops.--a.set", [changes, fails]), fails ? "MK_HANDLER_FAILED" : "done");
      if (!fails) for (const [id, status] of changes) model.set(id, status);
    }
    for (const status of [0, 1, 2]) {
      const ids = [...model.keys()].filter((id) => model.get(id) === status);
      assert.deepEqual(node.call("shops.--a.read", [status]), [ids.length, ids.reduce((sum, id) => sum + id, 0)]);
    }
  }
});

test("an erasure finds more work than a buffer holds, also that of keys which have ended", () => {
  const node = startShop();
  const count = maxBufferedEntries + 100;
  for (let id = 0; id < count; id++) node.call(`shops.--a.--orders.--${id}.${id % 2 === 0 ? "run" : "notify"}`);
  const { effects: waiting, calls, suspended, keyed } = node.kernel.state;
  assert.equal(waiting.size, count);
  node.call("shops.--a.leave");
  assert.deepEqual([waiting.size, calls.size, suspended!.size, keyed!.size], [0, 0, 0, 0]);
});
