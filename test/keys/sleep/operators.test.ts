/**
 * Goal: operators see which keys sleep and which cannot, and what has failed; looking at a key does not wake it. Method: a real node in
 * development mode, whose keys sleep whenever it is idle, is asked as the dashboard asks it.
 */
import assert from "node:assert/strict";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { Spool } from "#maceken/cli/operate/spool.js";
import { startNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { coreOf } from "#maceken/kernel/kernel-core.js";
import { attentionOf, sleepTroubles } from "#maceken/node/operators/attention.js";
import { findAsleep } from "#maceken/node/operators/find-stored.js";
import { Hits } from "#maceken/observe/state/hits.js";
import { call } from "../../lib/harness.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { started } from "../../lib/started-node.ts";
import { until } from "../../lib/until.ts";
import { Order, shopOfVersion } from "./operated-app.ts";
import { FailingHandlers } from "#maceken/node/watching/turn-stopwatch.js";

process.env["NODE_ENV"] = "development";
const data = scratchDirectory("sleep");
const start = (version: number) =>
  startNode({
    app: shopOfVersion(version),
    name: "shop",
    data,
    http: "127.0.0.1:0",
    admin: "127.0.0.1:0",
    audit: "off",
    onNote() {},
  });
let node: Awaited<ReturnType<typeof start>>;

const urlOf = (port: "http" | "admin"): string => `http://127.0.0.1:${node.address[port]!.port}`;
const kernel = () => nodeInternals(node).kernel.view;

async function post(path: string, ...args: unknown[]): Promise<any> {
  const { status, body } = await call(urlOf("http"), path, ...args);
  assert.equal(status, 200, JSON.stringify(body));
  return body;
}

async function ask(question: object): Promise<any> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(question) };
  return (await fetch(`${urlOf("admin")}/ask`, request)).json();
}

async function metric(name: string): Promise<number> {
  const page = await (await fetch(`${urlOf("admin")}/metrics`)).text();
  return Number(
    page
      .split("\n")
      .find((line) => line.startsWith(`maceken_${name} `))
      ?.split(" ")[1],
  );
}

const untilAwake = (count: number) => until("the keys sleep", () => kernel().state.keyed!.size === count);

// Hooks outside a suite would keep the node running beside the tests of other files.
describe("a node whose keys sleep", () => {
  before(async () => {
    node = await start(1);
    await post("/gate/fill", 1, 5, "bolt");
    await post("/orders/1/busy");
    for (const id of [2, 3, 4]) await post(`/orders/${id}/remind`, 30);
    await untilAwake(0);
  });
  after(() => node.stop());

  test("the released gauges and the overview count the work of sleeping keys", async () => {
    const names = ['keys{kind="orders"}', "keys_asleep", "keys_awake", "timers", "suspended_calls"];
    assert.deepEqual(await Promise.all(names.map(metric)), [5, 5, 0, 94, 2]);
    const { keys, waiting, sleep } = await ask({ command: "overview" });
    // Unlike the gauge, the dashboard also counts the call that nobody awaits.
    assert.deepEqual([keys, waiting.timers, waiting.calls, sleep.peakBytes], [5, 91, 3, 2 * sleep.bytes]);
  });

  test("a listing goes through the sleeping keys in pages, and wakes none", async () => {
    const wakings = await metric("key_wakings_total");
    const first = await ask({ command: "timers ls" });
    const rest = await ask({ command: "timers ls", afterKey: first.sleepers.afterKey });
    const ids = [...first.timers, ...rest.timers].map(({ id }) => id);
    assert.deepEqual([ids.length, new Set(ids).size, rest.sleepers], [91, 91, undefined]);
    const { pending } = await ask({ command: "inspect", path: "", items: 4 });
    assert.deepEqual(
      [pending.timers.count, pending.timers.first.map(({ what }: { what: string }) => what.match(/\d/)![0]).join("")],
      [91, "1223"],
    );
    assert.equal(await metric("key_wakings_total"), wakings);
  });

  test("the ID of a sleeper's call stays valid while its key wakes and sleeps, and a wrong one changes nothing", async () => {
    const { calls } = await ask({ command: "frames ls" });
    await post("/orders/1/rename", "nut");
    await untilAwake(0);
    assert.deepEqual((await ask({ command: "frames ls" })).calls, calls);
    for (const id of ["orders/1@000000", "orders/2@", "@", "orders/1", `orders/2${calls[0].id.match(/@.*/)}`])
      assert.equal((await ask({ command: "frames cancel", id })).code, "MK_USAGE", id);
    const twin = calls.find(({ what }: { what: string }) => what !== "");
    await ask({ command: "frames cancel", id: twin.id });
    assert.deepEqual((await post("/orders/1/read")).events, ["cancelled twin"]);
    assert.equal((await ask({ command: "frames cancel", id: twin.id })).code, "MK_USAGE");
    await untilAwake(0);
  });

  test("a search of sleeping keys goes on where it has stopped", () => {
    const rounds = Array.from({ length: 6 }, () => {
      const hits = new Hits();
      findAsleep(kernel(), "bolt 5", hits, 0);
      return [hits.sleepers!.searched, hits.gaps.length, hits.hits.length];
    });
    assert.deepEqual(rounds.slice(3), [
      [4, 1, 0],
      [5, 1, 1],
      [5, 0, 1],
    ]);
  });

  test("a live query on a sleeping key gets an event only when its answer changes", async () => {
    const stop = new AbortController();
    const response = await fetch(`${urlOf("http")}/orders/5/read`, {
      headers: { accept: "text/event-stream" },
      signal: stop.signal,
    });
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    let events = "";
    const readUntil = async (text: string): Promise<void> => {
      while (!events.includes(text)) events += (await reader.read()).value;
    };
    await readUntil("bolt 5");
    await post("/orders/5/repair");
    await untilAwake(0);
    await post("/orders/5/rename", "washer");
    await readUntil("washer");
    await untilAwake(0);
    stop.abort();
    assert.equal(events.match(/^data:/gm)!.length, 2);
  });

  test("keys that share a buffer are reported with its path, and so is a disk without room for a merge", async () => {
    await post("/gate/fill", 6, 6, "bolt");
    await Promise.all([post("/orders/5/share"), post("/orders/6/share")]);
    await until("two keys are stuck", async () => (await metric('keys_stuck{reason="shared"}')) === 2);
    const [stuck, disk] = sleepTroubles(kernel(), 0);
    assert.match(
      stuck!.why,
      /^2 because of an object shared with another service, such as orders\/[56]: this\.tariff$/,
    );
    assert.deepEqual([stuck!.level, disk!.what], ["warn", "The disk has no room for a merge"]);
  });

  test("a live query does not count as a use of an awake key, which could otherwise never sleep", async (t) => {
    const use = t.mock.method(coreOf(nodeInternals(node).kernel).executor.keyIndexes!.recent, "use");
    const response = await fetch(`${urlOf("http")}/orders/5/read`, { headers: { accept: "text/event-stream" } });
    for await (const text of response.body!.pipeThrough(new TextDecoderStream())) if (text.includes("washer")) break;
    assert.equal(use.mock.callCount(), 0);
    await post("/orders/5/read");
    assert.equal(use.mock.callCount(), 1);
  });

  test("a call that has long waited for a reply needs attention although its key sleeps", async () => {
    await post("/orders/4/askLater");
    await until("the key waits and sleeps", () => kernel().state.sleep?.counts.get("calls") === 2);
    const watched = {
      kernel: kernel(),
      effects: nodeInternals(node).effects,
      watch: { lately: [], failing: new FailingHandlers() },
    };
    const others = { refuses: () => undefined, figures: () => ({}), directory: undefined };
    const found = await attentionOf({ ...watched, ...others }, Date.now() + 60_000);
    assert.match(found.find(({ what }) => what === "orders.--4.ask waits")!.why, /^for reply of shop\/gate\.hold/);
  });

  test("the keys of a kind share one notice for a slow handler, and one for stuck calls", async () => {
    const { node: other } = await started(shopOfVersion(1), { name: "shop" });
    const { view } = nodeInternals(other).kernel;
    for (let id = 1; id <= 25; id++) {
      await other.client("orders")(`${id}`).place("bolts", id);
      await other.client("orders")(`${id}`).askLater();
    }
    await until("the keys wait and sleep", () => view.state.sleep?.counts.get("suspended") === 25);
    const atMs = Date.now();
    const lately = [200, 900, 300, 400].map((ms, id) => ({ handler: `orders.--${id}.rename`, ms, atMs }));
    const watch = { lately, failing: new FailingHandlers() };
    const watched = { kernel: view, watch, refuses: () => undefined, figures: () => ({}), directory: undefined };
    const found = await attentionOf(watched, atMs + 60_000);
    assert.deepEqual(
      found.map(({ what }) => what),
      ["orders.--1.rename is slow", "orders.--1.ask waits"],
    );
    assert.match(found[0]!.why, /^it ran for 900 ms .*; 4 times /);
    assert.match(found[1]!.why, /; it is one of at least \d+ calls of \S+ that wait$/);
    assert.match(found[0]!.remedy!, /^Look in its code/);

    const own = ["#keys.rebuild orders.all", "#keys.erase", "orders.--1.waking"];
    watch.lately = own.map((handler) => ({ handler, ms: 200, atMs }));
    watch.failing.add("#keys.wake", new Error("the disk has failed"), atMs);
    const notices = await attentionOf(watched, atMs + 60_000);
    assert.equal(notices.filter(({ remedy }) => remedy?.startsWith("This is the node's own work")).length, 4);
  });

  test("the progress of an upgrade is shown, with the keys that could not wake", async () => {
    await node.stop();
    const upgraded = function (this: Order): void {
      if (this.id === "3") throw new Error("not this one");
    };
    Object.defineProperty(Order.prototype, "upgraded", { value: upgraded, configurable: true });
    node = await start(2);
    await until(
      "one key is left",
      async () => (await metric("keys_upgrade_due")) === 1 && kernel().state.sleep!.pass!.after === null,
    );
    const { sleep } = await ask({ command: "status" });
    assert.deepEqual([sleep.upgradeDue, sleep.upgradeFailed, sleep.outdated], [1, 1, 1]);
    assert.deepEqual((await ask({ command: "inspect", path: "orders/3" })).asleep, { version: 1 });
    assert.equal(sleepTroubles(kernel(), Infinity).at(-1)!.what, "Sleeping keys could not be upgraded");
  });

  test("damage fails the commands that need the key, and is reported", async () => {
    // A key that is awake at the stop, or in the write buffer, would not need the files.
    await until("the key sleeps again", async () => "asleep" in (await ask({ command: "inspect", path: "orders/2" })));
    await until(
      "the write buffer is flushed",
      () => coreOf(nodeInternals(node).kernel).executor.sorted.bufferUse === 0,
    );
    await node.stop();
    for (const name of readdirSync(data).filter((each) => each.startsWith("sorted-")))
      writeFileSync(join(data, name), Buffer.alloc(statSync(join(data, name)).size));
    node = await start(2);
    assert.equal((await ask({ command: "inspect", path: "orders/2" })).code, "MK_LOG_DAMAGED");
    assert.equal((await ask({ command: "timers ls" })).code, "MK_LOG_DAMAGED");
    assert.equal((await ask({ command: "inspect", path: "gate.held", depth: 1 })).view.size, 2);
    assert.ok((await metric('sorted_failures_total{work="read"}')) >= 2);
    const { attention } = await ask({ command: "overview" });
    assert.ok(attention.some(({ what }: { what: string }) => what === "Sorted files could not be read"));
  });
});

test("a spool sorts more values than it keeps in memory", () => {
  const values = Array.from({ length: 1_234 }, (_, at) => (at * 7_919) % 1_000);
  const ascending = (a: number, b: number): number => a - b;
  for (const compare of [ascending, undefined]) {
    const spool = new Spool<number>(compare, 250);
    for (const value of values) spool.add(value);
    assert.deepEqual([...spool.drain()], compare === undefined ? values : values.toSorted(ascending));
  }
});
