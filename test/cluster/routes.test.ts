/**
 * A node in parts is one node to its services, its callers and its peers. Real parts with their own directories and connections
 * run in this process.
 */
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { app, client, partOf, startNode } from "maceken";
import { coreOf } from "#maceken/kernel/kernel-core.js";
import { nodeInternals } from "#maceken/node/node.js";
import { post as postTo } from "../lib/post.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { upTo } from "../lib/services.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { type Cart, carts, keyIn, outside } from "./carts.ts";

const post = (port: number, path: string, args: unknown[], headers = {}) =>
  postTo(`http://127.0.0.1:${port}/${path}`, args, headers);

test("the part of a key never changes, and keys spread evenly", () => {
  assert.deepEqual(
    ["ann", "bob", "ann@example.org", "", "ü"].map((key) => partOf(key, 64)),
    [48, 22, 13, 48, 4],
  );
  const counts = Array(8).fill(0);
  for (const i of upTo(8000)) counts[partOf(`customer-${i}`, 8)]++;
  assert.ok(Math.min(...counts) > 900 && Math.max(...counts) < 1100, String(counts));
  for (const i of upTo(100)) assert.equal(partOf(`k${i}`, 16) % 4, partOf(`k${i}`, 4));
  for (const parts of [0, 3, 128, 1.5, Number.NaN]) assert.throws(() => partOf("ann", parts), { code: "MK_USAGE" });
});

test("services cannot see parts: senders, addresses and answers are as in one piece", async () => {
  const [a, b] = [keyIn(1, 4), keyIn(2, 4)];
  const seenWith = async (parts: number): Promise<unknown[]> => {
    const notes: unknown[] = [];
    const onNote = (note: { level: string }) => note.level !== "info" && notes.push(note);
    const common = { name: "carts", listen: "127.0.0.1:0", onNote, slowTurnMs: 0 };
    const { node } = await started(carts(), { ...common, parts, accept: "any" });
    const peers = { carts: `127.0.0.1:${node.address.listen!.port}#${node.key}` };
    const { node: other } = await started(outside, { name: "other", peers });
    const cart = other.client("cart");
    const failure = ({ name, code, message, details, certainlyDidNotRun }: any) =>
      ({ name, code, message, details, certainlyDidNotRun }) as unknown;
    const seen = [
      await node.client("carts", { user: "ann" })(a).who(),
      await node.client("carts")(a).ask(`carts/${b}`, "who"),
      await node.client("carts")(a).ask("carts/list", "who"),
      await node.client("list").ask(`carts/${b}`, "who"),
      await cart.ask(`carts/${b}`, "who"),
      await node.client("carts")(b).ask("other/cart", "who"),
      await cart.ask(`carts/${b}`, "refuse").catch(failure),
      await node.client("carts")(b).ask("other/cart", "refuse").catch(failure),
      await node.client("carts")(b).refuse().catch(failure),
      await (node.client("carts")(b) as any).missing().catch(failure),
      [node.name, node.part],
    ];
    await cart.tell(`carts/${b}`, upTo(300));
    await node.client("carts")(a).tell("other/cart", upTo(300));
    await until(
      "all arrive",
      async () => (await cart.list()).length + (await node.client("carts")(b).list()).length === 600,
    );
    assert.deepEqual([await cart.list(), await node.client("carts")(b).list()], [upTo(300), upTo(300)]);
    const peersOfOther = Array.from(coreOf(nodeInternals(other).kernel).channels.all(), ({ peer }) => peer);
    return [...seen, peersOfOther, notes.length];
  };
  const whole = await seenWith(1);
  assert.deepEqual(whole.slice(0, 2), [
    { sender: { kind: "client", user: "ann" }, self: `carts/${a}` },
    { sender: { kind: "self" }, self: `carts/${b}` },
  ]);
  assert.deepEqual(await seenWith(4), whole);
});

test("any part answers any request over HTTP, and the part of the key judges its Idempotency-Key", async () => {
  const data = scratchDirectory("parts");
  const ports: number[] = [];
  for (const part of ["0/2", "1/2"] as const) {
    const { node } = await started(carts(), { name: "carts", part, data, http: anyPort });
    assert.equal(node.part, part);
    ports.push(node.address.http!.port);
  }
  for (const service of [keyIn(0, 2), keyIn(1, 2), keyIn(1, 2, "ä@"), "list"]) {
    const path = encodeURIComponent(service);
    for (const port of ports) {
      const answer = await post(port, `${path}/add`, ["apples"], { "idempotency-key": path });
      assert.deepEqual([answer.status, await answer.json()], [200, 1]);
      assert.equal((await post(port, `${path}/add`, ["pears"], { "idempotency-key": path })).status, 422);
      assert.equal((await post(port, `${path}/unfit`, [])).status, 406);
      assert.equal((await fetch(`http://127.0.0.1:${port}/${path}/add`)).status, 405);
      assert.deepEqual(await (await fetch(`http://127.0.0.1:${port}/${path}/list`)).json(), ["apples"]);
    }
    for (const port of ports) await client<Cart>(`http://127.0.0.1:${port}/${path}`).add(new Set([1n]));
  }
});

test("a part that stops and starts again fails no request, with a key or without", async () => {
  const data = scratchDirectory("parts");
  const start = async (part: "0/2" | "1/2") =>
    (await started(carts(), { name: "carts", part, data, audit: "off" })).node;
  const first = await start("0/2");
  let second = await start("1/2");
  const [key, waiter] = [keyIn(1, 2), keyIn(1, 2, "w")];
  const waiting = first.client("carts")(waiter).wait();
  let sent = 0;
  let isOver = false;
  const senders = upTo(8).map(async () => {
    while (!isOver) await first.client("carts")(key).add(++sent);
  });
  for (const _ of upTo(3)) {
    const before = sent;
    await until("requests are answered", () => sent > before + 50);
    await second.stop();
    second = await start("1/2");
  }
  isOver = true;
  await Promise.all(senders);
  assert.deepEqual(await second.client("carts")(key).list(), upTo(sent));
  await second.client("carts")(waiter).release();
  assert.equal(await waiting, "released");
});

test("parts that start together, and so dial each other at once, fail no request", async () => {
  const common = { app: carts(), name: "carts", data: scratchDirectory("parts"), audit: "off", maxTurnMs: 0 } as const;
  const keys = [0, 1, 2, 3].map((index) => keyIn(index, 4));
  for (const round of upTo(4)) {
    const parts = await Promise.all(keys.map((_, index) => startNode({ ...common, part: `${index}/4` })));
    const added = await Promise.allSettled(
      parts.flatMap((part) => keys.map((key) => part.client("carts")(key).add(round))),
    );
    await Promise.all(parts.map((part) => part.stop()));
    assert.deepEqual(
      added.filter(({ status }) => status === "rejected"),
      [],
    );
  }
});

test("when a connection between parts breaks, a request with a key goes on, and one without says that it may have run", async () => {
  const { node } = await started(carts(), { name: "carts", parts: 2 });
  const [a, b] = [keyIn(1, 2, "a"), keyIn(1, 2, "b")];
  const keyed = node.client("carts", { idempotencyKey: "once" })(a).wait();
  const plain = assert.rejects(node.client("carts")(b).wait(), {
    code: "MK_CLIENT_STOPPED",
    certainlyDidNotRun: false,
  });
  assert.deepEqual(await node.client("carts")(b).list(), ["waits"]);
  const { kernel, driver } = nodeInternals(node);
  coreOf(kernel).peers.closePeer("carts.1");
  driver.step({ kind: "tick" });
  await plain;
  await node.client("carts")(a).release();
  assert.equal(await keyed, "released");
  assert.deepEqual(
    [await node.client("carts")(a).list(), await node.client("carts")(b).list()],
    [["waits"], ["waits"]],
  );
});

test("messages of a newer version wait until the other part has followed", async () => {
  const data = scratchDirectory("parts");
  const notes: string[] = [];
  const start = async (part: "0/2" | "1/2", version: number) =>
    (await started(carts(version), { name: "carts", part, data, onNote: (n) => notes.push(n.message) })).node;
  const [newer, older] = [await start("0/2", 2), await start("1/2", 1)];
  const [here, there] = [keyIn(0, 2), keyIn(1, 2)];
  await newer.client("carts")(here).tell(`carts/${there}`, ["new"]);
  await older.client("carts")(there).tell(`carts/${here}`, ["old"]);
  await until("the older message arrives", async () => (await newer.client("carts")(here).list()).length === 1);
  assert.deepEqual(await newer.client("carts")(there).list(), []);
  assert.ok(notes.includes("messages for carts.1 wait until it runs version 2 of the app"));
  await older.stop();
  await start("1/2", 2);
  await until("the newer message arrives", async () => (await newer.client("carts")(there).list()).length === 1);
});

test("while parts drain, a suspended call still gets the async answer of another part", async () => {
  const data = scratchDirectory("parts");
  const common = { name: "carts", data };
  const [here, there] = [keyIn(0, 2), keyIn(1, 2)];
  const { node: alone } = await started(carts(), { ...common, part: "0/2" });
  alone
    .client("carts")(here)
    .ask(`carts/${there}`, "ask", `carts/${here}`, "add", "done")
    .catch(() => {});
  await alone.client("carts")(here).list();
  await alone.stop();
  const { node } = await started(carts(), { ...common, parts: 2, drainCalls: true });
  await until("the call has ended", () => coreOf(nodeInternals(node).kernel).state.suspended!.size === 0);
  assert.deepEqual(await node.client("carts")(here).list(), ["done"]);
  await assert.rejects(node.client("carts")(there).ask(`carts/${here}`, "list"), { code: "MK_HELD_BACK" });
});

test("a start with other parts than the data have is refused, and so are options that make no sense", async () => {
  const data = scratchDirectory("parts");
  const [divided, whole, unused] = ["divided", "whole", "unused"].map((each) => join(data, each));
  const base = { app: carts(), name: "carts" };
  await (await startNode({ ...base, parts: 2, data: divided })).stop();
  await (await startNode({ ...base, part: "0/1", data: whole })).stop();
  const cases: [object, string, RegExp][] = [
    [{ data: divided }, "MK_PARTS_DIFFER", /is in 2 parts, not in one piece/],
    [{ data: divided, part: "3/4" }, "MK_PARTS_DIFFER", /is in 2 parts, not in 4 parts/],
    [{ data: join(divided!, "part-0") }, "MK_PARTS_DIFFER", /carts is in 2 parts, not in one piece/],
    [{ data: join(divided!, "part-1"), part: "1/2" }, "MK_PARTS_DIFFER", /is the folder of one part/],
    [{ data: whole, part: "1/2" }, "MK_PARTS_DIFFER", /is in one piece, not in 2 parts/],
    [{ data: divided, parts: 2, name: "shop" }, "MK_DIRECTORY_OTHER_NODE", /belongs to the node carts/],
    [{ data, parts: 2 }, "MK_DIRECTORY_FOREIGN", /other files/],
    [{ data: unused, parts: 3 }, "MK_USAGE", /not 3/],
    [{ data: unused, part: "2/2" }, "MK_USAGE", /is not a part/],
    [{ data: unused, part: 1 }, "MK_USAGE", /`part` of the node must be a string/],
    [{ data: unused, parts: 2, part: "0/2" }, "MK_USAGE", /cannot be combined/],
    [{ data: unused, parts: 2, app: app({ version: 1 }) }, "MK_USAGE", /no keyed services/],
    [{ data: unused, parts: 2, peers: { "carts.1": null } }, "MK_USAGE", /name of a part/],
  ];
  for (const [options, code, message] of cases)
    await assert.rejects(startNode({ ...base, ...options }), { code, message }, JSON.stringify(options));
  assert.ok(!existsSync(unused!) && !existsSync(join(whole!, "part-1")) && !existsSync(join(divided!, "part-3")));
});

test("parts in the workers of node:cluster share one port", async (t) => {
  const data = scratchDirectory("parts");
  const program = fork(new URL("./cluster.ts", import.meta.url), [data], {
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  t.after(() => (program.kill(), once(program, "close")));
  const ports: number[] = [];
  createInterface(program.stdout!).on("line", (line) => ports.push(Number(line)));
  await until("both are ready", () => ports.length === 2);
  assert.equal(ports[0], ports[1]);
  for (const count of upTo(4))
    for (const key of [keyIn(0, 2), keyIn(1, 2)])
      assert.equal(await (await post(ports[0]!, `${key}/add`, [1], { connection: "close" })).json(), count);
});
