import assert from "node:assert/strict";
import { test } from "node:test";
import { always, call, check, violationInWords, world } from "maceken/check";
import { startSystem } from "maceken/testing";
import orders, { type Customer } from "./orders.ts";
import stock, { type Stock } from "./stock.ts";

// Runs both nodes in memory. Time passes only in `system.advance("1 min")`.
test("an order is placed, also if its node is killed while the stock answers", async () => {
  await using system = await startSystem({ orders, stock });
  const placing = system.client("orders/customers")("ann").place("apples", 2);
  await system.waitUntil(() => system.read("stock/stock").left("apples") === 98);
  system.crash("orders");
  await system.advance("1 s");
  assert.equal(await placing, 1);
});

test("each customer has a list of their own orders, which follows their changes", async () => {
  await using system = await startSystem({ orders, stock });
  const customer = system.client("orders/customers");
  for (let count = 1; count <= 6; count++) await customer("ann").place("apples", count);
  await customer("ben").place("pears", 1);
  await system.client("orders/orders")("ann", "1").ship();

  const { rows, next } = await customer("ann").latest();
  assert.deepEqual(rows.map(({ id }) => id), ["6", "5", "4", "3", "2"]);
  assert.deepEqual((await customer("ann").latest(next)).rows, [{ id: "1", text: "1 × apples", isShipped: true }]);
});

// Tries every order in which the messages can arrive.
test("each order takes its apples from the stock, and never more than there are", async () => {
  const customer = call<typeof Customer>("orders/customers");
  const ann = customer("ann");
  const ben = customer("ben");
  const shop = world({
    nodes: { orders, stock },
    clients: { ann: [ann.place("apples", 60), ann.place("apples", 30)], ben: [ben.place("apples", 60)] },
    properties: [
      always("what was placed is missing in the stock", (nodes) => {
        const customers = nodes.services<Customer>("customers");
        const left = nodes.service<Stock>("stock/stock")!.left("apples");
        return left >= 0 && (!nodes.isQuiet || customers.reduce((sum, { items }) => sum + items, left) === 100);
      }),
    ],
  });
  const { violation } = await check(shop);
  assert.ok(violation === undefined, violation && violationInWords(violation));
});
