/**
 * Goal: what a world can ask besides `always` and liveness is answered by `check` and `simulate` alike. Method: one small shop, with a
 * property that holds and one that does not.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  always,
  CallHistory,
  call,
  check,
  everyStep,
  linearizable,
  sometimes,
  world,
  type AnyProperty,
  type Property,
  type SequentialModel,
} from "#maceken/check/check.js";
import { app, ref, Service, type Deferred, type Timer, type Messages, type Outcome, type Ref } from "#maceken/index.js";
import { simulate } from "#maceken/sim/sim.js";
import { appOf, Recorder } from "../lib/services.ts";

class Shop extends Service {
  static readonly messages: Messages<Shop> = { order: true, cancel: true };
  readonly stock: Ref<Stock> = ref<Stock>("stock/stock");
  shipped = 0;

  order(): void {
    this.turn.when(this.stock.take(), this.taken);
  }
  cancel(): void {
    this.turn.schedule(this.refund, "1 s");
  }
  private taken({ ok }: Outcome<number>): void {
    if (ok) this.shipped++;
  }
  private refund(): void {}
}

class Stock extends Service {
  static readonly messages: Messages<Stock> = { take: true };
  left = 3;
  take(): number {
    return --this.left;
  }
}

const shop = call<Shop>("shop/shop");
const shipped = (count: number): Property =>
  sometimes(`${count} shipped`, (view) => view.service<Shop>("shop/shop")?.shipped === count);

const shopWorld = (...properties: AnyProperty[]) =>
  world({
    nodes: {
      shop: app({ version: 1 }).service("shop", () => new Shop()),
      stock: app({ version: 1 }).service("stock", () => new Stock()),
    },
    clients: { ann: [shop.order()], ben: [shop.order()] },
    properties,
  });

test("what must be reachable is reported when nothing leads there, with the handlers that never ran", async () => {
  const never = ["shop.cancel", "shop.refund"];
  const reached = await check(shopWorld(shipped(1), shipped(2)));
  assert.deepEqual([reached.end, reached.unreached, reached.neverRan], ["complete", [], never]);
  const { end, violation, ...missed } = await check(shopWorld(shipped(2), shipped(3)));
  assert.deepEqual([end, violation!.property, violation!.trace], ["violated", "3 shipped", []]);
  assert.deepEqual([missed.unreached, missed.neverRan], [["3 shipped"], never]);
  const cut = await check(shopWorld(shipped(2)), { maxDepth: 1 });
  assert.deepEqual([cut.end, cut.violation, cut.unreached], ["depth", undefined, ["2 shipped"]]);

  const simulated = await simulate(shopWorld(shipped(2), shipped(3)), { seeds: 2 });
  assert.deepEqual([simulated.violation, simulated.unreached, simulated.neverRan], [undefined, ["3 shipped"], never]);
});

test("a client's calls can depend on the answers that it got", async () => {
  const made: string[] = [];
  const shops = world({
    nodes: {
      shop: app({ version: 1 }).service("shop", () => new Shop()),
      stock: app({ version: 1 }).service("stock", () => new Stock()),
    },
    clients: {
      *ann() {
        const left = yield call<Stock>("stock/stock").take();
        made.push(String(left.value));
        if (left.value === 2) yield call<Stock>("stock/stock").take();
        else yield shop.cancel();
      },
      ben: [call<Stock>("stock/stock").take()],
    },
    properties: [sometimes("0 left", (view) => view.service<Stock>("stock/stock")?.left === 0)],
  });
  const { end, neverRan, unreached } = await check(shops);
  assert.deepEqual([end, neverRan, unreached], ["complete", ["shop.order", "shop.taken"], []]);
  assert.deepEqual(new Set(made), new Set(["1", "2"]));
  const simulated = await simulate(shops, { seeds: 10 });
  assert.deepEqual(
    [simulated.violation, simulated.neverRan, simulated.unreached],
    [undefined, ["shop.order", "shop.taken"], []],
  );
});

test("what each step does is compared with what was before", async () => {
  const atMost = (most: number): AnyProperty =>
    everyStep(
      "the stock falls slowly",
      (view) => view.service<Stock>("stock/stock")?.left ?? 3,
      (before, after) => before - after <= most,
    );
  assert.equal((await check(shopWorld(atMost(1)))).end, "complete");
  const { violation } = await check(shopWorld(atMost(0)));
  assert.equal(violation!.what, "it does not hold: 3 -> 2");
  assert.equal(violation!.trace.at(-1)!.what, "stock.take() from shop");
  const walked = await check(shopWorld(atMost(0)), { walk: { steps: 100, seed: 1 } });
  assert.equal(walked.violation!.property, "the stock falls slowly");
  assert.equal(walked.violation!.trace.length, violation!.trace.length, "a walk's trace is made shorter");
  assert.equal((await simulate(shopWorld(atMost(1)), { seeds: 20 })).violation, undefined);
  assert.match((await simulate(shopWorld(atMost(0)), { seeds: 1, shrink: false })).violation!.what, /3 -> 2/);
});

/** A register with a copy on another node. */
class Register extends Service {
  static readonly messages: Messages<Register> = { put: true, get: true, copy: true };
  value = 0;
  readonly backup: Ref<Register> = ref<Register>("backup/register");

  async put(value: number): Promise<void> {
    this.value = value;
    await this.backup.copy(value);
  }
  copy(value: number): void {
    this.value = value;
  }
  get(): number {
    return this.value;
  }
}

const register: SequentialModel<{ value: number }> = {
  start: () => ({ value: 0 }),
  calls: { put: (state, value) => void (state.value = value), get: (state) => state.value },
};

test("answers that no order of the calls explains are found, by both tools", async () => {
  const registers = (readsAt: string) => {
    const [puts, gets] = [call<Register>("primary/register"), call<Register>(`${readsAt}/register`)];
    const one = app({ version: 1 }).service("register", () => new Register());
    return world({
      nodes: { primary: one, backup: one },
      clients: { ann: [puts.put(1)], ben: [gets.get(), puts.get()], eve: [gets.get()] },
      properties: [linearizable("one register", register)],
    });
  };
  assert.equal((await check(registers("primary"))).end, "complete");
  const { violation } = await check(registers("backup"));
  assert.equal(violation?.property, "one register");
  assert.match(violation.what, /^no order of the calls explains that \w+ gets 0 from get\(\); possible: 1$/);
  assert.equal((await simulate(registers("primary"), { seeds: 20 })).violation, undefined);
  const simulated = await simulate(registers("backup"), { seed: 20, seeds: 10 });
  assert.equal(simulated.violation?.property, "one register");
});

test("calls without an answer may have happened at any time, or never", async () => {
  const history = new CallHistory();
  const answers = [undefined, 0, 1, undefined];
  const client = history.of(
    { put: async (value: number) => Promise.reject(new Error(`lost ${value}`)), get: async () => answers.shift() },
    "ann",
  );
  answers.shift();
  await assert.rejects(client.put(1), /lost 1/);
  assert.deepEqual([await client.get(), await client.get()], [0, 1]);
  assert.equal(history.unexplained(register), undefined);
  answers[0] = 0;
  await client.get();
  assert.match(history.unexplained(register)!, /ann gets 0 from get\(\); possible: 1$/);
});

class Payer extends Service {
  static readonly messages: Messages<Payer> = { buy: true };
  readonly bank: Ref<Recorder> = ref<Recorder>("bank/bank");
  buy(order: string): void {
    this.turn.when(this.bank.put(order), this.onPaid, order);
  }
  private onPaid({ ok }: Outcome<number>, order: string): void {
    if (!ok) this.buy(order);
  }
}

test("a node that goes on from a backup, or from nothing, is explored where it is asked for", async () => {
  const paying = world({
    nodes: {
      bank: appOf({ bank: Recorder }),
      shop: app({ version: 1 }).service("shop", () => new Payer()),
    },
    clients: { ann: [call<Payer>("shop/shop").buy("shoes")] },
    properties: [always("it is paid once", (view) => view.service<Recorder>("bank/bank")!.got.length < 2)],
  });
  assert.equal((await check(paying)).end, "complete");
  assert.equal((await check(paying, { faults: ["lost disk"] })).end, "complete");
  const { violation } = await check(paying, { faults: ["restored backup"] });
  assert.deepEqual(
    violation!.trace.slice(3).map(({ node, what }) => `${node}: ${what}`),
    [
      "bank: is backed up",
      "bank: is restored from its backup",
      "shop: shop.onPaid by itself",
      'bank: bank.put("shoes") from shop',
    ],
  );
});

class Queue extends Service {
  static readonly messages: Messages<Queue> = { put: true, take: true, remind: true };
  readonly items = ["a", "b", "c"];
  readonly takers: Deferred<string>[] = [];
  readonly late = new Map<string, { item: string; reminder: Timer }>();
  remind(item: string): void {
    this.late.set(item, { item, reminder: this.turn.every(this.remind, "90 s", item) });
  }
  put(item: string): void {
    this.items.splice(1, 0, item);
  }
  take(item: string): Deferred<string> {
    this.items.splice(this.items.indexOf(item), 1);
    const taker = this.turn.deferReply<string>();
    this.takers.push(taker);
    return taker;
  }
}

test("a trace shows what came into an array and what left it, and nothing of how MaceKen stores answers", async () => {
  const queue = call<Queue>("a/queue");
  const { violation } = await check(
    world({
      nodes: { a: app({ version: 1 }).service("queue", () => new Queue()) },
      clients: { ann: [queue.put("x"), queue.take("a")] },
      properties: [always("nobody takes", (view) => view.service<Queue>("a/queue")!.takers.length === 0)],
    }),
  );
  assert.deepEqual(
    violation!.trace.map(({ changes }) => changes),
    [
      [],
      ['queue.items[1]: "x", inserted'],
      ['queue.items[0]: "a", removed', "queue.takers[0]: the answer owed to a client, new"],
    ],
  );
  const { violation: late } = await check(
    world({
      nodes: { a: app({ version: 1 }).service("queue", () => new Queue()) },
      clients: { ann: [queue.remind("x")] },
      properties: [always("nothing is late", (view) => view.service<Queue>("a/queue")!.late.size === 0)],
    }),
  );
  assert.deepEqual(late!.trace[1]!.changes, [
    'queue.late.get("x"): { item: "x", reminder: the timer for remind }, new',
    "+ a timer for queue.remind, every 90 s",
  ]);
});
