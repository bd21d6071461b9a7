/** Goal: the examples of the guide's pages on building services do what they say. Method: their code, as it stands there, in
 * systems of one node; in a real node where it is about time. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { app, type App, type Client, type Service } from "maceken";
import { startSystem } from "maceken/testing";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const folder = scratchDirectory("building-services");
const pages = ["services", "await", "timers"];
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
  const { node } = await started(demo, { name: "demo" });
  const sales = node.client("sales") as unknown as Client<{ load(amounts: number[]): void; total(): number }>;
  const [, total] = await Promise.all([sales.load(Array.from({ length: 50_000 }, () => 1)), sales.total()]);
  assert.ok(total < 50_000, "the total was asked for while the job ran");
  await until("all sales are counted", async () => (await sales.total()) >= 50_000);
  assert.equal(await sales.total(), 50_000);
});

test("a job by the calendar runs once, also if the node was down at that time", async () => {
  const friday = new Date("2030-01-04T12:00Z");
  await using system = await startSystem({ a: await appOf("sales") }, { now: friday });
  const sales = system.client("a/sales");
  const days = (): number[] => [...system.read("a/sales").days];
  await sales.sell(2);
  system.crash("a", { downMs: "1 d" });
  await system.advance("28 h");
  assert.deepEqual(days(), [2]);
  await sales.sell(3);
  await system.advance("2 d");
  assert.deepEqual(days(), [2], "it is Monday at 17:00 in Berlin");
  await system.advance("1 h");
  assert.deepEqual(days(), [2, 3]);
});

test("a handler waits for an event, over restarts, and goes on when another message makes it happen", async () => {
  await using system = await startSystem({ a: await appOf("purchases") });
  // The types of the program are in the page's text.
  const purchase: any = system.client("a/purchases");
  const request = purchase("1").request("a desk");
  const late = assert.rejects(purchase("2").request("a boat"), /no answer within/);
  await system.advance("1 h");
  system.crash("a");
  await system.advance("1 h");
  await assert.rejects(purchase("3").approve("bob"), { code: "MK_NO_SUCH_KEY" });
  await purchase("1").approve("bob");
  assert.equal(await request, "a desk, approved by bob");
  await system.advance("3 d");
  await late;
  await assert.rejects(purchase("2").approve("bob"), /too late/);
});
