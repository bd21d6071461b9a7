/**
 * Goal: a trace follows an order over three nodes and a restart, down to what its effects call; and what the program
 * adds to the active span arrives. Method: real nodes in this process, with the SDK of OpenTelemetry. The shop restarts
 * while its message is waiting for a node that has not started yet.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, test } from "node:test";
import { context, createTraceState, type Span, SpanStatusCode, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { TracerProvider, InMemorySpanExporter, type ReadableSpan, SimpleSpanProcessor } from "@opentelemetry/sdk-trace";
import { deskApp } from "../keys/desk.ts";
import { freePorts } from "../lib/free-ports.ts";
import { listening } from "../lib/listening.ts";
import { post } from "../lib/post.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Counter, script, Scripted } from "../lib/services.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { nodeInternals } from "#maceken/node/node.js";
import { app, type Messages, ref, Rejection, Service } from "#maceken/index.js";

const exporter = new InMemorySpanExporter();
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
context.setGlobalContextManager(new AsyncLocalStorageContextManager());

const directory = scratchDirectory("tracer");
after(() => {
  // Other tests run in the same process.
  trace.disable();
  context.disable();
});

const book = script((_, item) => {
  trace.getActiveSpan()!.setAttribute("item", item);
  return `a van for ${item}`;
});

const reserve = script((_, item) => ref<Scripted>("carrier/carrier").run(book, item));
const restock = script(() => {});

class Shop extends Service<{ mail: (args: [string]) => Promise<string> }> {
  static readonly messages: Messages<Shop> = { order: true, forget: true };
  readonly stock = ref<Scripted>("stock/stock");
  async order(item: string): Promise<string> {
    const van = await this.stock.runAfter(1, reserve, item);
    this.stock.run(restock);
    return this.turn.outside("mail", van);
  }
  forget(): never {
    throw new TypeError("not written yet");
  }
}

const apps = {
  carrier: appOf({ carrier: Scripted }),
  stock: appOf({ stock: Scripted }),
  shop: app({ version: 1 })
    .service("shop", () => new Shop())
    .outside({
      async mail([text]: [string]) {
        return trace.getTracer("test").startActiveSpan("smtp", async (span: Span) => {
          span.end();
          return `sent: ${text}`;
        });
      },
    }),
};

const [shopPort, stockPort, carrierPort] = await freePorts(3);
const at = (port = 0): string => `127.0.0.1:${port}`;
async function start(name: keyof typeof apps, port: number | undefined, peers: Record<string, string>) {
  const options = { name, data: join(directory, name), listen: at(port), accept: "any", peers, http: anyPort } as const;
  return (await started(apps[name] as never, options)).node;
}
const startShop = () => start("shop", shopPort, { stock: at(stockPort) });

/** The span's name below those that caused it, from the outside in. */
function pathOf(span: ReadableSpan): string {
  const parent = exporter
    .getFinishedSpans()
    .find((each) => each.spanContext().spanId === span.parentSpanContext?.spanId);
  return parent === undefined ? span.name : `${pathOf(parent)} > ${span.name}`;
}

async function finished(name: string): Promise<void> {
  while (!exporter.getFinishedSpans().some((span) => span.name === name)) await new Promise(setImmediate);
}

test("a trace follows an order over three nodes and a restart", async () => {
  const first = await startShop();
  const traceState = createTraceState("ot=th:c,shop=1");
  const caller = { traceId: "56".repeat(16), spanId: "78".repeat(8), traceFlags: 1, traceState };
  const root = trace.getTracer("test").startSpan("POST /order", {}, trace.setSpanContext(context.active(), caller));
  const key = { idempotencyKey: "order-1" };
  const order = (node: typeof first): Promise<unknown> => (node.client as any)("shop", key).order("a piano");
  const lost = context.with(trace.setSpan(context.active(), root), () => order(first));
  lost.catch(() => {});
  root.end();
  await finished("shop.order");
  await first.stop();

  const nodes = [
    await start("stock", stockPort, { carrier: at(carrierPort) }),
    await start("carrier", carrierPort, {}),
    await startShop(),
  ];
  assert.equal(await order(nodes[2]!), "sent: a van for a piano");
  const traceparent = `00-${"12".repeat(16)}-${"34".repeat(8)}-01`;
  const headers = { traceparent, tracestate: "a=1, b=2" };
  await post(`http://${at(nodes[2]!.address.http!.port)}/shop/forget`, [], headers);
  await finished("stock.run");
  for (const node of nodes) await node.stop();
  const all = exporter.getFinishedSpans();
  const failed = all.find(({ name }) => name === "shop.forget")!;
  assert.equal(failed.parentSpanContext!.spanId, "34".repeat(8));
  assert.deepEqual(failed.status, { code: SpanStatusCode.ERROR, message: "not written yet" });
  const { traceId } = root.spanContext();
  const spans = all.filter((span) => span.spanContext().traceId === traceId);
  assert.equal(failed.spanContext().traceState?.serialize(), "a=1,b=2");
  for (const span of spans) assert.equal(span.spanContext().traceState?.serialize(), "ot=th:c,shop=1", pathOf(span));
  const order1 = "POST /order > shop.order";
  const reserved = `${order1} > stock.runAfter`;
  // Below each turn are those that it caused, also the later turns of its own handler.
  assert.deepEqual([...new Set(spans.map(pathOf))].toSorted(), [
    "POST /order",
    order1,
    `${order1} > shop.order`,
    `${order1} > shop.order > mail`,
    `${order1} > shop.order > mail > smtp`,
    `${order1} > shop.order > shop.order`,
    `${order1} > shop.order > stock.run`,
    reserved,
    `${reserved} > stock.runAfter`,
    `${reserved} > stock.runAfter > carrier.run`,
    `${reserved} > stock.runAfter > stock.runAfter`,
  ]);
  const booked = spans.find(({ name }) => name === "carrier.run")!;
  assert.deepEqual(booked.attributes, {
    item: "a piano",
    "maceken.node": "carrier",
    "maceken.service": "carrier",
    "maceken.method": "run",
    "rpc.system.name": "maceken",
    "rpc.method": "carrier/run",
  });
  assert.deepEqual(spans.find(({ name }) => name === "mail")!.attributes, {
    "maceken.node": "shop",
    "maceken.effect": "mail",
  });
  assert.equal(failed.attributes["error.type"], "TypeError");
});

test("requests do not belong to the span in which the program has started the node", async () => {
  const starting = trace.getTracer("test").startSpan("start");
  const node = await context.with(trace.setSpan(context.active(), starting), () => start("carrier", undefined, {}));
  starting.end();
  const url = `http://${at(node.address.http!.port)}/carrier/run`;
  const headers = { "content-type": "application/json" };
  const harp = JSON.stringify([book, "a harp"]);
  // The second one says no length, so Node's own parser reads it.
  const inPieces = () => new Blob([harp]).stream();
  for (const body of [harp, inPieces()])
    await fetch(url, { method: "POST", headers, body, duplex: "half" } as RequestInit);
  await node.stop();
  const booked = exporter.getFinishedSpans().filter(({ attributes }) => attributes["item"] === "a harp");
  assert.deepEqual(booked.map(pathOf), ["carrier.run", "carrier.run"]);
});

test("a name that a caller has invented is no name of a span", async () => {
  const node = await start("carrier", undefined, {});
  for (const path of ["carrier/fly", "plane/run"]) await post(`http://${at(node.address.http!.port)}/${path}`);
  await node.stop();
  const names = exporter.getFinishedSpans().map(({ name }) => name);
  assert.ok(names.includes("unknown message"));
  assert.ok(!names.some((name) => /fly|plane/.test(name)));
});

/** Calls `handle` as OpenTelemetry's instrumentation of HTTP does, and returns the route by which that would name the span. */
async function routeOf(handle: () => unknown, known?: string, sent?: string): Promise<string | undefined> {
  const metadata = { type: "http", route: known, span: { attributes: { "url.path": sent } } };
  await context.with(
    context.active().setValue(Symbol.for("OpenTelemetry SDK Context Key RPC_METADATA"), metadata),
    handle,
  );
  return metadata.route;
}

const posted = (path: string, origin = "http://shop.example"): Request =>
  new Request(origin + path, { method: "POST", headers: { "content-type": "application/json" }, body: `[${book}]` });

test("a request is named by its route, and a caller cannot invent routes", async () => {
  const { node } = await started(apps.carrier.http({ basePath: "/api" }), { name: "routes" });
  const cut = createServer(async (request, response) => {
    // As Express does for `use("/:tenant", …)`.
    Object.assign(request, { originalUrl: request.url, url: request.url!.replace(/^\/[^/]*/, "") });
    const handle = (): unknown => once((node.middleware(request, response), response), "finish");
    routes.push(routeOf(handle, request.headers["x-route"] as string | undefined));
  });
  const routes: Promise<string | undefined>[] = [];
  const origin = `http://${at(await listening(cut))}`;
  assert.equal(await routeOf(() => node.fetch(posted("/api/carrier/r%75n?a=1"))), "/api/carrier/run");
  assert.equal(await routeOf(() => node.fetch(posted("/carrier/run"))), "/carrier/run");
  assert.equal(await routeOf(() => node.fetch(posted("/api/carrier/fly"))), "/api/{service}/{message}");
  assert.equal(await routeOf(() => node.fetch(posted("/a/b/c/d"))), undefined);
  // Hono has removed the path of the mount; a route of the program makes a request of its own.
  const run = (): Promise<Response> => node.fetch(posted("/carrier/run"));
  assert.equal(await routeOf(run, undefined, "/api/carrier/run"), "/api/carrier/run");
  assert.equal(await routeOf(run, "/hooks/:id", "/hooks/7"), "/hooks/:id");
  assert.equal(await routeOf(() => node.admin(new Request("http://shop.example/admin/metrics"))), "/admin/metrics");
  await fetch(posted("/ann/carrier/run", origin), { headers: { "x-route": "/:tenant" } });
  for (let i = 0; i < 20; i++) await fetch(posted(`/t${i}/carrier/run`, origin));
  const prefixes = (await Promise.all(routes)).map((route) => route!.replace("/carrier/run", ""));
  assert.deepEqual([...new Set(prefixes)], ["/:tenant", "/t0", "/t1", "/t2", "/t3", "/*"]);
});

test("a key is an attribute, and no part of a route or of the name of a span", async () => {
  const keyed = app({ version: 1 })
    .keyed("counters/:key", Counter as new (key: string) => Counter, {
      wasUnnamed: true,
    })
    .http({ exactPaths: false });
  const { node } = await started(keyed, { name: "by-key" });
  await node.client("counters")("ann@example.org").addLater(1);
  assert.equal(await routeOf(() => node.fetch(posted("/bob/add"))), "/{key}/add");
  assert.equal(await routeOf(() => node.fetch(posted("/bob/fly"))), "/{key}/{message}");
  await node.stop();
  const spans = exporter.getFinishedSpans().filter(({ attributes }) => attributes["maceken.node"] === "by-key");
  assert.deepEqual(
    new Set(spans.map(({ name, attributes }) => `${name} ${attributes["maceken.key"]}`)),
    new Set(["counters.addLater ann@example.org", "counters.add bob", "unknown message undefined"]),
  );
});

test("spans and routes name the kind of a key, and its parameters are attributes", async () => {
  const { node } = await started(deskApp(1, { needsOwner: false }).http({ exactPaths: false }), { name: "by-kind" });
  const routes = {
    "/orgs/acme/tickets/1/create": "/orgs/{org}/tickets/{id}/create",
    "/tickets/acme/1/set": "/tickets/{org}/{id}/set",
    "/tickets.--acme.--1/set": "/{key}/set",
    "/orgs/acme/fly": "/orgs/{org}/{message}",
  };
  for (const [path, route] of Object.entries(routes))
    assert.equal(await routeOf(() => node.fetch(posted(path))), route);
  await node.stop();
  const { attributes } = exporter.getFinishedSpans().find(({ name }) => name === "tickets.create")!;
  assert.deepEqual([attributes["maceken.key"], attributes["maceken.params"]], ["acme", ["acme", "1"]]);
});

test("a message that wakes its key has one span and one time under its name, and has not failed", async (t) => {
  const mode = process.env["NODE_ENV"];
  process.env["NODE_ENV"] = "development";
  t.after(() => {
    if (mode === undefined) delete process.env["NODE_ENV"];
    else process.env["NODE_ENV"] = mode;
  });
  class Tally extends Service {
    static readonly messages: Messages<Tally> = { add: true };
    count = 0;
    // A smaller key would be written in the cache, without waking.
    padding = "x".repeat(17_000);
    constructor(_id: string) {
      super();
    }
    add(): void {
      this.count++;
    }
  }
  const tallies = app({ version: 1 }).keyed("tallies/:id", Tally);
  const { node } = await started(tallies, { name: "tallies", admin: at() });
  const { kernel } = nodeInternals(node);
  await node.client("tallies")("a").add();
  await until("the key sleeps", () => kernel.view.state.keyed!.size === 0);
  exporter.reset();
  await node.client("tallies")("a").add();
  const spans = exporter.getFinishedSpans();
  assert.match(spans.map(({ name }) => name).join(", "), /^(loading from disk, )+tallies\.add$/);
  assert.ok(spans.every(({ status }) => status.code === SpanStatusCode.UNSET));
  const metrics = await (await fetch(`http://${at(node.address.admin!.port)}/metrics`)).text();
  assert.match(metrics, /^maceken_turn_seconds_count\{handler="tallies.add"\} 2$/m);
});

const errorsOfSpans = (): string[] =>
  exporter
    .getFinishedSpans()
    .filter(({ status }) => status.code === SpanStatusCode.ERROR)
    .map(({ name, attributes }) => `${name} ${attributes["error.type"]}`);

test("a turn that waits for an erasure is no error", async () => {
  const { node } = await started(deskApp(), { name: "desk" });
  const acme = node.client("orgs")("acme");
  await acme.signUp();
  await acme.openMany(600);
  await acme.open("the last one");
  exporter.reset();
  await Promise.all([acme.leave(), acme.signUp()]);
  assert.ok(exporter.getFinishedSpans().some(({ name }) => name === "waiting"));
  assert.deepEqual(errorsOfSpans(), []);
});

test("the turn in which an async call fails is an error, unless the call refuses or catches", async () => {
  class Late extends Service {
    static readonly messages: Messages<Late> = { throws: true, timesOut: true, refuses: true, catches: true };
    async throws(): Promise<void> {
      await this.turn.sleep(0);
      throw new TypeError("a bug");
    }
    async timesOut(): Promise<void> {
      await this.turn.within(1, this.turn.event());
    }
    async refuses(): Promise<void> {
      await this.turn.sleep(0);
      throw new Rejection("no");
    }
    async catches(): Promise<void> {
      try {
        await this.throws();
      } catch {}
    }
  }
  const { node } = await started(appOf({ late: Late }, 1, "answer"), { name: "late" });
  const late = node.client("late");
  exporter.reset();
  await assert.rejects(late.throws());
  await assert.rejects(late.timesOut());
  await assert.rejects(late.refuses());
  await late.catches();
  assert.deepEqual(errorsOfSpans(), ["late.throws TypeError", "late.timesOut MK_TIMED_OUT"]);
});
