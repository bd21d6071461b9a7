/**
 * Goal: the log of one service has all its changes, steps and failures, each once, and none of another service. Method:
 * the real command, after the same order has run in a named service, in keys that are awake, and in keys that sleep.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { call, Folder } from "../lib/harness.ts";
import { until } from "../lib/until.ts";

const shop = `import { app, effect, ref, Rejection, Service } from "maceken";
export class Till extends Service {
  static messages = { charge: true };
  charge() { throw new Rejection("no funds"); }
}
export class Order extends Service {
  static messages = { place: true, approve: true };
  approval = this.turn.event();
  current = null;
  parts = [];
  constructor(id) { super(); }
  place(item) { void this.work({ item, status: "new" }); }
  approve() { this.approval.resolve("yes"); }
  mark(part) { part.status = "marked"; }
  async work(part) {
    await this.turn.outside("reserve", { lines: [{ of: [{ item: part.item }] }] });
    this.current = part;
    for (let i = 0; i < 12; i++) {
      this.parts = [part];
      await this.turn.sleep(0);
    }
    this.current = null;
    try { await ref("shop/till").charge(53); } catch { part.status = "unpaid"; }
    this.turn.schedule(this.mark, 0, part);
    await this.approval;
    throw new Error("a bug with " + part.item);
  }
}
export class Desk extends Order {}
export default app({ version: 1, failure: "answer" }).service("till", () => new Till()).service("desk", () => new Desk())
  .keyed("orders/:id", Order).outside({ reserve: effect(async () => {}) });`;

for (const NODE_ENV of ["production", "development"])
  test(`a service's log is whole in ${NODE_ENV}`, async () => {
    const folder = new Folder();
    folder.write("shop.js", shop);
    const node = folder.start(["run", "shop.js", "--name", "shop", "--data", "data", "--http", "0"], { NODE_ENV });
    const url = await node.url();
    const text = async (command: string, ...args: string[]) => (await folder.ask(command, "data", ...args)).stdout;
    const items = { "orders/1": "boots", "orders/2": "hats", desk: "mugs" };
    for (const [name, item] of Object.entries(items)) await call(url, `/${name}/place`, item);
    await until("all wait", async () => (await text("log")).match(/-> "marked"/g)?.length === 3);
    if (NODE_ENV === "development") await until("the keys sleep", async () => /2 asleep/.test(await text("status")));
    assert.match(await (await fetch(`${url}/metrics`)).text(), /^maceken_unawaited_calls 3$/m);
    for (const name of Object.keys(items)) await call(url, `/${name}/approve`);
    await until("all have failed", async () => /dead letters +3/.test(await text("status")));
    await node.kill("SIGTERM");

    for (const [name, item] of Object.entries(items)) {
      const log = await text("log", "--service", name);
      for (const line of [
        "outside reserve({",
        "to itself: till.charge(53)",
        "till.charge failed: Rejection: no funds",
        `${name}.parts[0].status: "new" -> "unpaid"`,
        `${name}.parts[0].status: "unpaid" -> "marked"`,
        "waits for an event",
        'an event happens: "yes"',
        `Order.work failed: Error: a bug with ${item}`,
        "dead letter",
      ])
        assert.equal(log.split(line).length, 2, `${line} is not once in\n${log}`);
      assert.deepEqual(new Set(log.match(/boots|hats|mugs/g)), new Set([item]));
    }
    assert.match(await text("log", "--service", "orders/1", "--json"), /"service":"orders\/1","args":.*"boots"/);
    assert.equal((await text("log", "--service", "orders/1.parts[0].status")).match(/ -> /g)?.length, 2);
  });
