/**
 * Goal: each handler of the program has its own times in the metrics, and no caller can add names to them or displace one. Method: nodes that get hundreds of
 * messages that do not exist, have hundreds of handlers, and services for hundreds of keys.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { app, startNode, type App } from "#maceken/index.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, FaultyCounter } from "../lib/services.ts";

const data = scratchDirectory("metrics");
const many = 250;
const numbers = Array.from({ length: many }, (_, n) => n);

/** The handlers in the metrics of a node that has got these messages, and how often each ran. */
async function handlersAfter(name: string, shop: App<any>, paths: readonly string[]): Promise<Record<string, number>> {
  await using node = await startNode({ app: shop, name, data: join(data, name), onNote: () => {} });
  const headers = { "content-type": "application/json" };
  const post = (path: string): Promise<Response> =>
    node.fetch(
      new Request(`http://shop/${path}`, { method: "POST", headers, body: "[]" }) as never,
    ) as Promise<Response>;
  for (const path of paths) await post(path);
  const page = await ((await node.admin(new Request("http://shop/metrics") as never)) as Response).text();
  const found = page.matchAll(/^maceken_turn_seconds_count\{handler="(.*)"\} (\d+)$/gm);
  return Object.fromEntries(Array.from(found, ([, handler, count]) => [handler, Number(count)]));
}

test("messages and services that do not exist are counted together", async () => {
  const unknown = numbers.flatMap((n) => [`orders/none${n}`, `stock${n}/add`]);
  const shop = appOf({ orders: FaultyCounter });
  const found = await handlersAfter("strangers", shop, [...unknown, "orders/add", "orders/fail", "orders/add"]);
  assert.deepEqual(found, { others: unknown.length, "orders.add": 2, "orders.fail": 1 });
});

test("of hundreds of handlers, each has its own", async () => {
  let shop = app({ version: 1 }) as any;
  for (const n of numbers) shop = shop.service(`orders${n}`, () => new FaultyCounter());
  const found = await handlersAfter(
    "large",
    shop,
    numbers.map((n) => `orders${n}/add`),
  );
  assert.deepEqual(found, Object.fromEntries(numbers.map((n) => [`orders${n}.add`, 1])));
});

test("services for any number of keys are counted together", async () => {
  const shop = app({ version: 1 })
    .keyed("faultyCounters/:key", FaultyCounter as new (key: string) => FaultyCounter, { wasUnnamed: true })
    .http({ exactPaths: false });
  const found = await handlersAfter("keyed", shop, [...numbers.map((n) => `${n}/add`), "ann/fail", "bob/none"]);
  assert.deepEqual(found, { "faultyCounters.add": many, "faultyCounters.fail": 1, others: 1 });
});
