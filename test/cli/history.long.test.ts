/**
 * Goal: `maceken history` shows one timeline across keys, parts and nodes, says what is missing, and the support token
 * opens nothing else. Method: real nodes in this process, and the command as a process of its own.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";
import { app } from "#maceken/index.js";
import { postAndRead } from "../lib/post.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { hostile, startTeams, tokens, trouble } from "./history-apps.ts";
import { keyIn } from "./parts-app.ts";

const teams = await startTeams();
const { folder, order, waitsFor, billing } = teams;
const withCalls = ["--calls", "--nodes", "nodes.txt"];

async function history(key: string, flags: readonly string[] = [], expectedCode = 0, where = folder): Promise<any> {
  const { code, stdout, stderr } = await where.run("history", "shop", key, ...flags, "--json");
  assert.equal(code, expectedCode, stdout + stderr);
  return JSON.parse(stdout);
}

const ofBilling = ({ entries }: any): any[] => entries.filter(({ node }: any) => node === "billing");
const outline = (entries: any[]): string => entries.map(({ type, name = "" }) => `${type} ${name}`.trim()).join(", ");
const oneCharge = "message charge, effect debit, result debit, answer charge, change total";

test("the text has each step, the callee behind its call, and the present wait", async () => {
  const { code, stdout } = await folder.run("history", "shop", "orders/1", ...withCalls);
  assert.equal(code, 0);
  assert.match(
    stdout,
    /^[\d-]{10}T[\d:.]{12}Z {2}message {2}place\("boots", 5300\) from client\n {26}effect {3}reserve\("boots"\)/m,
  );
  assert.match(stdout, /failure {2}reserve, try 1: .*no stock of boots\n.*result {3}reserve: "north" after \d/);
  assert.match(
    stdout,
    /call {5}billing\/accounts\/ann.charge\(5300\)\n\S+ {4}billing\/accounts\/ann {2}message {2}charge/,
  );
  assert.match(
    stdout,
    /wait {5}event\n.*status = "waiting".*\nwaits for an event since [\d-]{10}T[\d:.]{12}Z \(.+\)\n$/s,
  );
});

test("pages add up to the whole, and mistakes have their exit codes", async () => {
  const whole = await history("orders/1");
  assert.deepEqual(Object.keys(whole), ["entries", "waiting", "isWhole", "next", "unread"]);
  const last = await history("orders/1", ["--limit", "1"]);
  const earlier = await history("orders/1", ["--before", last.next]);
  assert.deepEqual([[...earlier.entries, ...last.entries], earlier.next], [whole.entries, null]);
  assert.deepEqual((await history("orders/none", ["--calls"])).entries, []);
  for (const args of [["carts/1"], ["orders"], ["orders/1", "--before", "?"], ["orders/1", "--limit", "0"]]) {
    const { code, stderr } = await folder.run("history", "shop", ...args);
    assert.deepEqual([code, stderr.split(":")[0]], [2, "MK_USAGE"], args.join(" "));
  }
});

test("of a busy callee, only the work for this call is shown", async () => {
  await order("slow").place("hat", 13);
  await waitsFor("slow", "charge");
  const ann = billing.node.client("accounts")("ann");
  await Promise.all(Array.from({ length: 600 }, () => ann.charge(1)));
  trouble.isBankDown = false;
  await waitsFor("slow", "event");
  const entries = ofBilling(await history("orders/slow", withCalls));
  assert.equal(outline(entries.filter(({ type }) => type !== "failure")), oneCharge);
  assert.match(entries[2].error, /the bank is down/);
  assert.ok(entries.every(({ isGuessed }) => isGuessed === undefined));
  const { stdout } = await folder.run("history", "billing", "accounts/ann", "--limit", "1100", "--json");
  assert.equal(new Set(JSON.parse(stdout).entries.map(({ turn }: any) => turn)).size, 1100);
});

test("equal one-way messages are guessed in their order", async () => {
  await Promise.all([1, 2, 3].map(() => order("noted").note("hello")));
  await order("noted").place("cap", 2);
  await waitsFor("noted", "event");
  const entries = ofBilling(await history("orders/noted", withCalls));
  assert.deepEqual(
    entries
      .filter(({ name }) => name === "note")
      .filter(({ type }) => type === "message")
      .map(({ isGuessed }) => isGuessed),
    [true, true, true],
  );
  assert.deepEqual(
    entries.filter(({ name }) => name === "notes").map(({ value }) => value),
    [1, 2, 3],
  );
});

test("a callee's dead letter and its retry belong to the call", async () => {
  const checked = order("early").check();
  await order("late").place("scarf", 7);
  await until(
    "both are held",
    async () => ((await billing.command({ command: "dead ls" })) as any).letters.length === 2,
  );
  trouble.hasBug = false;
  await billing.command({ command: "dead retry", all: true });
  await Promise.all([checked, waitsFor("late", "event")]);
  for (const [id, name] of [
    ["early", "check"],
    ["late", "charge"],
  ]) {
    const entries = ofBilling(await history(`orders/${id}`, withCalls));
    assert.match(
      outline(entries),
      new RegExp(`^(failure check, )*message ${name}, .*dead, operator dead retry, .*answer ${name}`),
    );
    assert.deepEqual(
      entries.filter(({ type }) => type === "dead").map(({ error }) => error.includes(id)),
      [true],
    );
  }
});

test("an error of the node names a key by its path", async () => {
  trouble.hasBug = true;
  const refused = assert.rejects(order("cancelled").check());
  await waitsFor("cancelled", "check");
  await folder.run("calls", "cancel", "shop", "--service", "orders/cancelled");
  await refused;
  assert.match((await history("orders/cancelled")).entries.at(-1).error, /^MK_CANCELLED: orders\/cancelled\.check/);
});

test("a refused call is not taken for its repetition, whatever its arguments are", async () => {
  await order("card").open();
  const entries = ofBilling(await history("orders/card", withCalls));
  assert.equal(outline(entries), "message issue, answer issue, message use, answer use");
});

test("calls within the node need no file, and are followed three levels deep", async () => {
  await order("a").pass(["b", "c", "d", "e"]);
  await order("a").add();
  const { entries } = await history("orders/a", ["--calls"]);
  const answers = entries
    .filter(({ type }: any) => type === "answer")
    .map(({ key, value = "" }: any) => key.slice(7) + value);
  assert.deepEqual(answers, ["d", "c", "b", "a", "a/lines/a1", "a/lines/a3", "a"]);
});

test("a stuck call shows its cause behind many turns and many keys, also in a stopped node", async () => {
  trouble.isBankDown = true;
  const own = await startTeams();
  const amounts = Array.from({ length: 120 }, (_, at) => (at === 110 ? 13 : 100 + at));
  for (const call of [
    own.order("a").payAll(amounts, ["b", "c", "d", "e"]),
    own.order("f").debit(),
    own.order("g").forward(),
    own.order("h").queue("f"),
  ])
    call.catch(() => {});
  const errorsOf = async (key: string): Promise<string[]> =>
    (await history(key, withCalls, 0, own.folder)).waiting.map(({ error }: any) => error);
  await until("one call is left", async () => (await errorsOf("orders/e")).length === 1);
  for (const id of ["a", "e", "f", "g", "h"])
    await Promise.all(Array.from({ length: 120 }, () => own.order(id).pass([])));
  const expectCauses = async (): Promise<void> => {
    for (const id of ["a", "e", "f", "g", "h"])
      assert.match((await errorsOf(`orders/${id}`)).join(), /^[^,]*the bank is down$/);
    const { stdout } = await own.folder.run("history", "shop", "orders/a", ...withCalls);
    assert.match(stdout, /^waits for payAll .*\n {2}shop\/orders\/b waits for payAll at shop\/orders\/c\n/m);
    assert.match(stdout, /^ {2}billing\/accounts\/bob waits for debit\n {2}last error: .*the bank is down$/m);
  };
  await expectCauses();
  // The other node is asked only for a wait, so its absence leaves the entries complete.
  assert.equal((await history("orders/g", ["--calls"], 0, own.folder)).unread[0].node, "billing");
  await own.shop.node.stop();
  await expectCauses();
  trouble.isBankDown = false;
});

test("steps that the callee should have are said to be missing, and a ref appears as its path", async () => {
  await order("browsing").browse();
  const { stdout } = await folder.run("history", "shop", "orders/browsing", ...withCalls);
  assert.match(stdout, /answer {3}browse: "shop\/orders\/browsing"/);
  assert.doesNotMatch(stdout, /not found/);
  const server = createServer((_, response) => response.end('{"entries":[],"waiting":[]}'));
  await once(server.listen(0, "127.0.0.1"), "listening");
  after(() => server.close());
  folder.write("empty.txt", `billing 127.0.0.1:${(server.address() as AddressInfo).port}`);
  const flags = ["--calls", "--nodes", "empty.txt"];
  const text = (await folder.run("history", "shop", "orders/1", ...flags)).stdout;
  assert.match(text, /charge\(5300\) \(its steps were not found\).*clocks differ/s);
  assert.equal((await history("orders/1", flags)).entries.filter(({ isNotFound }: any) => isNotFound).length, 1);
});

test("a node that is unknown, refuses or talks nonsense is named, and the rest is shown", async () => {
  const server = createServer((_, response) => response.end('{"entries":[{"at":7}],"waiting":[]}'));
  await once(server.listen(0, "127.0.0.1"), "listening");
  after(() => server.close());
  for (const [line, problem] of [
    [`shop ${teams.shopUrl}`, /not known/],
    [`billing ${teams.billingUrl} ${tokens.shop.supportToken}`, /refuses the token/],
    [`billing ${teams.shopUrl} ${tokens.billing.supportToken}`, /another node/],
    [`billing 127.0.0.1:${(server.address() as AddressInfo).port}`, /not that of a node/],
  ] as const) {
    folder.write("wrong.txt", line);
    const { entries, unread } = await history("orders/1", ["--calls", "--nodes", "wrong.txt"], 11);
    assert.deepEqual(unread, [{ node: "billing", problem: unread[0].problem }]);
    assert.match(unread[0].problem, problem);
    assert.match(outline(entries), /call charge, result charge/);
  }
});

test("what users typed controls no terminal, and begins no line", async () => {
  await order(hostile).place(hostile, 3);
  await waitsFor(hostile, "event");
  const { stdout } = await folder.run("history", "shop", `orders/${JSON.stringify(hostile)}`, ...withCalls);
  assert.match(stdout, /no stock of <img.*forged\n.*answer {3}charge/s);
  assert.doesNotMatch(stdout, /\u001b|\u202e|^forged/m);
});

test("the support token opens histories and nothing else", async () => {
  const ask = (route: string, body: unknown, token = tokens.shop.supportToken) =>
    postAndRead(teams.shopUrl + route, body, { authorization: `Bearer ${token}` });
  const key = "orders/1";
  for (const token of Object.values(tokens.shop))
    assert.equal((await ask("/history", { key, command: "status" }, token)).body.waiting[0].name, "event");
  assert.equal((await ask("/history", { key }, "")).status, 401);
  for (const route of ["/ask", "/find", "/history/ask", "/ask?/history"])
    assert.equal((await ask(route, { command: "status", word: "boots" })).status, 401, route);
  for (const body of [null, [], { key: 1 }, { key, limit: 0 }, { key, call: null }, { key, call: {} }])
    assert.equal((await ask("/history", body)).body.code, "MK_USAGE", JSON.stringify(body));
  const { adminToken, supportToken } = tokens.shop;
  for (const wrong of [{ supportToken }, { adminToken, supportToken: adminToken }, { adminToken, supportToken: "a" }])
    await assert.rejects(started(app({ version: 1 }), { admin: anyPort, ...wrong }), /the support token/);
});

test("calls are followed through parts, which give the same answer when they have stopped", () => followThroughParts());

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "there is no PostgreSQL";
test("so they are with the logs in a database", { skip }, async () => {
  const server = await PostgresServer.create({ fsync: "off" });
  await followThroughParts(`${server.url}?copies=1`).finally(() => server.remove());
});

async function followThroughParts(log?: string): Promise<void> {
  const split = await startTeams(2, log);
  const location = log === undefined ? [] : ["--log", log];
  const ids = [0, 1].map((part) => keyIn(part, 2));
  for (const [i, id] of ids.entries()) {
    await split.order(id).place("boots", 100 + i);
    await split.waitsFor(id, "event");
    const headers = { authorization: `Bearer ${tokens.shop.supportToken}` };
    const { body } = await postAndRead(`${split.shopUrl}/history`, { key: `orders/${id}` }, headers);
    assert.equal(body.waiting[0].name, "event");
  }
  for (const [i, id] of ids.entries()) await split.order(id).pass([ids[1 - i]!]);
  const readBoth = () =>
    Promise.all(ids.map((id) => history(`orders/${id}`, [...withCalls, ...location], 0, split.folder)));
  const running = await readBoth();
  for (const [i, answer] of running.entries()) {
    assert.deepEqual([outline(ofBilling(answer)), ofBilling(answer)[0].args], [oneCharge, [100 + i]]);
    assert.equal(
      outline(answer.entries.filter(({ key }: any) => key === `orders/${ids[1 - i]}`)),
      "message pass, answer pass",
    );
  }
  // This moves the entries from the write buffer into sorted files.
  assert.equal((await split.folder.run("compact", "shop", ...location)).code, 0);
  await Promise.all(split.shops.map(({ node }) => node.stop()));
  assert.deepEqual(await readBoth(), running);
}

test("the JSON shows a ref by the path of its key", async () => {
  await order("a b").browse();
  const { entries } = await history('orders/"a b"');
  assert.equal(entries.findLast(({ type }: any) => type === "answer").value, 'shop/orders/"a b"');
});
