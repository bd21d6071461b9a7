/**
 * Goal: a retry of its caller does not run a message that an operator has dropped, whichever version the caller and the callee have.
 * That also holds for the letters that 0.8.0 has stored. Method: real processes, and the commands of each node's own version.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { olderData } from "../fixtures/older-data.ts";
import { runnableReleases } from "../fixtures/releases.ts";
import { eventually, Installation } from "../lib/installation.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const billingProgram = `
import { app, Service } from "maceken";
export class Till extends Service {
  static messages = { charge: true, repair: true, count: true };
  isRepaired = false;
  charges = 0;
  charge() {
    if (!this.isRepaired) throw new Error("a bug");
    this.charges++;
  }
  repair() { this.isRepaired = true; }
  count() { return this.charges; }
}
export default app({ version: 1, defaults: "0.9", failure: "hold" }).service("till", () => new Till());
`;

const shopProgram = `
import { app, ref, Service } from "maceken";
export class Order extends Service {
  static messages = { place: true, expectErrors: true, outcome: true };
  expectsErrors = false;
  result = "";
  place() { void this.pay(); }
  expectErrors() { this.expectsErrors = true; }
  outcome() { return this.result; }
  async pay() {
    try {
      await ref("billing/till").charge();
      this.result = "paid";
    } catch (error) {
      if (!this.expectsErrors) throw error;
      this.result = error.code;
    }
  }
}
export default app({ version: 1, defaults: "0.9", failure: "hold" }).service("order", () => new Order());
`;

const newest = new Installation("newest", "0.1.0");

/** Waits for the node's only dead letter, and returns its ID. */
async function letterIn(data: string): Promise<string> {
  const ids = (): number[] => [...readDirectory(data).kernel.view.state.dead.keys()];
  await eventually("a call is held", async () => ids().length === 1);
  return String(ids()[0]);
}

/** With `stored`, the message is dropped and the order is held already. */
async function dropAndRetry(callee: Installation, caller: Installation, stored?: string): Promise<void> {
  const [port] = await freePorts(1);
  const root = stored ?? scratchDirectory("dropped");
  const [billingData, shopData] = [join(root, "billing"), join(root, "shop")];
  writeFileSync(join(caller.directory, "shop.ts"), shopProgram);
  writeFileSync(join(callee.directory, "billing.ts"), billingProgram);
  const options = ["--listen", `127.0.0.1:${port}`, "--peer", "shop", "--accept", "any"];
  const billing = await callee.node("billing.ts", "billing", billingData, ...options);
  const shop = await caller.node("shop.ts", "shop", shopData, "--peer", `billing=127.0.0.1:${port}`);
  if (stored === undefined) {
    await shop.post("order/place", []);
    await callee.start("dead", "drop", billingData, await letterIn(billingData)).ended;
  }
  const heldOrder = await letterIn(shopData);
  await shop.post("order/expectErrors", []);
  await billing.post("till/repair", []);

  await caller.start("dead", "retry", shopData, heldOrder).ended;
  const outcome = async (): Promise<string> => (await shop.post("order/outcome", [])).body;
  await eventually("the order has ended", async () => (await outcome()) !== "");
  assert.deepEqual([await outcome(), (await billing.post("till/count", [])).body], ["MK_PARKED", 0]);
  await Promise.all([shop.kill(), billing.kill()]);
}

for (const release of runnableReleases()) {
  const released = new Installation(release, "0.1.0");

  test(`a message that was dropped at a callee of ${release.version} is not sent again`, () =>
    dropAndRetry(released, newest));

  test(`a caller of ${release.version} does not send a message again that this version has dropped`, () =>
    dropAndRetry(newest, released));
}

test("an order that 0.8.0 has held after a drop is not sent again after the update", () =>
  dropAndRetry(newest, newest, olderData("dropped-message", "0.8.0")));
