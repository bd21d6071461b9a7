import assert from "node:assert/strict";
import { test } from "node:test";
import { startSystem } from "maceken/testing";
import shop from "./shop.ts";

// Runs the node in memory. Time passes only in `system.advance("1 min")`.
test("orders and stock are there after a crash", async () => {
  await using system = await startSystem({ shop });
  assert.equal(await system.client("shop/orders").place("apples", 2), 1);
  system.crash("shop");
  await system.advance("1 s");
  assert.equal(await system.client("shop/stock").left("apples"), 98);
});
