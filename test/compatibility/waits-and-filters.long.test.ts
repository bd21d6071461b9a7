/**
 * Goal: waits that 0.7.0 has stored without their ages are listed and cancelled, sleep, and go on. Method: the kept data of that
 * release, with two orders that have no digest.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { clockOfOlderData, olderData } from "../fixtures/older-data.ts";
import { Installation } from "../lib/installation.ts";
import { until } from "../lib/until.ts";

const program = `import { app, Service } from "maceken";
export class Order extends Service {
  static messages = { place: true, approve: true };
  approval = this.turn.event();
  job;
  constructor(id: string) { super(); }
  place() {
    this.job = this.work();
    this.turn.every(this.digest, "7 d");
  }
  approve() { this.approval.resolve("approved"); return this.job; }
  async work() { return await Promise.race([this.approval, this.turn.sleep("9 d")]); }
  digest() {}
}
export default app({ version: 1 }).keyed("orders/:id", Order);
`;

test("waits of 0.7.0 beside newer ones", async () => {
  const newest = new Installation("newest", "0.7.0");
  Object.assign(newest.env, clockOfOlderData());
  writeFileSync(join(newest.directory, "shop.ts"), program);
  const data = olderData("waits", "0.7.0");
  const run = (command: string, ...args: string[]) => newest.start(...command.split(" "), data, ...args).ended;
  const json = async (command: string, ...args: string[]) => JSON.parse((await run(command, ...args, "--json")).stdout);

  const [{ id }] = await json("calls ls");
  assert.deepEqual(await json("calls cancel", "99999", String(id)), {
    cancelled: [id],
    ended: [99999],
    running: false,
  });

  // In development, idle keys fall asleep at once.
  newest.env["NODE_ENV"] = "development";
  let node = await newest.node("shop.ts", "shop", data);
  await node.post("orders/2/place", []);
  await until("the keys sleep", async () => (await json("status")).sleep?.asleep === 3);
  await node.kill();
  const calls: { waitingSince: string | null }[] = await json("calls ls");
  assert.deepEqual(
    calls.map(({ waitingSince }) => waitingSince !== null),
    [false, true],
  );
  assert.equal((await json("timers cancel", "--method", "digest")).cancelled.length, 1);

  node = await newest.node("shop.ts", "shop", data);
  for (const id of [1, 2]) assert.equal((await node.post(`orders/${id}/approve`, [])).body, "approved");
  await node.kill();
});
