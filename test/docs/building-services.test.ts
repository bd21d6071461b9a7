/** Goal: the examples of the guide's pages on building services do what they say. Method: their code, as it stands there, in
 * systems of one node; in a real node where it is about time. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { app, startNode, type App, type Client, type Service } from "maceken";
import { startSystem } from "maceken/testing";
import { removeDirectory, repository, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";

const folder = temporaryDirectory("building-services");
after(() => removeDirectory(folder));
const pages = ["services", "await"];
const blocks = modules(pages.map((page) => readDocument(`docs/guide/${page}.md`)).join("\n"));
writeFiles(folder, {
  "package.json": '{ "type": "module" }',
  ...Object.fromEntries([...blocks].map(([name, { text }]) => [name, text])),
});
mkdirSync(join(folder, "node_modules"));
symlinkSync(join(repository, "node_modules/zod"), join(folder, "node_modules/zod"), "dir");

/** Its services are in the guide's text. */
type AnyApp = App<any, any>;

/** The app of that example. */
async function appOf(example: string): Promise<AnyApp> {
  return ((await import(pathToFileURL(join(folder, `${example}.ts`)).href)) as { default: AnyApp }).default;
}

test("a guard defers until it holds, arguments are checked and get their defaults, and fields are initialised once", async () => {
  await using system = await startSystem({ demo: await appOf("tickets") });
  const tickets = system.client("demo/tickets");
  const early = tickets.buy();
  await system.advance("1 min");
  assert.equal(system.read("demo/tickets").free, 100);
  await tickets.open();
  assert.equal(await early, 99);
  await assert.rejects(tickets.buy(-1), { code: "MK_ARGUMENTS_INVALID" });
  await assert.rejects(tickets.buy(100), /sold out/);
  system.crash("demo");
  await system.advance("1 s");
  assert.equal(await tickets.buy(1), 98, "the second start did not begin with 100 again");
});

test("services of a node change together", async () => {
  await using system = await startSystem({ demo: await appOf("orders") });
  const orders = system.client("demo/orders");
  assert.deepEqual([await orders.place(), await orders.place()], [1, 2]);
  await assert.rejects(orders.place(), /sold out/);
  assert.deepEqual([system.read("demo/orders").placed, system.read("demo/stock").left], [2, 0]);
});

test("a long job lets others have their turn", async () => {
  const { Sales } = (await import(pathToFileURL(join(folder, "import.ts")).href)) as { Sales: new () => Service };
  const demo = app({ version: 1 }).service("sales", () => new Sales());
  await using node = await startNode({ app: demo, name: "demo", data: join(folder, "data"), onNote: () => {} });
  const sales = node.client("sales") as unknown as Client<{ load(amounts: number[]): void; total(): number }>;
  const [, total] = await Promise.all([sales.load(Array.from({ length: 50_000 }, () => 1)), sales.total()]);
  assert.ok(total < 50_000, "the total was asked for while the job ran");
  while ((await sales.total()) < 50_000) await delay(5);
  assert.equal(await sales.total(), 50_000);
});
