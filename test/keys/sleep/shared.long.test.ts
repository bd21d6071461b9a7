/**
 * Goal: the objects that sleeping keys share survive a backup, and each new part gets a copy. Method: a real node whose keys all sleep, with
 * open calls so that their images are rewritten, is divided.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type DurableEvent, type Messages, partOf, ref, Service, startNode } from "maceken";
import { nodeInternals } from "#maceken/node/node.js";
import { until } from "../../lib/until.ts";
import { keys, Site } from "../../cluster/restore/restoring.ts";

process.env["NODE_ENV"] = "development";

class Tariff {
  uses = 0;
  use(): number {
    return ++this.uses;
  }
}

let tariff: Tariff;

class Gate extends Service {
  static readonly messages: Messages<Gate> = { pass: true, open: true };
  readonly tariff = new Tariff();
  readonly waiting: DurableEvent<void>[] = [];

  born(): void {
    tariff = this.tariff;
  }
  pass(): DurableEvent<void> {
    const passed = this.turn.event<void>();
    this.waiting.push(passed);
    return passed;
  }
  open(): void {
    for (const passed of this.waiting.splice(0)) passed.resolve();
  }
}

class Ride extends Service {
  static readonly messages: Messages<Ride> = { begin: true, number: { readOnly: true } };
  readonly tariffs = new Set([tariff]);
  used = 0;

  constructor(_id: string) {
    super();
  }
  begin(): void {
    void this.drive();
  }
  private async drive(): Promise<void> {
    await ref<Gate>("taxi/gate").pass();
    for (const each of this.tariffs) this.used = each.use();
  }
  number(): number {
    return this.used;
  }
}

const taxi = app({ version: 1 })
  .service("gate", () => new Gate())
  .keyed("rides/:id", Ride);

test("each new part gets a copy of the object that its sleeping keys share", async (t) => {
  const site = new Site(t);
  let node = await startNode({ app: taxi, name: "taxi", data: site.at("one"), onNote() {} });
  t.after(() => node.stop());
  for (const key of keys) await node.client("rides")(key).begin();
  const { state } = nodeInternals(node).kernel.view;
  await until("all keys sleep", () => state.keyed!.size === 0 && state.local.size === 0);
  assert.equal(state.sleep!.shared!.objects.size, 1);
  await site.json("backup", "one", "backup");
  assert.match((await site.folder.run("inspect", "backup", "rides/ann")).stdout, /uses: 0/);
  await node.stop();

  assert.equal((await site.json("restore", "backup", "two", "--parts", "2")).copiedObjects, 1);
  await site.json("verify", "two");
  node = await startNode({ app: taxi, name: "taxi", data: site.at("two"), parts: 2, onNote() {} });
  await until("the parts meet", () => nodeInternals(node).driver.forwarding?.awayMs(1) === undefined);
  await node.client("gate").open();
  for (const part of [0, 1]) {
    const own = keys.filter((key) => partOf(key, 2) === part);
    const numbers = (): Promise<number[]> => Promise.all(own.map((key) => node.client("rides")(key).number()));
    await until("the rides go on", async () => !(await numbers()).includes(0));
    assert.deepEqual(
      await numbers(),
      own.map((_, at) => at + 1),
    );
  }
});
