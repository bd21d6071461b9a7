/**
 * Goal: the trouble of one live query is its own, and the page can see the reason. Method: `maceken/browser` runs in Node, behind a
 * server that refuses what a test chooses. The browser's globals are made up where a test needs them.
 */
import assert from "node:assert/strict";
import type { IncomingMessage, ServerResponse } from "node:http";
import { test, type TestContext } from "node:test";
import { type BrowserOptions, browserClient, type Live } from "#maceken/browser/browser.js";
import { app, type Messages, Service } from "#maceken/index.js";
import { until } from "../lib/until.ts";
import { listened, run, serve, shows } from "./live-harness.ts";

class Product extends Service {
  static readonly messages: Messages<Product> = { stock: true, left: { readOnly: true }, size: { readOnly: true } };
  count = 0;

  stock(_note?: string): number {
    return ++this.count;
  }
  left(): number {
    return this.count;
  }
  size(text: string): number {
    return text.length + this.count;
  }
}

const products = app({ version: 1 }).keyed("products/:key", Product as new (key: string) => Product);

/** Returns a truthy value if it has dealt with the request. */
type Rule = (request: IncomingMessage, response: ServerResponse) => unknown;

async function open(t: TestContext, options?: BrowserOptions) {
  const running = await run(products);
  const proxy = { rule: (() => false) as Rule, requests: [] as string[] };
  const url = await serve(t, (request, response) => {
    proxy.requests.push(`${request.method} ${request.url!.split("?")[0]}`);
    if (!proxy.rule(request, response)) running.node.middleware(request, response, () => response.writeHead(404).end());
  });
  const api = browserClient<typeof products>(url, options);
  const count = (request: string): number => proxy.requests.filter((each) => each === request).length;
  return { ...running, url, proxy, api, count, left: (key: string) => listened(t, api.products(key).left.live()) };
}

const hasOutage = (live: Live<unknown>, status: number): Promise<void> =>
  until(
    `an outage with status ${status}`,
    () => live.now().outage?.status === status && !live.now().isFresh,
    () => JSON.stringify(live.now()),
  );

function withGlobals(t: TestContext, globals: PropertyDescriptorMap): void {
  for (const [name, descriptor] of Object.entries(globals)) {
    const before = Object.getOwnPropertyDescriptor(globalThis, name);
    Object.defineProperty(globalThis, name, { ...descriptor, configurable: true });
    t.after(() =>
      before ? Object.defineProperty(globalThis, name, before) : Reflect.deleteProperty(globalThis, name),
    );
  }
}

const document = { value: { hidden: false, cookie: "", hasFocus: () => true } };

for (const status of [429, 503])
  test(`behind a rate limit that answers ${status}, queries say why they wait, and each ticket is got once`, async (t) => {
    const { proxy, left } = await open(t);
    let tokens = 4;
    const admitted: string[] = [];
    proxy.rule = (request, response) => {
      if (tokens === 0) return response.writeHead(status).end();
      tokens--;
      admitted.push(request.url!);
      return false;
    };
    const lives = Array.from({ length: 12 }, (_, number) => left(`p${number}`));
    for (const live of lives) await hasOutage(live, status);
    // The request for answers goes before further tickets.
    tokens = 1;
    await until("the first answers", () => lives.filter((live) => live.now().isFresh).length === 4);
    await until("all answers", () => {
      tokens = 2;
      return lives.every((live) => live.now().isFresh);
    });
    assert.deepEqual(lives[11]!.now(), { value: 0, error: undefined, isFresh: true });
    assert.equal(admitted.filter((url) => url.includes("/left")).length, 12);
  });

test("the page waits as long as `Retry-After` says", async (t) => {
  const { proxy, left } = await open(t);
  const times: number[] = [];
  proxy.rule = (_, response) =>
    times.push(performance.now()) === 1 && response.writeHead(429, { "retry-after": "1" }).end();
  await shows(left("tea"), 0);
  assert.ok(times[1]! - times[0]! >= 1_000);
});

test("a path that fails, hangs or is answered by something else stops no other query", async (t) => {
  const { node, proxy, left } = await open(t);
  const hanging: (() => void)[] = [];
  proxy.rule = (request, response) => {
    if (request.url!.startsWith("/products/fails/")) return response.writeHead(502).end();
    if (request.url!.startsWith("/products/foreign/")) return response.end('"a route of the framework"');
    return request.url!.startsWith("/products/hangs/") && hanging.push(() => node.middleware(request, response));
  };
  const [fails, foreign, hangs, healthy] = [left("fails"), left("foreign"), left("hangs"), left("healthy")];
  await node.client("products")("healthy").stock();
  await shows(healthy, 1);
  await hasOutage(fails, 502);
  await hasOutage(foreign, 0);
  assert.equal(hangs.now().isFresh, false);
  proxy.rule = () => false;
  for (const goOn of hanging) goOn();
  for (const live of [fails, foreign, hangs]) await shows(live, 0);
});

test("tickets are renewed while the stream is open, and a guard that refuses one ends only that query", async (t) => {
  const { node, proxy, left, count } = await open(t);
  const [clock, kept, guarded] = [left("clock"), left("kept"), left("guarded")];
  await shows(guarded, 0);
  proxy.rule = (request, response) => request.url!.startsWith("/products/guarded/") && response.writeHead(403).end();
  const realNow = Date.now;
  let steps = 0;
  t.mock.method(Date, "now", () => realNow() + steps * 9_000);
  // Each step brings an event, or the page would take the stream for dead.
  while (steps < 4) {
    steps++;
    await shows(clock, await node.client("products")("clock").stock());
  }
  await shows(guarded, "MK_UNAUTHENTICATED");
  await shows(kept, await node.client("products")("kept").stock());
  assert.equal(count("GET /products/kept/left"), 2);
});

test("a proxy's 404 is an outage for loops and calls, and a framework's 404 for an unknown message is final", async (t) => {
  const { node, api, proxy, count } = await open(t);
  const live = api.products("tea").left.live();
  const loop = live[Symbol.asyncIterator]();
  t.after(() => loop.return!());
  let stream: ServerResponse | undefined;
  proxy.rule = (_, response) => {
    stream = response;
  };
  assert.equal((await loop.next()).value, 0);
  const next = loop.next();
  proxy.rule = (_, response) => response.writeHead(404).end("404 page not found");
  stream!.destroy();
  await hasOutage(live, 404);
  assert.deepEqual([live.now().value, live.now().error], [0, undefined]);
  const call = api.products("tea").stock();
  await until("the call is repeated", () => count("POST /products/tea/stock") >= 3);
  proxy.rule = () => false;
  assert.deepEqual([await call, (await next).value, await node.client("products")("tea").left()], [1, 1, 1]);

  const { missing } = api.products("tea") as any;
  await assert.rejects(missing(), { status: 404, certainlyDidNotRun: true });
  await assert.rejects(missing.live()[Symbol.asyncIterator]().next(), { status: 404 });
});

test("a call with `keep` stays stored while a proxy answers 404", async (t) => {
  const localStorage = {};
  withGlobals(t, { document, localStorage: { value: localStorage }, BroadcastChannel: { value: undefined } });
  const { api, proxy, count } = await open(t, { keep: "ann" });
  proxy.rule = (_, response) => response.writeHead(404).end();
  const call = api.products("tea").stock();
  await until("the call is repeated", () => count("POST /products/tea/stock") >= 3);
  assert.equal(Object.keys(localStorage).length, 1);
  proxy.rule = () => false;
  assert.equal(await call, 1);
  assert.deepEqual(localStorage, {});
});

test("long arguments travel in a body, or in the URL if the POST is refused, and never run a message that writes", async (t) => {
  const { node, api, proxy } = await open(t);
  const tea = api.products("tea");
  await t.test("in a body", async (t) => {
    const size = listened(t, tea.size.live("ä".repeat(25_000)));
    await shows(size, 25_000);
    await shows(listened(t, tea.stock.live("x".repeat(5_000))), "MK_HTTP_METHOD");
    assert.equal(await node.client("products")("tea").stock(), 1);
    await shows(size, 25_001);
  });
  proxy.rule = (request, response) =>
    request.method === "POST" && request.url === "/products/tea/size" && response.writeHead(403).end();
  await shows(listened(t, tea.size.live("x".repeat(10_000))), 10_001);
  await shows(listened(t, tea.size.live("x".repeat(20_000))), "MK_UNAUTHENTICATED");
});

test("only the queries beyond a page's limits fail, until there is room", async (t) => {
  const { api, left } = await open(t);
  const tooLong = listened(t, api.products("tea").size.live("x".repeat(70_000)));
  const leave = api
    .products("first")
    .left.live()
    .subscribe(() => {});
  t.after(leave);
  const lives = Array.from({ length: 100 }, (_, number) => left(`p${number}`));
  for (const live of lives.slice(0, 99)) await shows(live, 0);
  for (const live of [tooLong, lives[99]!]) await shows(live, "MK_TOO_LARGE");
  leave();
  await shows(lives[99]!, 0);
});

test("a page that is left closes its request at once, and catches up when it is shown again", async (t) => {
  const window = new EventTarget();
  withGlobals(t, { addEventListener: { value: window.addEventListener.bind(window) } });
  const { node, left, metric } = await open(t);
  const live = left("tea");
  await shows(live, 0);
  window.dispatchEvent(new Event("pageshow"));
  assert.ok(live.now().isFresh);
  window.dispatchEvent(new Event("pagehide"));
  assert.deepEqual(live.now(), { value: 0, error: undefined, isFresh: false });
  await until("nobody listens", async () => (await metric("live_listeners")) === 0);
  await node.client("products")("tea").stock();
  window.dispatchEvent(new Event("pageshow"));
  await shows(live, 1);
});

test("where the browser blocks site data, queries are live, and calls with `keep` are sent", async (t) => {
  const refuse = (): never => {
    throw new DOMException("Access is denied", "SecurityError");
  };
  const navigator = { value: { locks: { request: async () => refuse() } } };
  const BroadcastChannel = { value: new Proxy(Object, { construct: refuse }) };
  withGlobals(t, { document, navigator, localStorage: { get: refuse }, BroadcastChannel });
  const { api, left } = await open(t, { keep: "ann" });
  const live = left("tea");
  await shows(live, 0);
  assert.equal(await api.products("tea").stock(), 1);
  assert.equal(live.now().value, 1);
});

test("a page reaches the keys `then` and `toJSON`, and its client is no promise", async (t) => {
  const { api, left } = await open(t);
  for (const key of ["then", "toJSON"]) await shows(left(key), await api.products(key).stock());
  assert.equal(await Promise.resolve(api), api);
  const product = api.products("then");
  assert.equal(await Promise.resolve(product), product);
  assert.equal(typeof JSON.stringify(api), "string");
});
