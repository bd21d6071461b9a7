/**
 * Goal: what a node gives to a program outside of turns belongs to the program, and what it gets belongs to the node.
 * Method: programs that change everything they are given, and everything that they gave.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  app,
  effect,
  Rejection,
  Service,
  type EffectContext,
  type MaceNode,
  type Messages,
  type Outcome,
} from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

interface Order {
  id: string;
  lines: Map<string, number>;
  at: Date;
  code: Uint8Array;
  receipt?: string;
  self?: Order;
}

let charges = 0;
let isBusy = false;
let failsNext = false;
const soldOut = new Rejection("sold out", { asked: [] as string[] });
const results: Order[] = [];

/** Changes all of the order, and gives it back. */
function charge(order: Order): Order {
  charges++;
  assert.equal(order.receipt, undefined, "a try gets what the handler gave");
  order.receipt = `receipt of ${order.id}`;
  order.lines.set("postage", 1);
  order.at.setTime(7);
  order.code[0] = 9;
  if (order.self !== undefined) order.self.id += "!";
  if (isBusy) {
    isBusy = false;
    throw new Error("busy");
  }
  results.push(order);
  return order;
}

function refuse(item: string): never {
  soldOut.details.asked.push(item);
  throw soldOut;
}

const effects = {
  charge: effect(async (_: EffectContext, order: Order) => charge(order), { retryDelayMs: 1 }),
  plain: ([order]: [Order]) => charge(order),
  empty: (args: unknown[]) => args.splice(0).length,
  refuse: (args: [string]) => refuse(args[0]),
  unsendable: effect(
    (_: EffectContext) => {
      charges++;
      return {
        get total(): number {
          throw new Error("no total");
        },
      };
    },
    { retryDelayMs: 1 },
  ),
};

class Shop extends Service<typeof effects> {
  static readonly messages: Messages<Shop> = {
    pay: true,
    refused: true,
    unsendable: true,
    empty: true,
    later: true,
    all: true,
    visit: true,
    log: true,
    fail: true,
  };
  readonly orders: Order[] = [];
  readonly visitors: object[] = [];
  readonly refusals: Rejection[] = [];

  async pay(how: "charge" | "plain", id: string): Promise<Order> {
    const order: Order = { id, lines: new Map([["pears", 3]]), at: new Date(5), code: new Uint8Array(4) };
    order.self = order;
    this.orders.push(await this.turn.outside(how, order), order);
    return this.orders.at(-2)!;
  }
  async refused(item: string): Promise<unknown> {
    try {
      return await this.turn.outside("refuse", item);
    } catch (error) {
      this.refusals.push(error as Rejection);
      return this.refusals.map(({ details }) => details);
    }
  }
  async unsendable(): Promise<void> {
    await this.turn.outside("unsendable");
  }
  async empty(): Promise<number> {
    return this.turn.outside("empty", 1, 2);
  }
  later(): void {
    const order: Order = { id: "late", lines: new Map(), at: new Date(5), code: new Uint8Array(4) };
    this.turn.when(this.turn.outside("plain", order), this.paid);
  }
  private paid({ value }: Outcome<Order>): void {
    value!.id += " once";
    if (failsNext) {
      failsNext = false;
      throw new Error("once more");
    }
    this.orders.push(value!);
  }
  all(): Order[] {
    return this.orders;
  }
  visit(): number {
    const user = this.turn.sender.user as { visits?: number };
    user.visits = (user.visits ?? 0) + 1;
    this.visitors.push(user);
    return user.visits;
  }
  log(): void {
    const order = { id: "logged", card: "4711" };
    this.turn.log.warn("ordered", { order });
    this.visitors.push(order);
    order.id = "changed afterwards";
  }
  fail(): never {
    throw new Rejection("no", { list: [1] });
  }
}

const shopApp = app({ version: 1 })
  .service("shop", () => new Shop())
  .outside(effects);

const paid = (id: string): Order => {
  const order: Order = {
    id: `${id}!`,
    lines: new Map([
      ["pears", 3],
      ["postage", 1],
    ]),
    at: new Date(7),
    code: new Uint8Array([9, 0, 0, 0]),
  };
  order.self = order;
  order.receipt = `receipt of ${id}`;
  return order;
};

const startShop = () =>
  started(shopApp, {
    http: anyPort,
    onNote: (note) => {
      const { order } = (note.fields ?? {}) as { order?: { card?: string } };
      delete order?.card;
    },
  });

type Client = Record<string, (...args: unknown[]) => Promise<any>>;
const clientOf = (node: Pick<MaceNode<unknown>, "client">, options?: object): Client =>
  node.client("shop" as never, options) as unknown as Client;

/** The same with a node's effects and with a test's fakes. */
async function paysOnce(shop: Client, timePasses?: () => Promise<unknown>): Promise<void> {
  for (const how of ["charge", "plain"]) {
    for (const fails of [false, true]) {
      charges = 0;
      isBusy = fails;
      results.length = 0;
      const paying = shop.pay(how, how);
      if (fails) await timePasses?.();
      assert.deepEqual(await paying, paid(how));
      assert.equal(charges, fails ? 2 : 1);
      for (const result of results) result.lines.clear();
    }
  }
  const [order, given] = (await shop.all()) as [Order, Order];
  assert.deepEqual(order, paid("charge"));
  assert.deepEqual([given.receipt, given.lines.size, given.at.getTime(), given.code[0]], [undefined, 1, 5, 0]);
  soldOut.details.asked.length = 0;
  assert.deepEqual(await shop.refused("pears"), [{ asked: ["pears"] }]);
  assert.deepEqual(await shop.refused("figs"), [{ asked: ["pears"] }, { asked: ["pears", "figs"] }]);
}

test("effects may change their arguments, their results and what they have thrown", async () => {
  const { node } = await startShop();
  const shop = clientOf(node);
  await paysOnce(shop);
  assert.equal(await shop.empty(), 2);
});

test("so may fakes", async () => {
  const fakes = { charge, plain: charge, refuse, empty: () => 0, unsendable: () => 0 };
  const system = await startSystem({ shop: shopApp }, { effects: { shop: fakes as never } });
  await paysOnce(system.client("shop/shop") as unknown as Client, () => system.advance("1 s"));
  await system.stop();
});

test("an effect whose result cannot be sent is not repeated: its work is done", async () => {
  const { node } = await startShop();
  charges = 0;
  await assert.rejects(clientOf(node).unsendable(), /failed 1 time: no total/);
  assert.equal(charges, 1);
});

test("a continuation that is tried again gets the result as it was", async () => {
  const { node } = await startShop();
  const shop = clientOf(node);
  failsNext = true;
  await shop.later();
  await until("the order", async () => ((await shop.all()) as unknown[]).length > 0);
  assert.equal(((await shop.all()) as Order[])[0]!.id, "late once");
});

test("callers may change what they got, also for a key, and the user whom they gave", async () => {
  const { node } = await startShop();
  const keyed = clientOf(node, { idempotencyKey: "k" });
  const first = await keyed.pay("plain", "x");
  first.lines.clear();
  first.id = "changed";
  assert.deepEqual(await keyed.pay("plain", "x"), paid("x"));
  const refused = clientOf(node, { idempotencyKey: "l" });
  for (let i = 0; i < 2; i++)
    await assert.rejects(refused.fail(), (error: Rejection<{ list: number[] }>) => {
      assert.deepEqual(error.details, { list: [1] });
      return error.details.list.push(2) === 2;
    });
  const asAnn = clientOf(node, { user: { id: "ann" } });
  assert.deepEqual([await asAnn.visit(), await asAnn.visit()], [1, 1]);
});

test("a note has its fields as they were, and may be changed", async () => {
  const { node, notes } = await startShop();
  const shop = clientOf(node);
  await shop.log();
  const { fields } = notes.find(({ message }) => message === "ordered")!;
  assert.deepEqual(fields, { order: { id: "logged" } });
  assert.deepEqual(await shop.all(), []);
});
