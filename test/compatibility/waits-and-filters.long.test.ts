/**
 * Goal: a node of 0.7.0 never takes a filter for "all", and runs the data after waits have got their ages and sleeping
 * keys have lost a timer. Method: one directory that the two versions take in turn.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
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

test("waits, filters and cancelled timers across an upgrade and a rollback", async () => {
  const old = new Installation(releasesSince("0.7.0").find(({ version }) => version === "0.7.0")!, "0.7.0");
  const newest = new Installation("newest", "0.7.0");
  writeFileSync(join(old.directory, "shop.ts"), program.replace(/.*digest.*/g, ""));
  writeFileSync(join(newest.directory, "shop.ts"), program);
  const data = join(old.directory, "data");
  const run = (command: string, ...args: string[]) => newest.start(...command.split(" "), data, ...args).ended;
  const json = async (command: string, ...args: string[]) => JSON.parse((await run(command, ...args, "--json")).stdout);

  let node = await old.node("shop.ts", "shop", data);
  for (const id of [0, 1]) await node.post(`orders/${id}/place`, []);
  for (const command of ["calls cancel", "dead drop"]) assert.equal((await run(command, "--method", "other")).code, 2);
  const [{ id }] = await json("calls ls");
  assert.deepEqual(await json("calls cancel", "99999", String(id)), { cancelled: [id], ended: [99999] });
  await node.kill();

  // In development, idle keys fall asleep at once.
  newest.env["NODE_ENV"] = "development";
  node = await newest.node("shop.ts", "shop", data);
  await node.post("orders/2/place", []);
  await until("the keys sleep", async () => (await json("status")).sleep?.asleep === 3);
  await node.kill();
  const calls: { waitingSince: string | null }[] = await json("calls ls");
  assert.deepEqual(
    calls.map(({ waitingSince }) => waitingSince !== null),
    [false, true],
  );
  assert.equal((await json("timers cancel", "--method", "digest")).cancelled.length, 1);

  node = await old.node("shop.ts", "shop", data);
  for (const id of [1, 2]) assert.equal((await node.post(`orders/${id}/approve`, [])).body, "approved");
  await node.kill();
});
