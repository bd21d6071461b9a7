/**
 * Goal: whoever listens to a message that only reads has its latest answer, and only what `authenticate` and the guards of its path allow.
 * Method: real nodes in this process; `maceken/browser` runs in Node, and events are also read as text.
 */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test, type TestContext } from "node:test";
import { browserClient, CallError, loginChanged } from "#maceken/browser/browser.js";
import { app, Service, type AskedMessage, type MaceNode, type Messages } from "#maceken/index.js";
import { freePorts } from "../lib/free-ports.ts";
import { post } from "../lib/post.ts";
import { until } from "../lib/until.ts";
import { dataFolder, events, hears, listened, run, serve, shows } from "./live-harness.ts";
import { Orders, shopOf, type Shop } from "./shop.ts";

const withUsers = () => shopOf().http({ authenticate: (request) => request.headers.get("x-user") || undefined });
const as = (url: string, user: string) => browserClient<Shop>(url, { headers: () => ({ "x-user": user }) });

const ways: Record<string, (t: TestContext, node: MaceNode<unknown>, url: string) => Promise<string>> = {
  "its own port": async (_, __, url) => url,
  "node.middleware": (t, node) =>
    serve(t, (request, response) => node.middleware(request, response, () => response.writeHead(404).end())),
  "node.fetch": (t, node) =>
    serve(t, async (request, response) => {
      const { method, headers, url } = request;
      const body = method === "POST" ? Readable.toWeb(request) : null;
      const answer = await node.fetch(
        new Request(`http://shop${url}`, { method, headers, body, duplex: "half" } as never),
      );
      const sent = Readable.fromWeb(answer.body as never);
      sent.pipe(response.writeHead(answer.status, [...answer.headers].flat())).once("close", () => sent.destroy());
    }),
};

for (const [way, mount] of Object.entries(ways))
  test(`a page and curl hear each change through ${way}, and leave nothing behind`, async (t) => {
    const { node, url, metric } = await run(shopOf().http({ basePath: "/api", authenticate: () => "ann" }));
    const base = `${await mount(t, node, url)}/api`;
    await t.test("listening", async (t) => {
      const api = browserClient<Shop>(base);
      const [list, count] = [listened(t, api.orders.list.live(2)), listened(t, api.orders.count.live())];
      const curl = await events(t, `${base}/orders/list?args=[1]`);
      await shows(list, []);
      for (const item of ["tea", "jäm\n\n", "egg"]) await node.client("orders").place(item);
      await shows(list, ["jäm\n\n", "egg"]);
      await shows(count, 3);
      await hears(curl, 'data: ["egg"]\n\n');
      assert.equal(await metric("live_questions"), 3);
    });
    await until("nobody listens", async () => (await metric("live_listeners")) === 0);
    assert.deepEqual([await metric("live_questions"), await metric("live_bytes")], [0, 0]);
  });

test("when a call has resolved, all live answers show it, also those that it has not changed", async (t) => {
  const { url } = await run(shopOf());
  const api = browserClient<Shop>(url);
  const [list, count] = [listened(t, api.orders.list.live(1)), listened(t, api.orders.count.live())];
  for (let i = 1; i <= 20; i++) {
    await api.orders.place(`tea ${i}`);
    assert.deepEqual([list.now().value, count.now().value], [[`tea ${i}`], i]);
  }
  assert.equal(await api.orders.idle(), null);
  await Promise.all(
    Array.from({ length: 20 }, async () => assert.ok((await api.orders.place("jam")) <= count.now().value!)),
  );
});

test("the answer to a request with a key names its turn, and is otherwise as it was", async (t) => {
  const { node, url } = await run(shopOf());
  const place = (headers: object) => post(`${url}/orders/place`, ["tea"], headers);
  assert.equal((await place({})).headers.get("maceken-turn"), null);
  const answer = await place({ "idempotency-key": "a" });
  assert.deepEqual([answer.headers.get("maceken-turn"), await answer.text()], [String(node.turn), "2"]);
  await hears(await events(t, `${url}/orders/count`), `id: ${node.turn} `);
});

test("`for await` gives the latest answers, and throws a refusal", async () => {
  const { node, url } = await run(withUsers());
  const seen: string[][] = [];
  const orders = node.client("orders", { user: "ann" });
  await assert.rejects(
    async () => {
      for await (const mine of as(url, "ann").orders.mine.live())
        await (seen.push(mine) === 1 ? orders.place("tea") : orders.ban("ann"));
    },
    { name: "CallError", code: "REJECTED", status: 409, message: "banned" },
  );
  assert.deepEqual(seen, [[], ["tea"]]);
});

test("one run serves all users until the handler looks at who asks", async (t) => {
  const { node, url, metric } = await run(withUsers());
  const pages = ["ann", "bo", "cy"].map((user) => listened(t, as(url, user).orders.mine.live()));
  for (const page of pages) await shows(page, []);
  const before = await metric("live_runs_total");
  await node.client("orders").idle();
  await until("a run", async () => (await metric("live_runs_total")) > before);
  assert.equal(await metric("live_runs_total"), before + 1);
  for (const user of ["ann", "cy"]) await node.client("orders", { user }).place(`for ${user}`);
  for (const [i, mine] of [["for ann"], [], ["for cy"]].entries()) await shows(pages[i]!, mine);
  await node.client("orders").ban("ann");
  await shows(pages[0]!, "REJECTED");
  assert.equal(pages[0]!.now().value, undefined);
  await node.client("orders").clear();
  for (const page of pages) await shows(page, []);
});

test("each question that cannot be answered says why, and the others go on", async (t) => {
  const { node, url } = await run(shopOf());
  const api: any = browserClient(url);
  const expected = [
    [api.orders.place.live("tea"), "MK_HTTP_METHOD"],
    [api.orders.secret.live(), "MK_ORIGIN_REFUSED"],
    [api.orders.broken.live(), "MK_HANDLER_FAILED"],
    [api.orders.byItem.live(), "MK_HTTP_NOT_ACCEPTABLE"],
    [api.orders.popped.live([1, 10]), 11],
    [api.orders.list.live(undefined), ["tea"]],
  ] as const;
  for (const [live] of expected) listened(t, live);
  await shows(expected[4][0], 10);
  await node.client("orders").place("tea");
  const { turn } = node;
  for (const [live, outcome] of expected) await shows(live, outcome);
  assert.equal(node.turn, turn);
  await hears(await events(t, `${url}/orders/broken`), 'event: refused\ndata: {"code":"MK_HANDLER_FAILED"');
  assert.equal((await events(t, `${url}/orders/place`)).response.status, 405);
  const plain = await events(t, `${url}/orders/count`, { accept: "application/json, text/event-stream" });
  assert.equal(plain.response.headers.get("content-type"), "application/json");
});

class Door extends Service {
  static readonly messages: Messages<Door> = {
    open: true,
    hold: true,
    deferred: { readOnly: true, guard: (door) => door.isOpen, otherwise: "defer" },
    dropped: { readOnly: true, guard: (door) => door.isOpen, otherwise: "drop" },
    state: { readOnly: true },
  };
  static readonly exclusive = ["hold", "state"];
  isOpen = false;
  step = "before";

  open(): void {
    this.isOpen = true;
  }
  async hold(): Promise<void> {
    this.step = "half way";
    while (!this.isOpen) await this.turn.sleep(10);
    this.step = "after";
  }
  deferred(): string {
    return "open";
  }
  dropped(): string {
    return "open";
  }
  state(): string {
    return this.step;
  }
}

test("a live question is never stored to wait for a guard or for an exclusive call", async (t) => {
  const house = app({ version: 1 }).service("door", () => new Door());
  const { node, url, metric } = await run(house);
  const { door } = browserClient<typeof house>(url);
  const guarded = [listened(t, door.deferred.live()), listened(t, door.dropped.live())];
  const state = listened(t, door.state.live());
  for (const live of guarded) await shows(live, "MK_GUARDED");
  await shows(state, "before");
  const held = node.client("door").hold();
  const runs = await metric("live_runs_total");
  await until("it is asked again", async () => (await metric("live_runs_total")) > runs + 9);
  assert.deepEqual([state.now().value, await metric("deferred_messages")], ["before", 0]);
  await Promise.all([node.client("door").open(), held]);
  for (const live of guarded) await shows(live, "open");
  await shows(state, "after");
});

test("a Rejection is final whatever its status, and the 500 of a proxy is not", async (t) => {
  const { node } = await run(shopOf().http({ status: () => 503 }));
  const paths: string[] = [];
  const url = await serve(t, (request, response) =>
    paths.push(request.url!) === 1 ? response.writeHead(500).end("no node") : node.middleware(request, response),
  );
  await assert.rejects(browserClient<Shop>(url).orders.place(""), { code: "REJECTED", status: 503 });
  await assert.rejects((browserClient(`${url}/api`) as any)[".."].place(), { status: 404 });
  assert.deepEqual(paths, ["/orders/place", "/orders/place", "/api//place"]);
});

const ticketOf = async (url: string, headers = {}): Promise<string> =>
  (await (
    await fetch(url, { headers: { accept: "application/vnd.maceken.ticket+json", ...headers } })
  ).json()) as string;
const poll = (url: string, body: unknown, headers = {}): Promise<Response> =>
  post(`${url}/-/live?deltas&poll`, body, { accept: "text/event-stream", ...headers });

test("keyed services are live, and `authenticate` gets each question as the GET that would ask it", async (t) => {
  const asked: [string, AskedMessage][] = [];
  const carts = app({ version: 1 })
    .keyed("orders/:key", Orders as new (key: string) => Orders, { wasUnnamed: true })
    .http({
      exactPaths: false,
      authenticate(request, message) {
        const { pathname, searchParams } = new URL(request.url);
        asked.push([`${request.method} ${pathname} ${searchParams.get("args")}`, message]);
        const user = request.headers.get("x-user")!;
        return message.key === user ? user : new Response("<h1>not yours</h1>", { status: 403 });
      },
    });
  const { url } = await run(carts);
  for (const user of ["a/b ?", "-"]) {
    const api = browserClient<typeof carts>(url, { headers: () => ({ "x-user": user }) });
    const [own, other] = [listened(t, api.orders(user).list.live(5)), listened(t, api.orders("bo").list.live(5))];
    await api.orders(user).place("tea");
    await shows(own, ["tea"]);
    await shows(other, "MK_UNAUTHENTICATED");
  }
  // A ticket of another user is of no use.
  const ticket = await ticketOf(`${url}/-/list?args=[7]`, { "x-user": "-" });
  const refused = await poll(url, [["-", "list", [7], ticket]], { "x-user": "bo" });
  assert.match(await refused.text(), /^data: \[0,\[0,"[^"]+",403,\{"code":"MK_UNAUTHENTICATED"/);
  const ofSeven = asked.filter(([request]) => request.endsWith("[7]"));
  assert.equal(ofSeven.length, 2);
  assert.deepEqual(ofSeven[1], ofSeven[0]);
  assert.deepEqual([ofSeven[0]![0], ofSeven[0]![1].key, ofSeven[0]![1].message], ["GET /-/list [7]", "-", "list"]);
});

test("a guard of a path in front of the node also guards the live question", async (t) => {
  const { node } = await run(shopOf());
  const url = await serve(t, (request, response) =>
    request.url!.startsWith("/orders/list") ? response.writeHead(403).end() : node.middleware(request, response),
  );
  const api = browserClient<Shop>(url);
  await shows(listened(t, api.orders.list.live()), "MK_UNAUTHENTICATED");
  await shows(listened(t, api.orders.count.live()), 0);
  const ticket = await ticketOf(`${url}/orders/count`);
  assert.equal((await poll(url, [["orders", "count", [], ticket]])).status, 200);
  const old = ticket.replace(/^\d+/, (second) => String(Number(second) - 1));
  const bodies = [
    [["orders", "list", [], ticket]],
    [["orders", "count", [1], ticket]],
    [["orders", "count", [], old]],
    [["orders", "list", []]],
    [["orders", "list", [], "ü"]],
    [null],
    [],
    {},
    "[",
  ];
  for (const body of bodies) assert.equal((await poll(url, body)).status, 400, JSON.stringify(body));
  for (const body of [Array(101).fill(["orders", "count", [], ticket]), ["x".repeat(70_000)]])
    assert.equal((await poll(url, body)).status, 413);
});

test("headers may be an object, as for `client`", async (t) => {
  const { url } = await run(withUsers());
  const api = browserClient<Shop>(url, { headers: { "x-user": "ann" }, deadlineMs: 10_000 });
  await api.orders.place("tea");
  await shows(listened(t, api.orders.mine.live()), ["tea"]);
});

test("after a login has changed, nothing of the user before is shown", async (t) => {
  const { node, url } = await run(withUsers());
  for (const user of ["ann", "bo"]) await node.client("orders", { user }).place(`for ${user}`);
  let user = "";
  const api = browserClient<Shop>(url, { headers: () => ({ "x-user": user }) });
  const mine = listened(t, api.orders.mine.live());
  await shows(mine, "MK_UNAUTHENTICATED");
  for (user of ["ann", "bo"]) {
    loginChanged(api);
    assert.deepEqual(mine.now(), { value: undefined, error: undefined, isFresh: false });
    await shows(mine, [`for ${user}`]);
  }
});

test("over a restart, a page says that it is out of date, and its call runs once", async (t) => {
  const [data, [port]] = [dataFolder(), await freePorts(1)];
  const first = await run(shopOf(), data, port);
  const api = browserClient<Shop>(first.url);
  const list = listened(t, api.orders.list.live());
  await api.orders.place("tea");
  const curl = await events(t, `${first.url}/orders/list`);
  await hears(curl, "tea");
  const id = /^id: (.*)/m.exec(curl.text)![1]!;
  await first.node.stop();
  await until("the end", () => curl.isOver && !list.now().isFresh);
  assert.deepEqual(list.now().value, ["tea"]);
  // An EventSource would give up at a 503.
  const ask = (headers = {}) => events(t, "http://shop/orders/list", headers, first.node.fetch);
  assert.equal((await ask()).response.status, 503);
  await hears(await ask({ "last-event-id": id }), "retry: 500\nevent: unavailable\n");
  const placed = api.orders.place("jam");
  await run(shopOf(2), data, port);
  assert.equal(await placed, 2);
  await shows(list, ["tea", "jam"]);
});

test("a call is repeated with its key until it is answered or its time is over", async (t) => {
  const { node } = await run(shopOf());
  let losses = 2;
  const url = await serve(t, (request, response) => {
    if (losses-- > 0) response.end = (() => response.destroy()) as never;
    node.middleware(request, response);
  });
  assert.equal(await browserClient<Shop>(url).orders.place("tea"), 1);
  await assert.rejects(browserClient<Shop>(url).orders.place(""), (error) => {
    assert.ok(error instanceof CallError);
    assert.deepEqual([error.code, error.message, error.details], ["REJECTED", "order something", { field: "item" }]);
    return true;
  });
  losses = Infinity;
  await assert.rejects(browserClient<Shop>(url, { deadlineMs: 300 }).orders.idle(), { code: "MK_CLIENT_UNREACHABLE" });
});
