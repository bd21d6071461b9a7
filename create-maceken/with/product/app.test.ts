import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { startSystem } from "maceken/testing";
import product from "./app.ts";

test("loans are atomic, and reminders survive a crash", async () => {
  const sendMail = mock.fn(async () => {});
  await using system = await startSystem(
    { product },
    { effects: { product: { sendMail } } },
  );
  const user = { id: "ann", role: "admin" } as const;
  const acme = system.client("product/orgs", { user })("acme");
  await system.client("product/contacts")("ann").set("ann@example.com");
  await acme.create();
  const drill = await acme.add("Drill");
  const saw = await acme.add("Saw");
  await acme.borrow([drill]);
  await assert.rejects(acme.borrow([saw, drill]), /taken/);
  assert.equal((await acme.items("lent")).total, 1);

  system.crash("product");
  await system.advance("8 d");
  assert.equal(sendMail.mock.callCount(), 1);
});
