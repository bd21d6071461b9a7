/**
 * Goal: `maceken find` and the dashboard's page say where a word is on all nodes, name each node that was not searched, and give
 * a token only to its node. Method: real nodes in this process, each with its own token; servers that answer as no node would.
 */
import assert from "node:assert/strict";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import {
  app,
  effect,
  ref,
  Service,
  startNode,
  type EffectContext,
  type MaceNode,
  type Messages,
} from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { findWaiting } from "#maceken/node/operators/find-waiting.js";
import type { NodeResult } from "#maceken/node/operators/find-client.js";
import { matchingWord } from "#maceken/observe/format/word-match.js";
import { Browser, findBrowser } from "../lib/browser.ts";
import { freePorts } from "../lib/free-ports.ts";
import { post as postTo } from "../lib/post.ts";
import { until } from "../lib/until.ts";
import { Folder } from "../lib/harness.ts";

const outside = { charge: effect((_: EffectContext, _id: number) => new Promise<void>(() => {})) };

declare class Mails extends Service {
  note(text: string): void;
}

const mails = ref<Mails>("mails/mails");

class Orders extends Service<typeof outside> {
  static readonly messages: Messages<Orders> = { place: true, note: true, flood: true, remind: true };
  readonly all = new Map<number, { status: string }>();
  readonly notes: string[] = [];

  async place(id: number): Promise<void> {
    this.all.set(id, { status: "new" });
    const cycle: unknown[] = [this, mails, new Date(0), new Error("odd"), new Set([1n]), new Uint8Array(3), null];
    cycle.push(cycle);
    this.turn.schedule(this.expire, 3_600_000, cycle);
    // Deeper and later than lists show.
    this.turn.schedule(this.expire, 3_600_000, [0, 0, 0, 0, 0, { a: { b: { id } } }]);
    this.turn.schedule(this.expire, 0, id);
    mails.note(`mail-${id}`);
    this.turn.when(this.turn.outside("charge", id), this.charged, id);
    await ref<Stock>("stock/stock").reserve(id);
    this.all.get(id)!.status = "reserved";
  }
  note(text: string): void {
    this.notes.push(text);
  }
  flood(first: number): void {
    for (let i = first; i < first + 10; i++) mails.note(`bulk-${i} ${"x".repeat(200_000)}`);
  }
  remind(count: number): void {
    for (let i = 0; i < count; i++) this.turn.schedule(this.expire, 3_600_000, "reminder");
  }
  private charged(_outcome: unknown, _id: number): void {}
  private expire(_id: unknown): void {
    throw new Error("cannot expire");
  }
}

class Stock extends Service {
  static readonly messages: Messages<Stock> = { reserve: { guard: (stock) => stock.isOpen, otherwise: "defer" } };
  isOpen = false;

  reserve(_id: number): void {}
}

const folder = new Folder();
const tokens = { orders: "token-of-orders-0123", stock: "token-of-stock-01234" };
const hostile = `<img src=x onerror="document.title='taken'">\u001b[2J\u202e`;
let orders: MaceNode<{ orders: Orders }>;
let stock: MaceNode<object>;
let unused = 0;
const at = (node: MaceNode<object>): string => `127.0.0.1:${node.address.admin!.port}`;
const both = (): string => `orders ${at(orders)} ${tokens.orders}\nstock ${at(stock)} ${tokens.stock}\n`;

before(async () => {
  unused = (await freePorts(1))[0]!;
  const common = (name: keyof typeof tokens) =>
    ({ name, data: join(folder.path, name), admin: "127.0.0.1:0", adminToken: tokens[name], onNote() {} }) as const;
  stock = await startNode({
    ...common("stock"),
    app: app({ version: 1 }).service("stock", () => new Stock()),
    listen: "127.0.0.1:0",
    accept: "any",
  });
  orders = await startNode({
    ...common("orders"),
    app: app({ version: 1 })
      .service("orders", () => new Orders())
      .outside(outside),
    peers: { stock: `127.0.0.1:${stock.address.listen!.port}`, mails: `127.0.0.1:${unused}` },
  });
  for (const id of [4005, 14005])
    void orders
      .client("orders")
      .place(id)
      .catch(() => {});
  await orders.client("orders").note(hostile);
  await until(
    "both orders wait",
    () =>
      nodeInternals(stock).kernel.view.state.deferred.size === 2 &&
      nodeInternals(orders).kernel.view.state.dead.size === 2,
  );
});
after(() => Promise.all([orders.stop(), stock.stop()]));

async function find(list: string, ...args: string[]): Promise<{ code: number | null; text: string }> {
  folder.write("nodes.txt", list);
  for (let tries = 1; ; tries++) {
    const { code, stdout, stderr } = await folder.ask("find", "--nodes", "nodes.txt", ...args);
    assert.doesNotMatch(stdout + stderr, /token-of/);
    // On a busy machine, the nodes need longer to copy their state than one search waits.
    if (tries === 5 || !stdout.includes("Try again: the node keeps its copy")) return { code, text: stdout + stderr };
  }
}

async function results(list: string, ...args: string[]): Promise<NodeResult[]> {
  return (JSON.parse((await find(list, "--json", ...args)).text) as { nodes: NodeResult[] }).nodes;
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done));
  after(() => void server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a number is found wherever it is or waits, and not within a longer one", async () => {
  const { code, text } = await find(both(), "4005");
  for (const pattern of [
    /state +orders\.all\[4005\]\n +\{ status: "new" \}/,
    /call \d+ +orders\.place\n +waits for reply of stock\/stock\.reserve.*\n +at Orders\.place id=4005/,
    /callback +orders\.charged\(4005\)/,
    /timer \d+ +orders\.expire\(\[ 0, /,
    /effect \d+ +charge\(4005\)/,
    /message +mails\.note\("mail-4005"\)\n +in the outbox for mails/,
    /dead letter \d+ +orders\.expire\(4005\)\n.*cannot expire/,
    /turn \d+ .*orders\.place/,
    /^stock\n +deferred \d+ +stock\.reserve\(4005\)\n +from orders, waits for its guard/m,
    /^mails: not searched: the address of the dashboard is not known\n +remedy: .*nodes\.txt/m,
  ])
    assert.match(text, pattern);
  assert.doesNotMatch(text, /14005/);
  assert.equal(code, 11);
});

test("what a turn has just stored is found, and stays text", async () => {
  assert.match((await find(both(), "fresh")).text, /^orders: nothing found/);
  await orders.client("orders").note("Fresh (.*");
  assert.match((await find(both(), "fresh (.*")).text, /orders\.notes\[1\]/);
  const { text } = await find(both(), hostile);
  assert.match(text, /orders\.notes\[0\]/);
  assert.ok(!text.includes("\u001b") && !text.includes("\u202e"));
});

test("a node that is not searched says why, and costs the others nothing", async () => {
  const seen: unknown[] = [];
  const elsewhere = await serve((request, response) => void (seen.push(request.url), response.end()));
  const locked = (then: RequestListener): Promise<string> =>
    serve((request, response) =>
      request.headers.authorization === undefined ? response.writeHead(401).end() : then(request, response),
    );
  const answering = (body: unknown): Promise<string> => serve((_, response) => response.end(JSON.stringify(body)));
  const cases: readonly (readonly [string, string, string, RegExp])[] = [
    ["stock", `${at(stock)} ${tokens.orders}`, "refused", /refuses the token/],
    ["mails", `127.0.0.1:${unused}`, "unreachable", /ECONNREFUSED/],
    ["mixed", `${at(stock)} ${tokens.stock}`, "other node", /not given the token/],
    ["silent", await serve(() => {}), "unreachable", /within 4 s/],
    ["slow", await serve((_, response) => response.write("{")), "unreachable", /within 4 s/],
    ["long", await serve((_, response) => response.end(" ".repeat(5_000_000))), "failed", /more than 4 MiB/],
    ["odd", await answering({ hits: [null], more: [], gaps: [], peers: [] }), "failed", /not that of a node/],
    ["names", await answering({ hits: [], more: [], gaps: [], peers: ["a/b"] }), "failed", /not that of a node/],
    ["empty", await serve((_, response) => response.writeHead(404).end()), "failed", /no dashboard is there/],
    [
      "moved",
      `${await locked((_, response) => response.writeHead(307, { location: `http://${elsewhere}/find` }).end())} token-of-moved-01234`,
      "failed",
      /redirection/,
    ],
    [
      "echo",
      `${await locked(({ headers }, response) => response.writeHead(500).end(JSON.stringify({ code: "X", message: headers.authorization, remedy: "" })))} token-of-echo-012345`,
      "failed",
      /Bearer \(token\)/,
    ],
  ];
  const list = `orders ${at(orders)} ${tokens.orders}\n${cases.map(([name, rest]) => `${name} ${rest}\n`).join("")}`;
  const [first, ...others] = await results(list, "4005", "--timeout", "4");
  assert.equal(first!.status, "searched");
  cases.forEach(([name, , status, problem], i) => {
    assert.deepEqual([others[i]!.node, others[i]!.status], [name, status]);
    assert.match(others[i]!.problem!, problem);
    assert.ok(others[i]!.remedy !== undefined);
  });
  assert.deepEqual(seen, []);
});

test("a wrong list or word is refused without quoting the list", async () => {
  const { orders: token } = tokens;
  for (const list of [
    "",
    `orders ${token}`,
    `${token}/ a:1`,
    `orders http://u:${token}@localhost:1`,
    "a a:1 token-of",
    `a a:1 ${token} b`,
    "a a:1\na a:2",
  ])
    assert.equal((await find(list, "4005")).code, 2, list);
  for (const word of [" ", "x".repeat(201)]) assert.equal((await find(both(), word)).code, 2);
});

test("the page of another node may search with the token, and do nothing else", async () => {
  const post = (path: string, body: unknown, token: string): Promise<Response> =>
    postTo(`http://${at(stock)}${path}`, body, { origin: "http://localhost:1", authorization: `Bearer ${token}` });
  const found = await post("/find", { word: "4005", command: "status" }, tokens.stock);
  assert.equal(found.headers.get("access-control-allow-origin"), "http://localhost:1");
  assert.match(await found.text(), /stock\.reserve\(4005\)/);
  assert.equal((await post("/find", { word: "4005" }, tokens.orders)).status, 401);
  assert.equal((await post("/ask", { command: "status" }, tokens.stock)).status, 401);
  for (const body of [null, {}, { word: 4005 }]) assert.equal((await post("/find", body, tokens.stock)).status, 400);
});

const program = findBrowser();

test("the page asks each node with its own token, and fits a phone", {
  skip: program === undefined && process.env["CI"] === undefined && "there is no Chromium",
}, async () => {
  const browser = await Browser.start(program!, { width: 390, height: 800 });
  after(() => browser.close());
  let seen = "";
  const shows = (pattern: RegExp): Promise<unknown> =>
    until(
      String(pattern),
      async () => pattern.test((seen = await browser.evaluate<string>("document.body.innerText"))),
      () => seen,
    );
  const submit = (form: string, fields: object): Promise<unknown> =>
    browser.evaluate(`{
      const form = ${form};
      for (const [name, value] of Object.entries(${JSON.stringify(fields)})) form.elements[name].value = value;
      form.requestSubmit();
    }`);
  const formOf = (node: string): string => `[...document.forms].find((form) => form.innerText.includes("Ask ${node}"))`;
  await browser.visit(`http://${at(orders)}/#find?word=4005`);
  await shows(/needs its token/);
  await submit("document.forms[0]", { token: tokens.orders });
  await shows(/orders\.all\[4005\].*Ask stock/s);
  await submit(formOf("stock"), { address: at(stock) });
  await shows(/it needs its token/);
  await submit(formOf("stock"), { token: tokens.stock });
  await shows(/Searched: 2 of 3 nodes.*stock\.reserve\(4005\)/s);
  await submit(formOf("mails"), { address: `127.0.0.1:${unused}` });
  await shows(/no connection/);
  await submit(formOf("mails"), { address: await serve((_, response) => response.writeHead(404).end()) });
  await shows(/not to this page/);
  assert.ok((await browser.evaluate<number>("document.documentElement.scrollWidth")) <= 390);
  await submit("document.forms[0]", { word: "<img src=x" });
  await shows(/orders\.notes\[0\].*<img src=x/s);
  assert.equal(await browser.evaluate("document.images.length"), 0);
});

test("messages that wait on the disk are found", async () => {
  const outbox = nodeInternals(orders).kernel.view.channels.get("mails")!.outbox;
  for (let first = 0; outbox.blocks.length === 0; first += 10) await orders.client("orders").flood(first);
  const [found] = await results(both(), "mail-4005");
  assert.deepEqual(
    found!.hits.filter(({ kind }) => kind === "message").map(({ what }) => what),
    ['mails.note("mail-4005")'],
  );
});

test("hits are bounded, turns run during a search, and a search that ends early says so", async () => {
  await orders.client("orders").remind(20_000);
  const { kernel } = nodeInternals(orders);
  const { hits, more } = await findWaiting(kernel.view, matchingWord("reminder"), 60_000);
  assert.deepEqual([hits.length, more], [20, ["timer"]]);
  let hasPaused = false;
  setImmediate(() => (hasPaused = true));
  await findWaiting(kernel.view, matchingWord("nowhere"), 60_000);
  assert.ok(hasPaused);
  assert.match((await findWaiting(kernel.view, matchingWord("nowhere"), 0)).gaps.join(), /too many timers/);
});
