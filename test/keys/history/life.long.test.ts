/** A history goes with its key, expires, is trimmed, and says whether it is whole. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { nodeInternals } from "#maceken/node/node.js";
import { StoppedNode } from "#maceken/node/stopped-node.js";
import { Folder } from "../../lib/harness.ts";
import { programVersion } from "../../lib/program-version.ts";
import { until } from "../../lib/until.ts";
import { type OpenShop, openShop, shopWith } from "./shop.ts";

const viewOf = ({ node }: OpenShop) => nodeInternals(node).kernel.view;
const countEntries = (run: OpenShop) => [...viewOf(run).keys.scanHistories({ from: "h", below: "i" })].length;

async function putToSleep(run: OpenShop): Promise<void> {
  const { options, state } = viewOf(run);
  Object.assign(options, { sleepsNow: () => true });
  await until("all keys sleep", () =>
    run
      .order("none")
      .show()
      .then(() => state.keyed!.size === 0),
  );
  Object.assign(options, { sleepsNow: undefined });
}

async function writeTurns({ order }: OpenShop, id: string, count: number): Promise<void> {
  for (let first = 0; first < count; first += 100)
    await Promise.all(Array.from({ length: 100 }, (_, at) => order(id).set({ status: first + at })));
}

test("an erasure deletes the histories at and below its key, `end` keeps them, and a purge leaves no copy", async () => {
  const run = await openShop(shopWith("1 d"), { audit: "off" });
  const { order, line, lines } = run;
  await order("1").set({ status: "very personal" });
  await order("10").set({ status: "other" });
  await order("1").lines([1, 2]);
  await order("1").forward();
  await line("1", "2").end();
  assert.equal((await lines("orders/1/lines/2")).at(-1), "answer end");
  await putToSleep(run);
  await writeTurns(run, "1", 2_100);
  await order("1").erase();
  assert.deepEqual(await lines("orders/1"), []);
  let job: string | undefined;
  do ({ job } = (await run.command({ command: "purge", job })) as { job?: string });
  while (job !== undefined);
  assert.deepEqual([(await lines("orders/10")).length, (await lines("invoices/1")).length], [3, 2]);
  assert.equal(countEntries(run), 2);
  await run.node.stop();
  for (const file of readdirSync(run.data, { withFileTypes: true }).filter((each) => each.isFile()))
    assert.ok(!readFileSync(join(run.data, file.name)).includes("very personal"), file.name);
});

for (const sleeps of [false, true])
  test(`a history expires only when its key has no waiting work, ${sleeps ? "asleep" : "awake"}`, async () => {
    const run = await openShop(shopWith("300 ms"));
    const { order, lines, read, reaches } = run;
    await order("event").place("boots");
    await order("timer").remind(3_600_000);
    await order("effect").ask("slow");
    await order("letter").ask("broken");
    await Promise.all([reaches("orders/event", "wait"), reaches("orders/letter", "dead")]);
    if (sleeps) await putToSleep(run);
    await order("done").set({ status: "done" });
    await until("it has expired", async () => (await lines("orders/done")).length === 0);
    await delay(250);
    for (const id of ["event", "timer", "effect", "letter"])
      assert.equal((await read(`orders/${id}`)).isWhole, true, id);
    assert.equal((await read("orders/event")).waiting[0]!.name, "event");
    assert.equal(viewOf(run).state.keyed!.has("orders.--event"), !sleeps);
    await order("done").remind(3_600_000);
    assert.equal((await read("orders/done")).isWhole, false);
  });

test("the pass keeps the first 100 and the last 10,000 turns, until all expire", async () => {
  const first = await openShop(shopWith("1 d"), { audit: "off" });
  await first.order("1").remind(3_600_000);
  await writeTurns(first, "1", 10_200);
  await first.node.stop();
  const run = await openShop(shopWith("1 s"), { audit: "off", data: first.data });
  await until("it is trimmed", async () => !(await run.read("orders/1", { limit: 1 })).isWhole);
  assert.equal(countEntries(run), 10_101);
  const { entries, isWhole } = await run.read("orders/1", { from: 0, limit: 101 });
  const values = entries.filter(({ type }) => type === "change").map(({ value }) => value);
  assert.deepEqual([entries[0]!.name, values.slice(-2), isWhole], ["remind", [98, 200], false]);
  await run.order("1").end();
  await until("it has expired", async () => (await run.lines("orders/1", { limit: 1 })).length === 0);
  assert.equal(countEntries(run), 0);
});

test("a busy key is trimmed long before the next pass", async () => {
  const run = await openShop(shopWith("30 d"), { audit: "off" });
  await writeTurns(run, "1", 18_000);
  await until("it is trimmed", async () => countEntries(run) < 14_500);
  assert.equal((await run.read("orders/1", { limit: 1 })).isWhole, false);
});

test("a new version is shown, and without the option recording stops, but erasing and expiry go on", async () => {
  let run = await openShop(shopWith("1 d"));
  const deploy = async (...settings: Parameters<typeof shopWith>) => {
    await run.node.stop();
    run = await openShop(shopWith(...settings), { data: run.data });
  };
  for (const id of ["1", "2"]) await run.order(id).set({ status: 1 });
  await deploy("1 d", 2);
  await run.order("1").set({ status: 2 });
  assert.equal((await run.lines("orders/1", { limit: 1 }))[0], "version 2");
  assert.equal((await run.read("orders/1")).isWhole, true);
  await deploy(undefined, 3);
  await run.order("1").set({ status: 3 });
  await run.order("2").erase();
  assert.equal(countEntries(run), 2);
  await assert.rejects(run.read("orders/1"), { code: "MK_USAGE", message: /`history`/ });
  await deploy("1 s", 4);
  await run.order("1").remind(3_600_000);
  assert.equal((await run.read("orders/1")).isWhole, false);
  await deploy(undefined, 5);
  await run.order("1").end();
  await until("it has expired", () => countEntries(run) === 0);
});

for (const sleeps of [false, true])
  test(`a stopped node has the same history, and records a cancellation, ${sleeps ? "asleep" : "awake"}`, async () => {
    const run = await openShop();
    await run.order("1").place("boots");
    await run.reaches("orders/1", "wait");
    const before = await run.read("orders/1");
    if (sleeps) await putToSleep(run);
    await run.restart(async () => {
      const stopped = await StoppedNode.open({ directory: run.data });
      assert.deepEqual(await stopped.answer({ command: "history", key: "orders/1" }), before);
      await stopped.release();
      const folder = new Folder();
      const [{ id }] = JSON.parse((await folder.run("calls", "ls", run.data, "--json")).stdout);
      assert.equal((await folder.run("calls", "cancel", run.data, String(id))).code, 0);
    });
    await run.reaches("orders/1", 'change status "cancelled"');
    assert.deepEqual((await run.lines("orders/1")).slice(-2), ["operator calls cancel", 'change status "cancelled"']);
  });

for (const sleeps of [false, true])
  test(`a deployment that gives up work leaves a gap, ${sleeps ? "asleep" : "awake"}`, async () => {
    const appOf = (version: number): any =>
      programVersion(`
        const { app, Service } = require("maceken");
        class Order extends Service {
          static messages = { remind: true, set: true, show: { readOnly: true } };
          remind() { this.turn.schedule(this.ring${version}, "1 h"); }
          ring${version}() {}
          set() { this.isSet = true; }
          show() {}
        }
        exports.default = app({ version: ${version}, missingMethods: "dead-letters" })
          .keyed("orders/:id", Order, { history: "1 d" });
      `);
    const first = await openShop(appOf(1));
    for (const id of ["1", "2"]) await first.order(id).set();
    await first.order("1").remind();
    if (sleeps) await putToSleep(first);
    await first.node.stop();
    const { order, read } = await openShop(appOf(2), { data: first.data });
    await order("1").set();
    assert.deepEqual([(await read("orders/1")).isWhole, (await read("orders/2")).isWhole], [false, true]);
  });
