import assert from "node:assert/strict";
import { test } from "node:test";
import { startSystem } from "maceken/testing";
import shop from "./shop.ts";

// Runs the node in memory. Time passes only in `system.advance("1 min")`.
test("orders and stock are there after a crash", async () => {
  await using system = await startSystem({ shop });
  assert.equal(await system.client("shop/customers")("ann").place("apples", 2), 1);
  system.crash("shop");
  await system.advance("1 s");
  assert.equal(await system.client("shop/stock").left("apples"), 98);
  assert.equal(system.read("shop/orders")("ann", "1")?.text, "2 × apples");
});

test("each customer has a list of their own orders, which follows their changes", async () => {
  await using system = await startSystem({ shop });
  const customer = system.client("shop/customers");
  for (let count = 1; count <= 6; count++) await customer("ann").place("apples", count);
  await customer("ben").place("pears", 1);
  await system.client("shop/orders")("ann", "1").ship();

  const { rows, next } = await customer("ann").latest();
  assert.deepEqual(rows.map(({ id }) => id), ["6", "5", "4", "3", "2"]);
  assert.deepEqual((await customer("ann").latest(next)).rows, [{ id: "1", text: "1 × apples", isShipped: true }]);
});
