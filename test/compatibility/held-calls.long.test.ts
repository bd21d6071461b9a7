/**
 * Goal: a call that a release holds for an operator runs once in the newest build, although that release has let its idempotency key
 * expire (K10). Method: the kept data of 0.4.0, which kept answers for a second, and has held one request twice.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { clockOfOlderData, olderData } from "../fixtures/older-data.ts";
import { Installation, type RunningNode } from "../lib/installation.ts";

const program = `
import { app, Service } from "maceken";

export class Payouts extends Service {
  static readonly messages = { pay: true, payLater: true, repair: true, all: true };
  isRepaired = false;
  paid = [];
  pay(what) {
    if (!this.isRepaired) throw new Error("a bug");
    this.paid.push(what);
    return what;
  }
  async payLater(what) {
    await this.turn.sleep(1);
    return this.pay(what);
  }
  repair() { this.isRepaired = true; }
  all() { return this.paid.toSorted(); }
}

export class Account extends Service {
  static readonly messages = { open: { creates: true }, close: true };
  constructor(name) { super(); }
  async open() {
    await this.turn.sleep(1);
    throw new Error("a bug");
  }
  close() { this.turn.erase(); }
}

export default app({ version: 1, failure: "hold" })
  .service("payouts", () => new Payouts())
  .keyed("accounts/:name", Account);
`;

const requests = { "at once": "pay", later: "payLater", repeated: "pay" } as const;
const send = (node: RunningNode, what: keyof typeof requests) =>
  node.post(`payouts/${requests[what]}`, [what], { "idempotency-key": what.replace(" ", "-") });
const open = (node: RunningNode) => node.post("accounts/ann/open", [], { "idempotency-key": "open" });
const all = Object.keys(requests) as (keyof typeof requests)[];

test("held calls whose keys 0.4.0 has forgotten run once", async () => {
  const newest = new Installation("newest", "0.4.0");
  Object.assign(newest.env, clockOfOlderData());
  writeFileSync(join(newest.directory, "payouts.ts"), program);
  const data = olderData("held-calls", "0.4.0");
  const node = await newest.node("payouts.ts", "shop", data);
  await node.post("accounts/ann/close", []);
  assert.match(JSON.stringify((await open(node)).body), /MK_ERASED/, "an erased call is not taken for a reused key");
  await node.post("payouts/repair", []);
  for (const what of all) assert.equal((await send(node, what)).status, 503, what);
  await newest.start("dead", "retry", data, "--all").ended;
  for (const what of all) assert.deepEqual(await send(node, what), { status: 200, body: what });
  assert.deepEqual((await node.post("payouts/all", [])).body, all);
  await node.kill();
});
