/**
 * Goal: the shop of docs/guide/nextjs.md works as the page says: a user logs in, orders and cancels, and the page stays right through an edit of the service,
 * `kill -9` and a deployment. Method: `next dev`, then `next build` with the standalone server, on the same data, in Chromium. The other ways to build and start are in
 * test/builds/next.long.test.ts.
 */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { lacksNext, NextProject } from "../builds/next-project.ts";
import { Browser, findBrowser } from "../lib/browser.ts";
import { repository } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { codeBlocks, readDocument } from "../lib/markdown.ts";
import { post } from "../lib/post.ts";

const example = join(repository, "examples/frameworks/next");
const chromium = findBrowser();
const skip = lacksNext || (chromium === undefined && process.env["CI"] === undefined && "no browser");

test("the guide shows the files of the example", () => {
  const shown = codeBlocks(readDocument("docs/guide/nextjs.md")).flatMap(({ text }) => {
    const [, name, rest] = /^\/\/ (\S+\.tsx?)\n([^]*)/.exec(text) ?? [];
    return name === undefined ? [] : [[name, rest] as const];
  });
  assert.ok(shown.length >= 5);
  for (const [name, text] of shown) assert.equal(text, readFileSync(join(example, name), "utf8"), name);
});

test("the page stays right through an edit, kill -9 and a deployment", { skip }, async (t) => {
  await using project = new NextProject("example", example);
  const browser = await Browser.start(chromium!, { width: 800, height: 600 });
  t.after(() => browser.close());
  const [port] = (await freePorts(1)) as [number];
  const url = `http://localhost:${port}`;
  const text = (): Promise<string> => browser.evaluate<string>("document.body?.innerText ?? ''").catch(() => "");
  const shows = (pattern: RegExp): Promise<void> =>
    project.until(String(pattern), async () => pattern.test(await text()));
  const press = (name: string): Promise<void> =>
    browser.evaluate(
      `[...document.querySelectorAll("button")].findLast((each) => each.innerText === "${name}").click()`,
    );
  const call = (message: string, args: unknown[], user?: string): Promise<Response> =>
    post(`${url}/api/shop/orders/${message}`, args, user === undefined ? {} : { cookie: `user=${user}` });

  // So that no order is shipped before the test has cancelled it.
  project.edit("lib/shop.ts", '"10 s"', 'id === 1 ? "1 h" : "1 s"');
  mkdirSync(join(project.folder, "app/api/own"));
  const own = `import { node } from "../../../lib/node";
export const dynamic = "force-dynamic";
export async function GET(): Promise<Response> {
  return Response.json(await node.client("orders", { user: "ann" }).place(""));
}`;
  writeFileSync(join(project.folder, "app/api/own/route.ts"), own);
  const isRejected = async (): Promise<void> => assert.equal((await fetch(`${url}/api/own`)).status, 409);
  await project.serve(port, [project.next, "dev", "--hostname", "127.0.0.1"]);
  await browser.visit(url);
  await browser.evaluate(`document.querySelector("[name=name]").value = "ann"`);
  await press("Log in");
  await shows(/live/);
  await press("Order tea");
  await shows(/1: tea, placed/);
  assert.equal((await call("place", ["cake"])).status, 401);
  assert.equal((await call("cancel", [1], "ben")).status, 409);
  await isRejected();

  project.edit("lib/shop.ts", "  item,", "  item: `green ${item}`,");
  project.edit("lib/shop.ts", "name an item", "which item?");
  await project.until("the new code runs", async () => /which/.test(await (await call("place", [""], "ann")).text()));
  // Each of the two edits may start the node again, and one that is stopping refuses the order.
  let placed!: Response;
  await project.until("the order is taken", async () => {
    placed = await call("place", ["cake"], "ann");
    return placed.status !== 503;
  });
  assert.equal(await placed.json(), 2);
  await shows(/1: tea, placed[^]*2: green cake, shipped/);
  await project.kill();

  project.edit("next.config.ts", "= {};", '= { output: "standalone" };');
  await project.build();
  const output = join(project.folder, ".next/standalone");
  cpSync(join(project.folder, ".next/static"), join(output, ".next/static"), { recursive: true });
  const start = (): Promise<void> =>
    project.serve(port, [join(output, "server.js")], { SHOP_DATA: join(project.folder, "data") });
  const owner = (): string => readFileSync(join(project.folder, "data/maceken.owner"), "utf8");
  const before = owner();
  await start();
  await project.until(
    "the node starts without a request",
    () => project.has("data/maceken.owner") && owner() !== before,
  );
  await browser.visit(url);
  await shows(/live[^]*2: green cake, shipped/);
  await press("Cancel");
  await shows(/1: tea, cancelled/);
  await isRejected();

  await project.kill();
  await shows(/connecting/);
  await press("Order tea");
  await start();
  await shows(/live[^]*3: green tea, shipped/);
  assert.equal(((await (await call("mine", [], "ann")).json()) as unknown[]).length, 3);

  // The page listens for a minute at a time, and would then ask again.
  const askedAt = performance.now();
  await project.kill("SIGTERM");
  t.diagnostic(`ended after ${Math.round(performance.now() - askedAt)} ms`);
  assert.ok(performance.now() - askedAt < 25_000, "an open page does not keep the server from ending");
  await shows(/connecting/);
});
