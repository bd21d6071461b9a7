/**
 * Goal: the heap in which a node runs is enough to restore it from its archive and to start the result, and twice that heap to read its
 * history, although these logs make many times more objects than that heap holds.
 * Method: real processes with a small heap.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { call, Folder, type Started, runArgs } from "../../lib/harness.ts";
import { until } from "../../lib/until.ts";

/** The objects of the module leave the state and come back much later, so a reader must not drop them in between. */
const program = `import { app, persistent, ref, Service, type Messages } from "maceken";
class Money { constructor(readonly parts: number[]) {} }
persistent(Money, { encode: (money) => ({ parts: [...money.parts] }), decode: ({ parts }) => new Money(parts) });
const frozen = Object.freeze({ name: "frozen" });
const plain = { inner: { name: "plain" } };
export class Order extends Service {
  static readonly messages: Messages<Order> = { place: { creates: true }, total: { readOnly: true } };
  items: { cents: number; tags: string[] }[] = [];
  constructor(readonly id: string) { super(); }
  place() { this.items = Array.from({ length: 100 }, (_, at) => ({ cents: Number(this.id), tags: ["tag" + at] })); }
  total() { return this.items.reduce((sum, { cents }) => sum + cents, 0); }
}
export class Shop extends Service {
  static readonly messages: Messages<Shop> = { fill: true, report: true };
  #kept = { bytes: new Uint16Array([1, 2]), map: new Map([[{}, [new Date(5)]]]), money: new Money([3]), reports: [0] };
  held: object[] = [];
  placed = 0;
  async fill(count: number) {
    while (this.placed < count) {
      await Promise.all(Array.from({ length: 20 }, () => ref(Order, String(++this.placed)).place()));
      this.held = this.placed % 200 === 0 ? [frozen, plain] : [];
    }
  }
  report() {
    const { bytes, map, money, reports } = this.#kept;
    const times = [...map.values()].map(([date]) => date.getTime());
    return [this.placed, this.held, this.held[0] === frozen, [...bytes], times, money.parts, ++reports[0]];
  }
}
export default app({ version: 1 }).keyed("orders/:id", Order).service("shop", () => new Shop());
`;

const heapOf = (mebibytes: number) => ({ NODE_OPTIONS: `--max-old-space-size=${mebibytes} --max-semi-space-size=16` });
const smallHeap = heapOf(64);
/** These commands also keep the path of each object. */
const describesTurns = ["log", "upgrade"];
const ordersPerPart = 6_000;

for (const parts of [1, 2])
  test(`commands on ${parts} part(s) fit into a small heap`, async () => {
    const folder = new Folder();
    folder.write("shop.ts", program);
    const up = (data: string, ...options: string[]): Started =>
      folder.start(
        runArgs("shop.ts", "shop", data, "--parts", String(parts), "--audit", "rolling", ...options),
        smallHeap,
      );
    const output = async (...args: string[]): Promise<string> => {
      const heap = describesTurns.includes(args[0]!) ? heapOf(128) : smallHeap;
      const { code, stdout, stderr } = await folder.start(args, heap).ended;
      assert.equal(code, 0, `${args.join(" ")}: ${stdout.slice(-1_000)}${stderr}`);
      return stdout;
    };
    const orders = parts * ordersPerPart;
    const node = up("data", "--archive", "archive", "--history-quota", "1GB");
    const url = await node.url();
    await until("the archive has begun", async () => {
      const { code, stdout } = await folder.ask("archive", "archive", "--json");
      return code === 0 && JSON.parse(stdout).stretches.length === parts;
    });
    for (let count = 1_000; count <= orders; count += 1_000)
      await until("the orders are placed", async () => (await call(url, "/shop/fill", count)).status === 200);
    await node.kill("SIGTERM");

    assert.match(await output("log", "data", "--service", "orders/17"), /service orders\/17 born/);
    assert.match(await output("upgrade", "--dry-run", "data", "shop.ts"), /It would start/);
    assert.equal(await output("query", "data", "shop.placed"), `${orders}\n`);
    await output("archive", "archive", "--verify");
    await output("restore", "archive", "restored");
    if (parts === 1) assert.match(await output("log", "restored", "--service", "orders/17"), /orders\/17 born/);
    const held = [{ name: "frozen" }, { inner: { name: "plain" } }];
    for (const run of [1, 2]) {
      const restored = up("restored");
      const ask = async (path: string): Promise<unknown> => (await call(await restored.url(), path)).body;
      assert.deepEqual(await ask("/shop/report"), [orders, held, true, [1, 2], [5], [3], run]);
      for (let id = orders; id > 0; id -= 97) assert.equal(await ask(`/orders/${id}/total`), 100 * id);
      await restored.kill("SIGTERM");
    }
    await output("verify", "restored");
  });
