/**
 * Goal: a program adds a node to its web server in one line, with its own login. Method: one node with a port of its own,
 * mounted in a server of node:http and called as a function of the Web's Request; the same requests go all three ways.
 */
import assert from "node:assert/strict";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { app, client, Rejection, Service, startNode, type Messages } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { listening } from "../lib/listening.ts";
import { anyPort, started } from "../lib/started-node.ts";

interface User {
  readonly id: string;
  readonly role: "customer" | "clerk";
}

class Orders extends Service<{}, User> {
  static readonly messages: Messages<Orders> = {
    place: true,
    placeLater: true,
    refuse: true,
    all: true,
    count: { readOnly: true },
    find: { readOnly: true },
    sorted: { readOnly: true },
    remind: { readOnly: true },
  };
  readonly items: string[] = [];

  place(item: string): { item: string; by: string | undefined; at: Date; note: undefined } {
    this.items.push(item);
    return { item, by: this.turn.sender.user?.id, at: new Date(this.turn.now()), note: undefined };
  }
  async placeLater(item: string): Promise<string> {
    await this.turn.sleep(1);
    this.items.push(item);
    await this.turn.sleep(1);
    return `${this.turn.sender.user?.role} ${this.turn.sender.user?.id}`;
  }
  refuse(why: string) {
    throw new Rejection(why, { code: why });
  }
  all(item: string): { orders: Map<string, number> } {
    this.items.push(item);
    return { orders: new Map([[item, 1]]) };
  }
  count(): number {
    return this.items.length;
  }
  find(beginning: string, most: number): string[] {
    return this.items.filter((item) => item.startsWith(beginning)).slice(0, most);
  }
  sorted(): string[] {
    return this.items.sort();
  }
  remind(): void {
    this.turn.schedule(this.count as never, 1_000);
  }
}

const notes: string[] = [];
const shopWith = (exactPaths?: false) =>
  app({ version: 1 })
    .service("orders", () => new Orders())
    .http({
      basePath: "/api",
      exactPaths,
      async authenticate(request, { native }) {
        const token = request.headers.get("authorization");
        if (token === "framework") return native?.user;
        if (token === null) return undefined;
        if (token === "old") return Response.json({ renew: "your token" }, { status: 403, headers: { "x-a": "b" } });
        if (token === "broken") throw new Error("the table of users is at 10.0.0.7");
        const { pathname, search } = new URL(request.url);
        assert.match(pathname, /^\/api\//);
        // However the path is written, this is what a program can compare.
        if (pathname === "/api/orders/all" && search === "?refused") return new Response("no", { status: 403 });
        return { id: token, role: "customer" };
      },
      status: ({ message }) => (message === "FORBIDDEN" ? 403 : message === "WRONG" ? 7 : 409),
    });

const shop = shopWith();

const onNote = ({ message }: { message: string }): number => notes.push(message);
const { node, data } = await started(shop, { name: "shop", http: anyPort, admin: anyPort, keepAnswers: "7 d", onNote });

type Way = (path: string, init?: RequestInit) => Promise<Response>;

async function waysTo(mounted: typeof node): Promise<Readonly<Record<string, Way>>> {
  const framework = createServer((request, response) => {
    // As Express does for `use("/api", …)`.
    Object.assign(request, { originalUrl: request.url, url: request.url!.replace(/^\/api/, "") });
    mounted.middleware(request, response, () => response.writeHead(404).end("a page of the framework"));
  });
  await listening(framework);
  return {
    "its own port": (path, init) => fetch(`http://127.0.0.1:${mounted.address.http!.port}${path}`, init),
    "the middleware": (path, init) =>
      fetch(`http://127.0.0.1:${(framework.address() as AddressInfo).port}${path}`, init),
    "the Web's Request": (path, init) => mounted.fetch(new Request(`http://shop.example${path}`, init)),
  };
}

const ways = await waysTo(node);
const lenientWays = await waysTo((await started(shopWith(false), { name: "lenient", http: anyPort })).node);

const post = (way: Way, path: string, args: unknown, headers: Record<string, string> = {}): Promise<Response> =>
  way(path, {
    method: "POST",
    body: typeof args === "string" ? args : JSON.stringify(args),
    headers: { "content-type": "application/json", authorization: "ann", ...headers },
  });
const answerOf = async (response: Response): Promise<[status: number, body: any]> => [
  response.status,
  await response.json(),
];
const count = (): Promise<number> => node.client("orders").count();

for (const [name, way] of Object.entries(ways)) {
  test(`${name}: a handler knows the user, also behind an await, and answers as JSON.stringify writes it`, async () => {
    const [status, placed] = await answerOf(await post(way, "/api/orders/place", ["apples"]));
    assert.deepEqual([status, Object.keys(placed), placed.by], [200, ["item", "by", "at"], "ann"]);
    assert.equal(new Date(placed.at).toISOString(), placed.at);
    assert.deepEqual(await answerOf(await post(way, "/api/orders/placeLater", ["pears"])), [200, "customer ann"]);
  });

  test(`${name}: nobody calls without a user, and the program may answer itself`, async () => {
    const before = await count();
    const ask = async (authorization?: string): Promise<Response> =>
      way("/api/orders/place", {
        method: "POST",
        body: '["x"]',
        headers: { "content-type": "application/json", ...(authorization === undefined ? {} : { authorization }) },
      });
    const [status, { code }] = await answerOf(await ask());
    assert.deepEqual([status, code], [401, "MK_UNAUTHENTICATED"]);
    const old = await ask("old");
    assert.equal(old.headers.get("x-a"), "b");
    assert.deepEqual(await answerOf(old), [403, { renew: "your token" }]);
    const [broken, { message }] = await answerOf(await ask("broken"));
    assert.equal(broken, 500);
    assert.doesNotMatch(message, /10\.0\.0\.7/);
    assert.match(notes.join("\n"), /`authenticate` failed.*the table of users is at 10\.0\.0\.7/);
    assert.equal(await count(), before);
  });

  test(`${name}: the program sees the path as the node understands it`, async () => {
    for (const path of ["orders/all", "orders/%61ll", "%6Frders/all"]) {
      assert.equal((await post(lenientWays[name]!, `/api/${path}?refused`, ["x"])).status, 403);
      assert.equal((await post(way, `/api/${path}?refused`, ["x"])).status, path === "orders/all" ? 403 : 404);
    }
  });

  test(`${name}: a key belongs to its user`, async () => {
    const place = async (authorization: string): Promise<string> =>
      (await post(way, "/api/orders/place", ["plums"], { authorization, "idempotency-key": name.slice(0, 7) })).text();
    const before = await count();
    const first = await place("ann");
    assert.notEqual(await place('ann" 1'), first);
    assert.equal(await place("ann"), first);
    assert.equal(await count(), before + 2);
  });

  test(`${name}: what JSON cannot represent undoes the request, frees its key, and is named`, async () => {
    const before = await count();
    const headers = { "idempotency-key": `all ${name.length}` };
    const [status, { message }] = await answerOf(await post(way, "/api/orders/all", ["figs"], headers));
    assert.equal(status, 406);
    assert.match(message, /changed nothing, because answer\.orders is a Map/);
    assert.equal(await count(), before);
    assert.equal((await post(way, "/api/orders/place", ["figs"], headers)).status, 200);
  });

  test(`${name}: a message that only reads is asked with GET, and cannot write`, async () => {
    const get = (path: string, method = "GET"): Promise<Response> =>
      way(`/api/orders/${path}`, { method, headers: { authorization: "ann" } });
    const before = await count();
    const counted = await get("count");
    assert.equal(counted.headers.get("cache-control"), "no-store");
    assert.deepEqual(await answerOf(counted), [200, before]);
    assert.equal(await (await get("count", "HEAD")).text(), "");
    const args = encodeURIComponent(JSON.stringify(["app", 1]));
    assert.deepEqual(await answerOf(await get(`find?utm=1&args=${args}`)), [200, ["apples"]]);
    assert.equal((await get("find?args=apples")).status, 400);
    for (const [path, what] of [
      ["sorted", /readOnly, and changed a persistent object \(array\)/],
      ["remind", /readOnly, and set a timer/],
    ] as const) {
      const [status, { code, message }] = await answerOf(await get(path));
      assert.deepEqual([status, code], [500, "MK_READ_ONLY"]);
      assert.match(message, what);
    }
    if (name === "the middleware") return;
    const refused = await get("place");
    assert.deepEqual([refused.status, refused.headers.get("allow")], [405, "POST"]);
    assert.equal((await get("count", "DELETE")).headers.get("allow"), "GET, HEAD, POST");
  });

  test(`${name}: the program chooses the status of a rejection`, async () => {
    assert.equal((await post(way, "/api/orders/refuse", ["FORBIDDEN"])).status, 403);
    assert.equal((await post(way, "/api/orders/refuse", ["LATE"])).status, 409);
    assert.equal((await post(way, "/api/orders/refuse", ["WRONG"])).status, 409);
    assert.match(notes.join("\n"), /must return a number from 400 to 599 for a Rejection, not 7/);
  });
}

test("the middleware passes on what is not for a message; the others say that there is nothing", async () => {
  const { "the middleware": middleware, "the Web's Request": request } = ways;
  const page = "a page of the framework";
  for (const path of ["/", "/api/metrics", "/api/stock/take", "/api/orders/17", "/api/orders/place/x"]) {
    assert.equal(await (await post(middleware!, path, [])).text(), page);
    assert.equal((await post(request!, path, [])).status, 404);
  }
  // A route of the framework may look like a message.
  assert.equal(await (await middleware!("/api/orders/place")).text(), page);
});

test("the refusal of a GET says where the metrics are, and whether the path names a message", async () => {
  for (const [way, path, remedy] of [
    ["the Web's Request", "/api/metrics", /mount `node.admin`/],
    ["the Web's Request", "/api/readyz", /Ask for \/readyz/],
    ["its own port", "/api/metrics", /Ask for \/metrics/],
    ["the Web's Request", "/api/orders/plaice", /names no message/],
    ["the Web's Request", "/api/orders/place", /readOnly/],
  ] as const) {
    const response = await ways[way]!(path);
    assert.equal(response.status, 405);
    assert.match(await response.text(), remedy);
  }
});

test("the middleware takes a body that was parsed before, and refuses numbers that may have changed", async () => {
  const parsing = createServer((request: IncomingMessage & { body?: unknown }, response) => {
    let text = "";
    request.on("data", (piece) => (text += piece));
    request.on("end", () => {
      const how = request.headers["x-parser"];
      if (how !== "gone") request.body = how === "text" ? text : how === "raw" ? Buffer.from(text) : JSON.parse(text);
      node.middleware(request, response);
    });
  });
  const port = await listening(parsing);
  const way: Way = (path, init) => fetch(`http://127.0.0.1:${port}${path}`, init);
  const send = async (body: string, parser: string): Promise<[number, any]> =>
    answerOf(await post(way, "/api/orders/refuse", body, { "x-parser": parser }));
  for (const parser of ["json", "text", "raw"]) assert.equal((await send('["LATE"]', parser))[0], 409);
  for (const parser of ["json", "text", "raw"]) {
    const [status, { message }] = await send('[{ "id": [9007199254740993] }]', parser);
    assert.equal(status, 400);
    assert.match(message, /arguments\[0\]\.id\[0\]: .* would arrive as 9007199254740992/);
  }
  assert.equal((await send('{"a":1}', "json"))[0], 400);
  const [status, { message }] = await send("[]", "gone");
  assert.equal(status, 500);
  assert.match(message, /was read before the node got the request/);
});

test("`authenticate` gets the user whom the framework has found, and the answer keeps the framework's headers", async () => {
  const user: User = { id: "cy", role: "clerk" };
  let hijacked = 0;
  const server = createServer((request, response) => {
    if (request.headers["x-wrapped"] === undefined) {
      response.setHeader("x-framework", "yes");
      return node.middleware(Object.assign(request, { user }), response);
    }
    // As Fastify does, after it has read the body.
    const wrapped = { raw: request, headers: request.headers, user, body: ["nuts"] };
    const reply = { raw: response, hijack: () => hijacked++, getHeaders: () => ({ "x-framework": "yes" }) };
    request.resume().on("end", () => node.middleware(wrapped, reply));
  });
  const port = await listening(server);
  const served: Way = (path, init) => fetch(`http://127.0.0.1:${port}${path}`, init);
  const place = (way: Way, headers = {}): Promise<Response> =>
    post(way, "/api/orders/place", ["nuts"], { authorization: "framework", ...headers });
  const requestOf = (path: string, init?: RequestInit): Request =>
    Object.assign(new Request(`http://shop.example${path}`, init), { user });
  for (const headers of [{}, { "x-wrapped": "yes" }]) {
    const response = await place(served, headers);
    assert.deepEqual([(await answerOf(response))[1].by, response.headers.get("x-framework")], ["cy", "yes"]);
  }
  assert.equal(hijacked, 1);
  const byFetch = async (...native: [unknown?]): Promise<string | undefined> =>
    (await answerOf(await place((path, init) => node.fetch(requestOf(path, init), ...native))))[1].by;
  assert.deepEqual([await byFetch(), await byFetch(undefined)], ["cy", undefined]);
  assert.equal(await byFetch({ user: { id: "bob" } }), "bob");
  assert.equal((await place(ways["its own port"]!)).status, 401);
});

test("node.client and client() take the key of an event, a user and headers", async () => {
  const before = await count();
  const user: User = { id: "ann", role: "clerk" };
  const inside = node.client("orders", { idempotencyKey: "event 1", user });
  const placed = await inside.place("kiwis");
  assert.deepEqual(await inside.place("kiwis"), placed);
  await assert.rejects(inside.place("limes"), { code: "MK_KEY_REUSED" });
  assert.equal(placed.by, "ann");
  let tokens = 0;
  const url = `http://127.0.0.1:${node.address.http!.port}/api/orders`;
  const headers = async (): Promise<Record<string, string>> => ({ authorization: ++tokens < 3 ? "ann" : "old" });
  const outside = client<Orders>(url, { idempotencyKey: "event 1", headers });
  assert.deepEqual(await outside.place("kiwis"), placed);
  await assert.rejects(outside.place("limes"), { code: "MK_KEY_REUSED" });
  await assert.rejects(outside.place("kiwis"), { code: "MK_UNAUTHENTICATED", message: /403: .*renew/ });
  await assert.rejects(client<Orders>(url).place("kiwis"), { code: "MK_UNAUTHENTICATED" });
  assert.equal((await client<Orders>(url, { headers: { authorization: "bob" } }).place("kiwis")).by, "bob");
  assert.equal(await count(), before + 2);

  // A key in quotes is the same text on each way.
  const key = ' "a" ';
  await node.client("orders", { idempotencyKey: key, user }).place("dates");
  await client<Orders>(url, { idempotencyKey: key, headers: { authorization: "ann" } }).place("dates");
  assert.equal(await count(), before + 3);
  for (const idempotencyKey of ["", "ä", "x".repeat(256), 5 as never]) {
    assert.throws(() => node.client("orders", { idempotencyKey }), { code: "MK_USAGE" });
    assert.throws(() => client(url, { idempotencyKey }), { code: "MK_USAGE" });
  }
  for (const wrong of [{}, "", { id: 7 }, { id: "" }, 5])
    assert.throws(() => node.client("orders", { user: wrong as never }), { code: "MK_USAGE" });
});

test("with a port for operators, their pages are there and no longer with the services", async () => {
  const admin = `http://127.0.0.1:${node.address.admin!.port}`;
  assert.equal(await (await fetch(`${admin}/readyz`)).text(), "ready\n");
  assert.equal((await fetch(`${admin}/orders/count`)).status, 404);
  assert.equal((await ways["its own port"]!("/metrics")).status, 404);
  const mounted = await node.admin(new Request("http://shop.example/behind/a/login/metrics"));
  assert.match(await mounted.text(), /maceken_info\{name="shop"\} 1/);
  assert.equal((await node.admin(new Request("http://shop.example/livez", { method: "POST" }))).status, 405);
});

test("a program mounts the dashboard behind its own login", async () => {
  const page = await node.admin(new Request("http://shop.example/"));
  assert.match(await page.text(), /^<!doctype html>/);
  const ask = (headers: Record<string, string>): Promise<Response> =>
    node.admin(
      new Request("http://shop.example/behind/a/login/ask", {
        method: "POST",
        headers: { "content-type": "application/json", ...headers },
        body: '{"command":"status"}',
      }) as never,
    ) as Promise<Response>;
  assert.equal(((await (await ask({ "sec-fetch-site": "same-origin" })).json()) as { name: string }).name, "shop");
  assert.equal((await ask({ "sec-fetch-site": "cross-site" })).status, 401);
});

test("the dashboard is also a middleware, and is found where the framework leaves its path in the URL", async () => {
  const server = createServer((request, response) => node.admin(request, response, () => response.end("passed on")));
  const port = await listening(server);
  const way: Way = (path, init) => fetch(`http://127.0.0.1:${port}${path}`, init);
  assert.match(await (await way("/")).text(), /^<!doctype html>/);
  assert.equal((await answerOf(await post(way, "/ask", { command: "status" })))[1].name, "shop");
  assert.equal(await (await way("/users")).text(), "passed on");

  const statusAt = async (path: string, accept = "*/*"): Promise<number> =>
    (await node.admin(new Request(`http://shop.example${path}`, { headers: { accept } }))).status;
  assert.deepEqual(
    [await statusAt("/admin"), await statusAt("/ops", "text/html"), await statusAt("/ops/readz")],
    [200, 200, 404],
  );
});

test("answers are kept for as long as the program says", async () => {
  assert.equal(nodeInternals(node).kernel.view.limits.idempotencyKeepMs, 7 * 86_400_000);
  const start = (keepAnswers: string): Promise<unknown> =>
    startNode({ app: shop, name: "shop", data: join(data, "other"), keepAnswers: keepAnswers as "7 d" });
  for (const wrong of ["7 months", "0 d", ""]) await assert.rejects(start(wrong), { code: "MK_USAGE" });
});
