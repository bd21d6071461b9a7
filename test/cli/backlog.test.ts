/**
 * Goal: an operator sees how much waits, for how long, for what and whose it is, in the metrics and with `maceken backlog`. Method: a real
 * node whose provider hangs, and whose tenants have a bug or a pause; it runs in one piece and in parts, and is then stopped.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { BacklogReport } from "#maceken/observe/state/backlog.js";
import { until } from "../lib/until.ts";
import { call, Folder } from "../lib/harness.ts";

const shop = `import { app, effect, ref, Service } from "maceken";
const effects = { mail: effect(() => new Promise(() => {}), { concurrency: 1, timeoutMs: 3_600_000 }) };
class Org extends Service {
  static messages = { mailAll: true, renewAll: true, renew: true, remind: true, open: { guard: () => false, otherwise: "defer" } };
  open() {}
  mailAll(count) { for (let at = 0; at < count; at++) void this.turn.outside("mail"); }
  async renewAll() { await ref(Org, this.turn.self.key).renew(); }
  renew() { throw new Error("no price"); }
  remind() { this.turn.schedule(this.remind, 3_000); }
}
export default app({ version: 1, failure: "hold" }).keyed("orgs/:org", Org).outside(effects);
`;

for (const parts of ["1", "2"])
  test(`the backlog of ${parts} part(s) is shown by queue and by owner, running or not`, async () => {
    const folder = new Folder();
    folder.write("shop.ts", shop);
    const node = folder.start(["run", "shop.ts", "--name", "shop", "--data", "data", "--http", "0", "--parts", parts]);
    const url = await node.url();
    const backlog = async (): Promise<BacklogReport> =>
      JSON.parse((await folder.run("backlog", "data", "--json")).stdout);
    const metric = async (name: string, queue: string): Promise<number> => {
      const lines = (await (await fetch(`${url}/metrics`)).text()).split("\n");
      const own = lines.filter((line) => line.startsWith(`maceken_${name}{`) && line.includes(`queue="${queue}"`));
      return own.reduce((sum, line) => sum + Number(line.split(" ")[1]), 0);
    };
    await folder.run("effects", "pause", "data", "--owner", "orgs/a b");
    await call(url, "/orgs/big/mailAll", 31);
    await call(url, "/orgs/a%20b/mailAll", 5);
    void call(url, "/orgs/buggy/renewAll").catch(() => {});
    await until("the held call", async () => (await metric("backlog", "held")) === 1);
    assert.equal(await metric("backlog", "effect:mail"), 35);
    // The age grows although the node has nothing to do.
    const seconds = await metric("backlog_oldest_seconds", "effect:mail");
    await delay(100);
    assert.ok(seconds >= 1 && (await metric("backlog_oldest_seconds", "effect:mail")) >= seconds + 0.09);

    const { queues, owners, isPartial } = await backlog();
    assert.deepEqual(
      [queues.map(({ queue, count }) => `${queue} ${count}`), isPartial],
      [["effect:mail 35", "held 1"], false],
    );
    assert.deepEqual(
      owners.map(({ owner, count, waitsFor }) => `${owner} ${count} ${waitsFor}`),
      ["orgs/big 30 slot", 'orgs/"a b" 5 resume', "orgs/buggy 1 repair"],
    );
    assert.ok(owners[0]!.pinnedBytes! > 0 && owners[0]!.oldestMs! >= 1_000);

    // Some of these owners are in the part that has not received the request.
    for (let at = 0; at < 24; at++) void call(url, `/orgs/closed${at}/open`).catch(() => {});
    const waits = async (): Promise<string[]> =>
      (await backlog())
        .inputs!.map(({ input, reason, count }) => `${input} ${reason}${reason === "part" ? "" : ` ${count}`}`)
        .sort();
    const expected = ["deferred guard 24", ...(parts === "1" ? [] : ["requests part"])];
    await until("the deferred messages", async () => (await waits()).join() === expected.join());
    assert.match((await folder.run("backlog", "data")).stdout, /^INPUT .*\n(.*\n)?deferred +24 +a guard/);
    const page = await (await fetch(`${url}/metrics`)).text();
    assert.equal(/^maceken_waiting_inputs.*reason="part"\} [1-9]/m.test(page), parts !== "1");

    await call(url, "/orgs/late/remind");
    await node.kill("SIGTERM");
    await until("the timer is due", async () => (await backlog()).queues.some(({ queue }) => queue === "timers"));
    const { stdout } = await folder.run("backlog", "data", "--limit", "1");
    assert.match(stdout, /^deferred +24 +the node's start\ntimers +1 +the node's start$/m);
    assert.match(stdout, /^effect:mail +36 .* the node's start/m);
    assert.match(stdout, /\nOWNER .*\norgs\/big +31 .* effect:mail +the node's start\n$/);
  });
