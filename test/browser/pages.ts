/**
 * Goal: a page in a real browser is right after whatever happens to the node, the network or the browser, and each call runs once.
 * Method: the published command runs the node. The page has the published `maceken/browser`, and reaches the node through a web server
 * and a network that can fail.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, before, beforeEach, test } from "node:test";
import { build } from "esbuild";
import { relay } from "#maceken/node/server/http-server.js";
import { call, Folder, type Started } from "../lib/harness.ts";
import type { Browser } from "../lib/browser.ts";
import { repository } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { moduleText } from "../lib/module-text.ts";
import { UnrulyProxy } from "../lib/unruly-proxy.ts";
import { until } from "../lib/until.ts";

const page = `<!doctype html><body><script type="module">
import { browserClient } from "/browser.js";
const realNow = Date.now;
window.jump = { afterMs: Infinity, byMs: 0 };
Date.now = () => realNow() + (realNow() > jump.afterMs ? jump.byMs : 0);
window.outcomes = [];
const onKept = ({ args }, error) => outcomes.push(args + ": " + (error?.code ?? "sent"));
window.api = browserClient("/api", { keep: "shop", onKept });
const list = api.orders.list.live();
window.shown = () => (list.now().isFresh ? "" : "old: ") + list.now().value;
window.place = (item) => void api.orders.place(item).then(shown, (error) => error.code).then((what) => outcomes.push(what));
list.subscribe(() => {});
</script>`;

type AnyBrowser = Pick<Browser, "visit" | "evaluate" | "freeze" | "close">;

/** `waits`: also the tests that wait for the page's time limits. */
export function testPages(startBrowser: () => Promise<AnyBrowser>, { waits }: { readonly waits: boolean }): void {
  const folder = new Folder();
  const shop = moduleText(join(repository, "test/browser/shop.ts"));
  folder.write("shop.ts", shop);
  for (const version of [1, 2])
    folder.write(
      `v${version}.ts`,
      `import { shopOf } from "./shop.ts";\nexport default shopOf(${version}).http({ basePath: "/api" });`,
    );
  let browser: AnyBrowser;
  let node: Started;
  let port: number;
  let front: Server;
  let url: string;
  let file = "v1.ts";
  /** What the web server does beside passing requests on. */
  let fault: "loses answers" | "collects answers" | undefined;
  const network = new UnrulyProxy(() => (front.address() as AddressInfo).port);

  const start = async (...more: string[]): Promise<void> => {
    node = folder.start(["run", file, "--name", "shop", "--data", "data", "--http", String(port), ...more]);
    await node.url();
  };
  const ask = async (message: string, ...args: unknown[]): Promise<unknown> =>
    (await call(`http://127.0.0.1:${port}`, `/api/orders/${message}`, ...args)).body;
  const becomes = (expression: string, expected: string): Promise<void> => {
    let last: unknown;
    const holds = async (): Promise<boolean> => (last = await browser.evaluate(`String(${expression})`)) === expected;
    return until(`${expression} is ${expected}`, holds, () => `it is ${String(last)}`);
  };
  const shows = (text: string): Promise<void> => becomes("window.shown?.()", text);

  before(async () => {
    [port] = (await freePorts(1)) as [number];
    front = createServer((request, response) => {
      if (request.url === "/browser.js")
        response
          .setHeader("content-type", "text/javascript")
          .end(readFileSync(join(repository, "dist/bundle/browser.js")));
      else if (!request.url!.startsWith("/api/")) response.setHeader("content-type", "text/html").end(page);
      else {
        if (fault === "collects answers") response.cork();
        if (fault === "loses answers" && request.url!.endsWith("/place"))
          response.write = response.end = (() => response.destroy()) as never;
        relay(request, response, { host: "127.0.0.1", port });
      }
    });
    await new Promise<void>((resolve) => front.listen(0, "127.0.0.1", resolve));
    url = `http://127.0.0.1:${await network.listen()}/`;
    [browser] = await Promise.all([startBrowser(), start()]);
  });

  after(async () => {
    await browser.close();
    await network.close();
    front.close().closeAllConnections();
  });

  beforeEach(async () => {
    fault = undefined;
    network.weather = {};
    await ask("clear");
    await ask("place", "tea");
    await browser.visit(url);
    await shows("tea");
  });

  test("after kill -9; an EventSource too", async () => {
    await browser.evaluate(
      "void (new EventSource('/api/orders/count').onmessage = ({ data }) => (window.count = data))",
    );
    await becomes("window.count", "1");
    await node.kill("SIGKILL");
    await shows("old: tea");
    await browser.evaluate("place('jam')");
    await start();
    await becomes("outcomes", "tea,jam");
    await becomes("window.count", "2");
  });

  test("after a deployment, during which it orders", async () => {
    const old = node;
    await browser.evaluate(
      "void (window.orders = (async () => { for (var n = 1; !window.stops; n++) await api.orders.place(''+n); return n; })())",
    );
    file = "v2.ts";
    await start("--take-over");
    assert.equal((await old.ended).code, 0);
    const count = await browser.evaluate<number>("(window.stops = true), orders");
    assert.equal(await ask("count"), count);
    assert.equal(await browser.evaluate("shown()"), String(await ask("list")));
  });

  test("after a reload, calls without an answer are sent again in order, and run once", async () => {
    fault = "loses answers";
    await browser.evaluate("place('jam')");
    await shows("tea,jam");
    await node.kill("SIGKILL");
    await browser.evaluate("['a', '', 'b', 'c'].forEach(place)");
    await browser.visit(url);
    fault = undefined;
    await start();
    await becomes("outcomes", "jam: sent,a: sent,: REJECTED,b: sent,c: sent");
    await shows("tea,jam,a,b,c");
    assert.equal(await browser.evaluate("localStorage.length"), 0);
  });

  test("after a night of sleep; a call whose key the node may have forgotten is not sent again", async () => {
    fault = "loses answers";
    await browser.evaluate("place('jam')");
    await shows("tea,jam");
    // The connection dies, and nobody says so.
    network.weather = { swallow: "to the dialler" };
    const afterMs = await browser.evaluate<number>("(jump = { afterMs: Date.now() + 500, byMs: 25 * 3600e3 }).afterMs");
    await browser.freeze(async () => {
      await ask("place", "egg");
      await until("the night is over", () => Date.now() > afterMs + 500);
      network.weather = {};
    });
    await shows("tea,jam,egg");
    // Answers are still lost: a request from before the night may be under way.
    await becomes("outcomes", "MK_CLIENT_UNREACHABLE");
    fault = undefined;
    assert.equal(await browser.evaluate("localStorage.length"), 0);
  });

  test("with `client` of `maceken`, which carries every value", async () => {
    const contents = `import { client, Rejection } from "maceken";
const orders = client("/api/orders");
window.done = Promise.all([orders.place("jam").then(() => orders.byItem()), orders.place("").catch((error) => error)])
  .then(([map, error]) => [map.get("jam") instanceof Date, error instanceof Rejection, error.details.field]);`;
    const options = { platform: "browser", bundle: true, write: false, logLevel: "error" } as const;
    const { outputFiles } = await build({ ...options, stdin: { contents, resolveDir: repository } });
    fault = "loses answers";
    await browser.evaluate(outputFiles[0]!.text);
    await shows("tea,jam");
    fault = undefined;
    assert.deepEqual(await browser.evaluate("done"), [true, true, "item"]);
    assert.equal(await ask("count"), 2);
  });

  test("in eight windows, each of which can call", async () => {
    await browser.evaluate(`document.body.innerHTML = '<iframe src="/"></iframe>'.repeat(7)`);
    const all = "[window, ...Array.from(frames)].filter((each) => each.shown?.() === ";
    await becomes(`${all} "tea").length`, "8");
    await browser.evaluate("frames[6].place('jam')");
    await becomes("frames[6].outcomes", "tea,jam");
    await becomes(`${all} "tea,jam").length`, "8");
  });

  if (!waits) return;

  test("after a network that was lost without a sign", async () => {
    network.weather = { swallow: "both ways" };
    await browser.evaluate("place('jam')");
    await ask("place", "egg");
    await shows("old: tea");
    network.weather = {};
    await becomes("outcomes", "tea,egg,jam");
  });

  test("behind a proxy that passes on whole answers only", async () => {
    fault = "collects answers";
    await browser.visit(url);
    await shows("tea");
    await ask("place", "jam");
    await shows("tea,jam");
  });
}
