/**
 * Goal: a dry run reports the same for sleeping keys as for awake ones, and names those that could not wake; a take-over tries them too.
 * Method: a real node is examined while its keys are awake, and again after development mode has put them to sleep.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { call, Folder, type Started } from "../../lib/harness.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { until } from "../../lib/until.ts";

const folder = new Folder();
const ids = ["1", "2", "3", "4", "5", "6"];

function program(version: number, { item = "", order = "", result = `"v${version}"`, options = "" } = {}): string {
  return `import { app, Service } from "maceken";
class Item { cents = 5; ${item} }
export class Order extends Service {
  static messages = { place: { creates: true }, pay: true, get: { readOnly: true } };
  items = [new Item(), new Item()];
  notes = new Map([["a", 1]]);
  paid = this.turn.event();
  result = "";
  constructor(readonly id: string) { super(); }
  place() { this.turn.schedule(this.remind, "1 d"); void this.wait(); }
  async wait() { await Promise.race([this.paid, this.turn.sleep("2 d")]); this.result = ${result}; }
  remind() {}
  pay() { this.paid.resolve(); }
  get() { return [this.result, this.items[0].cents]; }
  ${order}
}
export default app({ version: ${version}, ${options} }).keyed("orders/:id", Order);`;
}

const converts = `upgraded() { for (const item of this.items) item.cents *= 100; this.notes.set("a", 2); }`;
const throws = `upgraded() { if (this.id === "4") throw new Error("bad data"); }`;

async function json(...args: string[]): Promise<{ code: number | null; value: any }> {
  const { code, stdout, stderr } = await folder.run(...args, "--json");
  assert.notEqual(stdout, "", stderr);
  return { code, value: JSON.parse(stdout) };
}

async function start(data: string, port: number, sleeps: boolean, ...more: string[]): Promise<[Started, string]> {
  const args = ["run", "shop.ts", "--name", "shop", "--data", data, "--http", String(port), ...more];
  const node = folder.start(args, { NODE_ENV: sleeps ? "development" : "production" });
  return [node, await node.url()];
}

async function stop(node: Started): Promise<void> {
  const { code, stderr } = await node.kill("SIGTERM");
  assert.equal(code, 0, stderr);
}

async function untilAsleep(data: string): Promise<void> {
  await until("all keys sleep", async () => /keys asleep +6\b/.test((await folder.ask("status", data)).stdout));
}

for (const parts of [1, 2])
  test(`a dry run tries every sleeping key, in ${parts} part(s)`, async () => {
    const data = `tried-${parts}`;
    const reportOf = async (source: string): Promise<any> => {
      folder.write("shop.ts", source);
      const { code, value } = await json("upgrade", "--dry-run", "--strict", data, "shop.ts");
      const { classes, suspended, changed, changedObjects, warnings, waiting, sleeping } = value;
      const objects = Object.fromEntries(changedObjects.map((each: any) => [each.class, each.objects]));
      const values = changed.map((each: any) => [each.service, each.values]);
      return { code, classes, suspended, objects, values, warnings, timers: waiting.timers.count, sleeping };
    };
    const next = program(2, { item: "tax = 0;", order: converts });
    folder.write("shop.ts", program(1));
    let [node, url] = await start(data, 0, false, "--parts", String(parts));
    for (const id of ids) await call(url, `/orders/${id}/place`);
    await stop(node);
    const awake = await reportOf(next);
    assert.deepEqual([awake.code, awake.objects.Item, awake.suspended[0].count], [0, 12, 6]);

    folder.write("shop.ts", program(1));
    [node, url] = await start(data, 0, true, "--parts", String(parts));
    await untilAsleep(data);
    assert.deepEqual(await reportOf(next), { ...awake, sleeping: { keys: 6, due: 6, failed: 0, failures: [] } });

    folder.write("shop.ts", program(2, { order: throws }));
    const { code, stdout } = await folder.run("upgrade", "--dry-run", data, "shop.ts");
    assert.match(stdout, /! the key orders\/4 cannot wake: upgraded\(1\) threw Error: bad data/);
    assert.match(stdout, /It would start, but 1 sleeping key could not wake\./);
    assert.equal(code, 6);
    await stop(node);
  });

test("a dry run reports neither the fields of an earlier deployment as changes, nor a waiting call twice", async () => {
  folder.write("shop.ts", program(1));
  const [first, url] = await start("earlier", 0, true);
  for (const id of ids) await call(url, `/orders/${id}/place`);
  await untilAsleep("earlier");
  await stop(first);
  const item = "tax = 0; tags = [];";
  folder.write("shop.ts", program(1, { item }));
  const [second] = await start("earlier", 0, true);
  await stop(second);
  const reportOf = async (source: string): Promise<string> => {
    folder.write("shop.ts", source);
    return (await folder.run("upgrade", "--dry-run", "earlier", "shop.ts")).stdout;
  };
  const rollback = await reportOf(program(1));
  assert.match(rollback, /~ tax /);
  assert.doesNotMatch(rollback, /^ {2}changes/m);
  const upgrade = await reportOf(program(2, { item, order: "upgraded() { this.items[0].tax = 7; }" }));
  assert.match(upgrade, /changes +Item {2}6 objects\n.*tax: 0 -> 7/);
  assert.equal(upgrade.match(/goes on in/g)?.length, 1, upgrade);
});

test("a take-over is refused if a sleeping key could not wake, and retired code finishes the calls of sleepers", async () => {
  const [port] = await freePorts(1);
  folder.write("shop.ts", program(1));
  const [old, url] = await start("taken", port!, true);
  for (const id of ids) await call(url, `/orders/${id}/place`);
  await untilAsleep("taken");

  folder.write("shop.ts", program(2, { order: throws }));
  const args = ["run", "shop.ts", "--name", "shop", "--data", "taken", "--http", String(port), "--take-over"];
  const refused = await folder.start(args).ended;
  assert.match(refused.stderr, /the key orders\/4 cannot wake/);
  assert.equal(refused.code, 6);

  folder.write("shop.v1.ts", program(1));
  folder.write("shop.ts", program(2, { order: converts, options: `retired: ["./shop.v1.ts"]` }));
  const [node] = await start("taken", port!, true, "--take-over");
  assert.equal((await old.ended).code, 0);
  await node.until(/all sleeping keys are upgraded/, "stderr");
  await untilAsleep("taken");
  await call(url, "/orders/4/pay");
  await until("the call ends", async () => (await call(url, "/orders/4/get")).body[0] !== "");
  assert.deepEqual((await call(url, "/orders/4/get")).body, ["v1", 500]);
  await stop(node);
});

test("a dry run names the calls that hold a changed or removed list, whether their keys are awake or asleep", async () => {
  const looping = (lists: string): string => `import { app, list, Service } from "maceken";
export class Line extends Service {
  static messages = { add: { creates: true } };
  static lists = { ${lists} };
  add() {}
}
export class Order extends Service {
  static messages = { place: { creates: true } };
  paid = this.turn.event();
  constructor(readonly id: string) { super(); }
  place() { void this.bill(); }
  async bill() {
    for await (const rows of Line.lists.all().pages({ limit: 1 })) await (this.id === "1" ? this.paid : this.turn.sleep("1 d"));
  }
}
export default app({ version: 1 }).keyed("orders/:id", Order).keyed("orders/:id/lines/:line", Line, { needsOwner: false });`;
  const first = "all: list(() => ({ order: 1, row: 1 }))";
  for (const sleeps of [false, true]) {
    const data = `held-${sleeps}`;
    const reportOf = async (lists: string): Promise<unknown> => {
      folder.write("shop.ts", looping(lists));
      const { code, value } = await json("upgrade", "--dry-run", "--strict", data, "shop.ts");
      return [code, value.heldLists];
    };
    folder.write("shop.ts", looping(first));
    const [node, url] = await start(data, 0, sleeps);
    for (const path of ["1/lines/a/add", "1/lines/b/add", "2/lines/a/add", "2/lines/b/add", "1/place", "2/place"])
      await call(url, `/orders/${path}`);
    if (sleeps) await untilAsleep(data);
    await stop(node);
    const held = { function: "Order.bill", list: "lines.all", count: 2 };
    assert.deepEqual(await reportOf(first), [0, []]);
    assert.deepEqual(await reportOf(first.replace("order: 1", "order: 2")), [0, [{ ...held, isRemoved: false }]]);
    assert.deepEqual(await reportOf(first.replace("all", "renamed")), [0, [{ ...held, isRemoved: true }]]);
    const { stdout } = await folder.run("upgrade", "--dry-run", data, "shop.ts");
    assert.match(stdout, /Order\.bill \(2 times\) holds lines\.all, which is removed/);
  }
});
