/** Goal: both teams see a mismatch, and an operator can act on it while the node is stopped. Method: two real nodes in this process. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { app, ref, Service } from "maceken";
import { z } from "zod";
import { nodeInternals } from "#maceken/node/node.js";
import { Folder } from "../lib/harness.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const release = { fits: false };

class Till extends Service {
  static readonly messages: any = {
    charge: { args: [z.number().refine(() => release.fits, "no currency")] },
    all: true,
  };
  charges: number[] = [];
  charge(cents: number) {
    return this.charges.push(cents);
  }
  all() {
    return this.charges.toSorted();
  }
}

class Orders extends Service {
  static readonly messages: any = { pay: true, payMany: true, tip: true };
  async pay(cents: number) {
    await ref<Till>("billing/till").charge(cents);
    return "paid";
  }
  payMany(count: number) {
    for (let cents = 0; cents < count; cents++) void this.pay(cents);
  }
  tip(cents: number) {
    ref<Till>("billing/till").charge(cents);
  }
}

test("both nodes name the message, the reason and the time, and each sort of call goes on in its way", async () => {
  const base = app({ version: 1, failure: "hold" });
  const billing = await started(
    base.service("till", () => new Till()),
    { name: "billing", listen: anyPort, accept: "any" },
  );
  const peers = { billing: `127.0.0.1:${billing.node.address.listen!.port}` };
  const shop = await started(
    base.service("orders", () => new Orders()),
    { name: "shop", http: anyPort, peers },
  );
  const payWithKey = () => shop.post("/orders/pay", [1], { "idempotency-key": "one" });
  await shop.post("/orders/tip", [3]);
  assert.equal((await payWithKey()).status, 503);
  assert.equal((await shop.post("/orders/pay", [2])).status, 500);

  // A call is no dead letter during a try.
  const shows = (node: { command(request: object): Promise<unknown> }, command: string, pattern: RegExp) =>
    until(`${command} shows ${pattern}`, async () => pattern.test(JSON.stringify(await node.command({ command }))));
  const mismatch = (state: string, peer: string) =>
    new RegExp(
      `"state":"${state}","peer":"${peer}","message":"till.charge","error":"[^"]*no currency","count":\\d+,"since":"2`,
    );
  for (const state of ["resent", "held"]) await shows(shop, "status", mismatch(state, "billing"));
  for (const state of ["refused", "kept"]) await shows(billing, "status", mismatch(state, "shop"));
  await shows(shop, "dead ls", /"retryAt":"2/);
  const metrics = await (await billing.node.admin(new Request("http://localhost/metrics"))).text();
  assert.match(metrics, /^maceken_refused_messages_total.* [1-9]\d*$/m);

  release.fits = true;
  await until("the call with an idempotency key has gone on", async () => (await payWithKey()).status === 200);
  const charges = async () => String(await billing.node.client("till").all());
  assert.equal(await charges(), "1");
  const folder = new Folder();
  await shop.restart(async () => {
    const { stdout } = await folder.ask("status", shop.data);
    assert.match(
      stdout,
      /^mismatch +billing has refused charge: .*no currency; 1 call waits for an operator, since 2/m,
    );
    assert.equal((await folder.ask("dead", "retry", shop.data, "--all")).code, 0);
    assert.equal(await charges(), "1");
  });
  await until("the start has sent the retried call", async () => (await charges()) === "1,2");
});

test("dropping all letters also stops the calls whose try is under way", async () => {
  release.fits = false;
  const base = app({ version: 1, failure: "hold" });
  const shop = await started(
    base.service("till", () => new Till()).service("orders", () => new Orders()),
    { name: "billing" },
  );
  await shop.node.client("orders").payMany(300);
  const { state, counters, resends } = nodeInternals(shop.node).kernel.view;
  await until("all calls are held", () => counters.parked === 300);
  assert.match(
    JSON.stringify(await shop.command({ command: "frames ls" })),
    /"waitsFor":\["reply of billing\/till.charge"/,
  );
  while (resends.triesUnderWay === 0) await setImmediate();
  await until(
    "no letter is left",
    async () => !((await shop.command({ command: "dead drop", all: true })) as { more: boolean }).more,
  );
  assert.deepEqual([state.dead.size, state.calls.size], [0, 0]);
});
