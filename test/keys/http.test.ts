/**
 * Goal: each way into a node reaches the key that its caller means, and `authenticate` sees that key, however it is spelt.
 * Method: the help desk on real nodes in this process, called over loopback.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { browserClient, type KeptCall } from "#maceken/browser/browser.js";
import { app, type AskedMessage, client, keyUrl, type Messages, Service, sharedNode } from "#maceken/index.js";
import { client as pageClient } from "#maceken/node/clients/page-client.js";
import { dataFolder, events, hears, listened, run, serve, shows } from "../browser/live-harness.ts";
import { post } from "../lib/post.ts";
import { until } from "../lib/until.ts";
import { deskApp, outcomeOf, type Ticket } from "./desk.ts";

type Desk = ReturnType<typeof deskApp>;

async function refusalOf(answer: Promise<Response>): Promise<string> {
  const response = await answer;
  return `${response.status} ${((await response.json()) as { code: string }).code}`;
}

/** The desk with the organisation acme and its ticket 1. */
async function startDesk(http: Parameters<Desk["http"]>[0] = {}) {
  const running = await run(deskApp().http(http));
  await running.node.client("orgs")("acme").signUp();
  await running.node.client("orgs")("acme").open("printer");
  return running;
}

/** Listens as a page does, with a ticket for the path and this entry in its list. Returns the one event of a poll. */
async function poll(url: string, path: string, service: unknown, method: string, user: string): Promise<string> {
  const asking = { accept: "application/vnd.maceken.ticket+json", "x-org": user };
  const ticket = await (await fetch(`${url}${path}?args=[]`, { headers: asking })).json();
  const listening = { accept: "text/event-stream", "x-org": user };
  return (await post(`${url}/-/live?deltas&poll`, [[service, method, [], ticket]], listening)).text();
}

for (const exactPaths of [true, false])
  test(`every client reaches the same key, whatever its parameters contain, with exactPaths: ${exactPaths}`, async () => {
    const { node, url } = await run(deskApp().http({ exactPaths }));
    const api = browserClient<Desk>(url);
    const inUrls = [
      "a/tickets/b",
      "100% ?#&",
      "Müller 株式会社 🎫",
      "a.b...",
      "x.--tickets.--y",
      "-",
      "語".repeat(512),
    ];
    for (const text of exactPaths ? inUrls : [...inUrls, ".", "..", "half \ud800"]) {
      await api.orgs(text).signUp();
      await api.tickets(text, text).create("by the page");
      const { title, self } = await node.client("tickets")(text, text).get();
      assert.deepEqual([title, self.params], ["by the page", { org: text, id: text }]);
      if (!exactPaths) assert.equal((await client<Ticket>(`${url}/${self.service}`).get()).title, title);
      assert.equal((await client<Ticket>(keyUrl(`${url}/`, "orgs", text, "tickets", text)).get()).title, title);
      assert.equal((await fetch(`${keyUrl(url, "tickets", text, text)}/get`)).status, exactPaths ? 404 : 200);
      if (!inUrls.includes(text)) continue;
      const encoded = encodeURIComponent(text);
      assert.equal((await client<Ticket>(`${url}/orgs/${encoded}/tickets/${encoded}`).get()).title, title);
    }
  });

test("a URL with a slash at its end reaches a key that has the name of a kind", async () => {
  const { node, url } = await run(deskApp());
  for (const name of ["orgs", "tickets"]) {
    await client<{ signUp(): void }>(`${url}/orgs/${name}/`).signUp();
    await node.client("tickets")(name, name).create(name);
    assert.equal((await client<Ticket>(`${url}/orgs/${name}/tickets/${name}/`).get()).title, name);
    await assert.rejects(client<Ticket>(`${url}/orgs/./${name}/`).get(), { code: "MK_ADDRESS_INVALID" });
  }
});

test("an invalid parameter is refused by each client, with the status 400", async (t) => {
  const { node, url } = await startDesk();
  const api = browserClient<Desk>(url);
  for (const id of ["", 1, undefined, "x".repeat(513)] as string[]) {
    assert.throws(() => node.client("tickets")("acme", id), { code: "MK_ADDRESS_INVALID", status: 400 });
    assert.throws(() => keyUrl(url, "orgs", "acme", "tickets", id), { code: "MK_ADDRESS_INVALID" });
    await assert.rejects(api.tickets("acme", id).get(), { code: "MK_ADDRESS_INVALID" });
    await shows(listened(t, api.tickets("acme", id).get.live()), "MK_ADDRESS_INVALID");
  }
});

test("the refusal of a long key names the unit of the limit, for each sort of key", async () => {
  const shop = deskApp().keyed("carts/:key", Cart, { wasUnnamed: true });
  for (const http of [{}, { authenticate: () => "ann" }]) {
    const { url } = await run(shop.http({ ...http, exactPaths: false }));
    for (const path of ["/orgs/KEY/signUp", "/KEY/name"]) {
      assert.equal((await post(url + path.replace("KEY", "🎫".repeat(256)))).status, 200);
      const refusal = await post(url + path.replace("KEY", "🎫".repeat(257)));
      assert.match(await refusal.text(), /more than 512 characters, counted in UTF-16 code units/);
    }
  }
});

test("a shared node has clients for kinds before it starts", async (t) => {
  const node = sharedNode({ app: deskApp(), name: "shared-desk", data: dataFolder(), onNote() {} });
  t.after(() => node.stop());
  const acme = node.client("orgs")("acme");
  await acme.signUp();
  assert.equal(
    (
      await node
        .client("tickets")("acme", await acme.open("printer"))
        .get()
    ).title,
    "printer",
  );
});

test("each refusal has its status, and the app's `status` is only for its own rejections", async () => {
  const { url } = await startDesk({ status: () => 418 });
  const badCursor = encodeURIComponent(JSON.stringify(["open", { after: "forged" }]));
  const cases = {
    "POST /orgs/acme/tickets/2/set": "404 MK_NO_SUCH_KEY",
    "GET /orgs/nobody/name": "404 MK_NO_SUCH_KEY",
    [`GET /orgs/acme/tickets?args=${badCursor}`]: "400 MK_CURSOR_INVALID",
    [`POST /orgs/${"x".repeat(513)}/signUp`]: "400 MK_ADDRESS_INVALID",
    "GET /orgs/nobody/tickets/1/set": "405 MK_HTTP_METHOD",
    "POST /orgs/acme/missing": "404 MK_METHOD_UNKNOWN",
    "POST /orgs/signUp": "404 MK_SERVICE_UNKNOWN",
    "POST /%23keys/next": "404 MK_SERVICE_UNKNOWN",
    "POST /orgs.--ac.-6de/signUp": "404 MK_SERVICE_UNKNOWN",
    "POST /orgs//signUp": "404 MK_HTTP_NOT_FOUND",
    "POST /orgs/%ff/signUp": "404 MK_HTTP_NOT_FOUND",
    "POST /tickets/1/set": "404 MK_HTTP_NOT_FOUND",
    "POST /orgs/acme/1/set": "404 MK_HTTP_NOT_FOUND",
    "POST /orgs/acme/orgs/acme/note": "404 MK_HTTP_NOT_FOUND",
    "POST /reports/acme/tickets/1/set": "404 MK_HTTP_NOT_FOUND",
    "POST /orgs/acme/tickets/1/set/more": "404 MK_HTTP_NOT_FOUND",
  };
  for (const [request, expected] of Object.entries(cases)) {
    const [method, path] = request.split(" ");
    assert.equal(await refusalOf(method === "GET" ? fetch(url + path) : post(url + path)), expected, request);
  }
});

test("a call that waits while its key is erased gets 410", async () => {
  const { node, url, metric } = await startDesk();
  const before = node.turn;
  const waiting = refusalOf(post(`${url}/orgs/acme/tickets/1/approval`));
  await until("the call is suspended", () => node.turn > before);
  await node.client("orgs")("acme").leave();
  assert.equal(await waiting, "410 MK_ERASED");
  assert.equal(await metric('turn_seconds_count{handler="tickets.approval"}'), 1);
  assert.doesNotMatch(await (await fetch(`${url}/metrics`)).text(), /acme/);
});

const spellings = [
  "/orgs/acme/tickets/1",
  "/%6frgs/%61cme/ticket%73/%31",
  "/tickets/acme/1",
  "/orgs.--acme.--tickets.--1",
  "/orgs%2e-%2dacme.--tickets.--1",
  "/tickets.--acme.--1",
];

test("`authenticate` gets the same message and URL for every spelling of a key, also of a live query", async (t) => {
  const seen: [string, AskedMessage][] = [];
  const authenticate = (request: Request, asked: AskedMessage) => {
    seen.push([new URL(request.url).pathname, asked]);
    return request.headers.get("x-org") === asked.key ? asked.key : undefined;
  };
  const { url } = await startDesk({ authenticate, basePath: "/api", exactPaths: false });
  const entries = [["tickets", "acme", "1"], "tickets.--acme.--1", "orgs.--acme.--tickets.--1"];
  for (const [index, spelling] of spellings.entries())
    for (const base of [`${url}/api`, url]) {
      const path = `${spelling}/get`;
      assert.equal((await post(base + path, [], { "x-org": "acme" })).status, 200, spelling);
      assert.equal((await post(base + path, [], { "x-org": "other" })).status, 401, spelling);
      assert.equal((await fetch(base + path, { headers: { "x-org": "other" } })).status, 401, spelling);
      await hears(await events(t, base + path, { "x-org": "acme" }), "printer");
      assert.match(await poll(base, path, entries[index % 3], "get", "acme"), /printer/);
    }
  const params = { org: "acme", id: "1" };
  const asked = { service: "orgs.--acme.--tickets.--1", key: "acme", kind: "tickets", params, message: "get" };
  assert.equal(seen.length, spellings.length * 2 * 6);
  for (const each of seen) assert.deepEqual(each, ["/api/orgs/acme/tickets/1/get", asked]);
});

test("the ticket for a customer's own key does not let it listen to another's", async () => {
  const authenticate = (request: Request, { key }: AskedMessage) =>
    request.headers.get("x-org") === key ? key : undefined;
  const { url } = await startDesk({ authenticate, exactPaths: false });
  for (const entry of [["tickets", "acme", "1"], "tickets.--acme.--1", ["orgs", "other", "1"], ["no"], [], [1]])
    assert.match(await poll(url, "/tickets/other/1/get", entry, "get", "other"), /MK_HTTP_BAD_REQ|MK_ADDRESS_INV/);
});

test("an Idempotency-Key knows its request in every spelling", async () => {
  const { node, url } = await startDesk({ exactPaths: false });
  for (const path of ["/orgs/acme", "/orgs.--acme"])
    assert.equal(await (await post(`${url}${path}/open`, ["once"], { "idempotency-key": "k" })).json(), "2");
  assert.equal(await node.client("orgs", { idempotencyKey: "k" })("acme").open("once"), "2");
});

class Cart extends Service {
  static readonly messages: Messages<Cart> = { note: true, name: { readOnly: true } };
  readonly notes: string[] = [];
  readonly customer: string;

  constructor(customer: string) {
    super();
    this.customer = customer;
  }
  note(text: string) {
    this.notes.push(text);
  }
  name() {
    return `cart of ${this.customer}`;
  }
}

test("a key of a kind with `wasUnnamed` keeps its route, and cannot pose as a named service or a key of another kind", async () => {
  const seen: unknown[] = [];
  const authenticate = (request: Request, { kind, key }: AskedMessage) => {
    seen.push([kind, key, new URL(request.url).pathname]);
    return "ann";
  };
  const { node, url } = await run(
    deskApp().keyed("carts/:customer", Cart, { wasUnnamed: true }).http({ authenticate, exactPaths: false }),
  );
  await node.client("orgs")("acme").signUp();
  const paths = {
    "ann@shop.test": "/ann%40shop.test/name",
    "#keys": "/%23keys/name",
    orgs: "/orgs/name",
    reports: "/carts/reports/name",
    "orgs.--acme": "/carts/orgs.--acme/name",
    "carts.--ann": "/carts/carts.--ann/name",
    "..": "/carts.--../name",
  };
  for (const [key, path] of Object.entries(paths)) {
    seen.length = 0;
    const expected = `cart of ${key}`;
    assert.equal(await node.client("carts")(key).name(), expected);
    assert.equal(await (await fetch(url + path)).json(), expected);
    assert.equal(await (await fetch(`${url}/${nameOfPath(["carts", key])}/name`)).json(), expected);
    assert.deepEqual(seen, Array(2).fill(["carts", key, path]));
  }
});

test("a page that gives no key reaches no key, also where the name of the kind could be one", async (t) => {
  const carts = deskApp().keyed("carts/:customer", Cart, { wasUnnamed: true });
  const mixed = deskApp().keyed("carts/:customer", Cart);
  for (const shop of [carts, mixed] as (typeof carts)[]) {
    const { node, url } = await run(shop);
    const mounted = await serve(t, (request, response) => node.middleware(request, response, () => response.end()));
    const before = node.turn;
    for (const [index, key] of [[undefined], [null], [], [{}], [true], [1n]].entries()) {
      const cart = browserClient<typeof carts>(index % 2 ? url : mounted).carts(...(key as unknown as [string]));
      await assert.rejects(cart.note("tea"), { code: "MK_ADDRESS_INVALID", status: 400 });
      await shows(listened(t, cart.name.live()), "MK_ADDRESS_INVALID");
    }
    assert.equal(node.turn, before);
    assert.equal(await browserClient<typeof carts>(url).carts("carts").name(), "cart of carts");
  }
});

for (const [where, connect] of Object.entries({ "in Node": client, "in a page": pageClient as typeof client }))
  for (const exactPaths of [true, false])
    test(`\`client\` ${where} reaches no other service if a parameter vanishes from its URL, with exactPaths: ${exactPaths}`, async () => {
      const { node, url } = await run(
        deskApp().keyed("carts/:customer", Cart, { wasUnnamed: true }).http({ exactPaths }),
      );
      await node.client("orgs")("acme").signUp();
      const before = node.turn;
      for (const id of ["..", ".", "%2e%2E", ".%2e", "../", "..?a", ".. ", ".\n.", "1\\..\\.."])
        assert.throws(() => connect(`${url}/orgs/acme/tickets/${id}`), { code: "MK_ADDRESS_INVALID" }, id);
      for (const path of ["/carts/", "/tickets/../17", "/tickets/%2E%2E/reports"])
        await assert.rejects(connect<Cart>(url + path).note("tea"), { code: "MK_ADDRESS_INVALID" }, path);
      assert.equal(node.turn, before);
      for (const path of exactPaths ? ["/carts/ann/"] : ["/ann/", "/carts/ann/", "/old/../ann", "/./ann"])
        assert.equal(await connect<Cart>(url + path).name(), "cart of ann", path);
    });

test("a service or a key of `wasUnnamed` still answers a page after React has called it", async (t) => {
  const { url } = await run(deskApp().keyed("carts/:key", Cart, { wasUnnamed: true }).http({ exactPaths: false }));
  const api = browserClient<any>(url) as any;
  assert.deepEqual(await api.reports(undefined).orgs(), await browserClient<Desk>(url).reports.orgs());
  assert.equal(await api["a&b"](null).name(), "cart of a&b");
  await shows(listened(t, api["a&b"].name.live()), "cart of a&b");
  assert.equal(await api.orgs.name(), "cart of orgs");
});

test("`authenticate` gets the stored name of a key of `wasUnnamed`, with its kind", async () => {
  const seen: AskedMessage[] = [];
  const authenticate = (_: Request, asked: AskedMessage) => `${seen.push(asked)}`;
  const mixed = deskApp().keyed("carts/:key", Cart, { wasUnnamed: true });
  const { url } = await run(mixed.http({ authenticate, exactPaths: false }));
  for (const path of ["/a%40b/name", "/%23keys/name", "/reports/orgs", "/orgs.--acme/signUp"])
    assert.equal((await post(url + path)).status, 200);
  assert.deepEqual(seen, [
    { service: "a.-40b", key: "a@b", kind: "carts", params: { key: "a@b" }, message: "name" },
    { service: "0.--.-23keys", key: "#keys", kind: "carts", params: { key: "#keys" }, message: "name" },
    { service: "reports", message: "orgs" },
    { service: "orgs.--acme", key: "acme", kind: "orgs", params: { org: "acme" }, message: "signUp" },
  ]);
});

test("a framework keeps its own routes below the path of a kind", async (t) => {
  const { node } = await startDesk();
  const url = await serve(t, (request, response) =>
    node.middleware(request, response, () => response.writeHead(299).end()),
  );
  for (const path of ["/orgs/acme", "/orgs/acme/logo", "/orgs/acme/tickets/1", `/orgs/${"x".repeat(600)}/logo`])
    assert.equal((await fetch(url + path)).status, 299, path);
  assert.equal((await fetch(`${url}/orgs/acme/tickets/1/get`)).status, 200);
});

test("a framework passes on the requests for a new key that is spelt like the node's own service", async (t) => {
  const { node } = await run(
    app({ version: 1 }).keyed("carts/:key", Cart, { wasUnnamed: true }).http({ exactPaths: false }),
  );
  await node.client("carts")("ann").note("tea");
  const url = await serve(t, (request, response) => node.middleware(request, response, () => response.end("0")));
  assert.equal(await (await fetch(`${url}/%23keys/name`)).json(), "cart of #keys");
});

test("a live list follows the keys below its owner, and a live query follows the erasure and rebirth of its key", async (t) => {
  const { node, url } = await startDesk();
  const api = browserClient<Desk>(url);
  const open = listened(t, api.orgs("acme").tickets.live("open"));
  const ticket = listened(t, api.tickets("acme", "2").get.live());
  const printer = { id: "1", title: "printer" };
  await shows(ticket, "MK_NO_SUCH_KEY");
  await api.orgs("acme").open("mouse");
  assert.deepEqual(open.now().value, { rows: [printer, { id: "2", title: "mouse" }], total: 2 });
  assert.equal(ticket.now().value?.title, "mouse");
  await node.client("tickets")("acme", "2").set("closed");
  await shows(open, { rows: [printer], total: 1 });
  await node.client("tickets")("acme", "1").erase();
  await shows(open, { rows: [], total: 0 });
  await node.client("orgs")("acme").leave();
  await shows(open, "MK_NO_SUCH_KEY");
  await shows(ticket, "MK_NO_SUCH_KEY");
  assert.equal(open.now().error?.status, 404);
  assert.equal(await outcomeOf(api.orgs("acme").signUp()), "ok");
  await shows(open, { rows: [], total: 0 });
});

test("in a page, a live query of a key is one object, and a service survives being called as React calls its state", () => {
  const api = browserClient<Desk>("/api");
  assert.equal(api.orgs("a").tickets.live("open"), api.orgs("a").tickets.live("open"));
  assert.notEqual(api.orgs("a").tickets.live("open"), api.orgs("b").tickets.live("open"));
  const asState = api.reports as unknown as (previous?: unknown) => unknown;
  for (const state of [asState(), asState(null), asState(api.reports)]) assert.equal(state, api.reports);
  const messages = api.reports as unknown as Record<string, { live: unknown }>;
  for (const name of ["name", "length", "call", "prototype"]) assert.equal(typeof messages[name]!.live, "function");
});

test("the next page sends a kept call to its key", async (t) => {
  const { node, url } = await startDesk();
  const localStorage: Record<string, string> = {};
  const page = { document: { cookie: "" }, localStorage, BroadcastChannel: undefined };
  for (const [name, value] of Object.entries(page)) {
    const before = Object.getOwnPropertyDescriptor(globalThis, name);
    Object.defineProperty(globalThis, name, { value, configurable: true });
    t.after(() =>
      before ? Object.defineProperty(globalThis, name, before) : Reflect.deleteProperty(globalThis, name),
    );
  }
  // The first page never gets as far as sending the call.
  const headers = () => new Promise<never>(() => {});
  void browserClient<Desk>(url, { keep: "ann", headers }).tickets("acme", "a/b").create("kept");
  const kept = await new Promise<KeptCall>((onKept) => browserClient<Desk>(url, { keep: "ann", onKept }));
  assert.deepEqual([kept.service, kept.params, kept.method], ["tickets", ["acme", "a/b"], "create"]);
  assert.equal((await node.client("tickets")("acme", "a/b").get()).title, "kept");
});

test("the OpenAPI document has the paths of kinds before any key exists", async () => {
  const { url } = await run(deskApp().http({ openapi: true }));
  const { paths } = (await (await fetch(`${url}/openapi.json`)).json()) as any;
  const { parameters, get, post } = paths["/orgs/{org}/tickets/{id}/get"];
  assert.deepEqual(
    parameters.map(({ name }: { name: string }) => name),
    ["org", "id"],
  );
  assert.deepEqual([post.operationId, get.operationId, post.tags], ["tickets_get", "tickets_get_get", ["tickets"]]);
  const statusesOf = (path: string) => Object.keys(paths[path].post.responses).filter((each) => /404|410/.test(each));
  assert.deepEqual(["/orgs/{org}/open", "/orgs/{org}/signUp", "/reports/orgs"].map(statusesOf), [
    ["404", "410"],
    ["410"],
    [],
  ]);
});
