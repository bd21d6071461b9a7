/**
 * Goal: the recipes do what their pages say, also over a crash. Method: their code, as it stands there, in systems whose hours take no time; in real nodes where
 * it is about TLS or HTTP. What they write to PostgreSQL is tested in test/postgres/, and the patterns of workflows in workflow-recipes.test.ts.
 */
import assert from "node:assert/strict";
import { createHmac, generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { request as requestTls, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { app, Rejection, Service, startNode, type Messages } from "maceken";
import { startSystem } from "maceken/testing";
import { selfSignedCertificate } from "#maceken/transport/certificate-node.js";
import sameOrder from "../../examples/same-order/maceken.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { type Anything, appOf, folder, moduleOf } from "./recipe-modules.ts";

test("a payment that the provider reports again, after a crash too, counts once", async () => {
  process.env["WEBHOOK_SECRET"] = "secret";
  await using system = await startSystem({ shop: await appOf("webhook/shop") });
  const body = JSON.stringify({ id: "event 1", order: "17", cents: 500 });
  const signature = createHmac("sha256", "secret").update(body).digest("hex");
  const tell = async (signed: string): Promise<number> => {
    const headers = { "x-signature": signed };
    return (await system.fetch("shop", new Request("http://shop/webhook", { method: "POST", body, headers }))).status;
  };
  assert.equal(await tell(signature), 200);
  system.crash("shop");
  await system.advance("1 min");
  assert.equal(await tell(signature), 200);
  assert.equal(await tell(signature.replace(/^./, (digit) => (digit === "0" ? "1" : "0"))), 400);
  assert.equal(await tell("no signature"), 400);
  assert.deepEqual([...system.read("shop/orders").paid], [["17", 500]]);
});

test("a file is served by its secret link, after a restart too, and is removed with its key", async () => {
  const files = (process.env["FILES"] = join(folder, "pdfs"));
  const { node, url, restart } = await started<Anything>(await appOf("files/invoices"), {
    http: `127.0.0.1:${(await freePorts(1))[0]}`,
  });
  const link = await (node.client("invoices") as Anything)("a/1").issue("5 euros");
  const restarted: Anything = await restart();
  const response = await fetch(url + link);
  assert.deepEqual(
    [response.headers.get("content-type"), await response.text()],
    ["application/pdf", "%PDF-1.7 5 euros"],
  );
  for (const wrong of [`${link}0`, link.replace("1/", "2/"), "/pdf"])
    assert.equal((await fetch(url + wrong)).status, 404);
  await restarted.client("invoices")("a/1").remove();
  assert.deepEqual([(await fetch(url + link)).status, readdirSync(files)], [404, []]);
});

test("numbers have no gap after a refusal, and none is repeated after a restore", async () => {
  await using system = await startSystem({ a: await appOf("gapless-numbers/billing") });
  const tenant = (system.client("a/tenants") as Anything)("acme");
  assert.equal(await tenant.issue(100), 1);
  await assert.rejects(tenant.issue(0), /needs an amount/);
  const backup = system.backup("a");
  assert.equal(await tenant.issue(200), 2);
  await system.restore("a", backup);
  await assert.rejects(tenant.issue(300), /restore has lost/);
  await assert.rejects(tenant.enter(3, 200), /next number is 2/);
  await tenant.enter(2, 200);
  await tenant.reopen();
  assert.equal(await tenant.issue(300), 3);
  assert.equal(await (system.client("a/invoices") as Anything)("acme", "2").total(), 200);
});

test("work that is cancelled, or takes too long, gives back what it holds", async () => {
  await using system = await startSystem({ a: await appOf("cancel/rides") });
  const rides = system.client("a/rides");
  const [ann, bob] = [rides.order("ann"), rides.order("bob")];
  await system.advance("10 min");
  await assert.rejects(bob, { message: "no car is free" });
  system.crash("a");
  await system.advance("1 min");
  await rides.cancel("ann");
  await assert.rejects(ann, { message: "ann has cancelled the ride" });
  await assert.rejects(rides.cancel("ann"), { name: "Rejection" });
  const eve = rides.order("eve");
  await system.advance("121 min");
  await assert.rejects(eve, /no answer within/);
  const fay = rides.order("fay");
  await system.advance("31 min");
  assert.equal(await fay, "fay has arrived");
  assert.equal(system.read("a/rides").freeCars, 1);
});

test("a stop during the charge ends the booking at once, and the receipt is still recorded", async () => {
  let isDown = true;
  const charge = (cents: number): string => {
    if (isDown) throw new Error("status 503");
    return `paid ${cents}`;
  };
  await using system = await startSystem({ a: await appOf("cancel/trips") }, { effects: { a: { charge } } });
  const trip = system.client("a/trip");
  const stopped = assert.rejects(trip.book(500), { message: "stopped" });
  await system.advance(50);
  await trip.stop();
  await stopped;
  system.crash("a");
  isDown = false;
  await system.advance("1 min");
  const booked = trip.book(700);
  await system.advance("2 min");
  assert.equal(await booked, "booked");
  assert.deepEqual([...system.read("a/trip").receipts], ["paid 500", "paid 700"]);
});

test("a stopped sale cancels its shipment in the other app, across crashes of both", async () => {
  const { default: shop, shipper } = await moduleOf("cancel/shipments");
  await using system: Anything = await startSystem({ shop, shipper });
  for (const id of ["1", "2"]) await system.client("shop/sales")(id).start();
  await system.advance("1 min");
  system.crash("shipper", { downMs: "1 min" });
  await system.client("shop/sales")("1").stop();
  system.crash("shop");
  await system.advance("2 h");
  assert.deepEqual(
    ["1", "2"].map((id) => system.read("shipper/shipments")(id).state),
    ["cancelled", "shipped"],
  );
});

class Stock extends Service {
  static readonly messages: Messages<Stock> = { reserve: true, release: true };
  readonly reserved = new Set<string>();
  reserve(order: string): void {
    if (this.reserved.size === 2) throw new Rejection("sold out");
    this.reserved.add(order);
  }
  release(order: string): void {
    this.reserved.delete(order);
  }
}

test("an order without goods is refunded once, also where no answer came, and one that may have been charged waits", async () => {
  const paid: string[] = [];
  let isDown = false;
  const pay = (what: string, id: string): string => {
    if (isDown) throw new Error("status 503");
    paid.push(`${what} ${id}`);
    return `of ${id}`;
  };
  const warehouse = app({ version: 1 }).service("stock", () => new Stock());
  await using system = await startSystem({ home: await appOf("undo/shop"), warehouse }, { effects: { home: { pay } } });
  const shop = system.client("home/shop");
  assert.equal(await shop.buy("1", "ann", 5), "sold");
  system.crash("warehouse", { downMs: "2 min" });
  const silent = assert.rejects(shop.buy("2", "bob", 5), { code: "MK_TIMED_OUT" });
  await system.advance("1 min");
  await silent;
  await system.advance("2 min");
  assert.deepEqual([...system.read("warehouse/stock").reserved], ["1"]);
  assert.equal(await shop.buy("3", "eve", 5), "sold");
  await assert.rejects(shop.buy("4", "fay", 5), /sold out/);
  await system.advance("1 s");
  assert.deepEqual(paid, [
    ...["charge ann", "charge bob", "refund of bob"],
    ...["charge eve", "charge fay", "refund of fay"],
  ]);
  isDown = true;
  const held = assert.rejects(shop.buy("5", "gus", 5), { code: "MK_HELD_BACK" });
  await system.advance("3 h");
  await held;
  assert.deepEqual(
    system.deadLetters("home").map(({ error }) => /status 503/.test(error)),
    [true],
  );
});

test("a card is charged once and refunded once, though the node is gone each time before the provider answers", async (t) => {
  const soldOut = () => Object.assign(new Stock(), { reserved: new Set(["1", "2"]) });
  const shop = (await appOf("undo/shop")).service("stock", soldOut);
  const done = new Map<string, string>();
  let asked = 0;
  t.mock.method(globalThis, "fetch", async (url: string, { headers, signal }: Anything): Promise<Response> => {
    const key = headers["idempotency-key"] as string;
    asked++;
    if (!done.has(key)) {
      done.set(key, url);
      await once(signal, "abort");
      throw signal.reason;
    }
    return new Response("1");
  });
  const start = async () => await startNode({ app: shop, name: "warehouse", data: join(folder, "charge") });
  let node = await start();
  const buy = async (): Promise<unknown> => await node.client("shop", { idempotencyKey: "order 3" }).buy("3", "ann", 5);
  const lost = assert.rejects(buy());
  // The first charge, then the same again and the first refund.
  for (const tries of [1, 3]) {
    await until("the tries", () => asked >= tries);
    await node.stop();
    node = await start();
  }
  await lost;
  await assert.rejects(buy(), /sold out/);
  await until("the fourth try", () => asked >= 4);
  await node.stop();
  assert.deepEqual([...done.values()], ["https://pay.example/charge/ann/5", "https://pay.example/refund/1/5"]);
});

test("a user with too many requests gets 429, and others do not", async () => {
  const { refusalOf } = await moduleOf("gateway/limit");
  for (let i = 0; i < 60; i++) assert.equal(refusalOf("ann"), undefined);
  assert.deepEqual([refusalOf("ann")?.status, refusalOf("bob")], [429, undefined]);
});

test("a running total agrees with the tickets", async () => {
  const effects = { a: { addOrg() {}, saveTicket() {} } };
  await using system: Anything = await startSystem({ a: await appOf("totals-and-sql/desk") }, { effects });
  const acme = system.client("a/orgs")("acme");
  await acme.signUp("gold");
  for (const id of ["1", "2"]) await acme.open(id, "No sound");
  await system.client("a/tickets")("acme", "1").work(10);
  system.crash("a");
  await system.advance("1 s");
  await system.client("a/tickets")("acme", "2").work(5);
  assert.equal(system.read("a/orgs")("acme").minutes, 15);
});

test("only an operator corrects a contract, which knows years and crashes later who changed it in March", async () => {
  const now = new Date("2026-02-28T23:00Z");
  await using system: Anything = await startSystem({ a: await appOf("history/contracts") }, { now });
  const contractFor = (id: string, isOperator: boolean, key = "4711"): Anything =>
    system.client("a/contracts", { user: { id, isOperator } })(key);
  const [clerk, operator] = [contractFor("eve", false), contractFor("otto", true)];
  await clerk.sign(3);
  await system.advance("2 h");
  await contractFor("eve", false, "4712").sign(5);
  await assert.rejects(clerk.sign(4), { code: "MK_GUARDED" });
  await assert.rejects(clerk.correct(3, 4), /forbidden/);
  await operator.correct(3, 4);
  system.crash("a");
  await system.advance("900 d");
  await assert.rejects(operator.correct(3, 9), /it is now 4/);
  assert.deepEqual((await clerk.history("2026-03")).rows, [
    { at: "2026-03-01T01:00:00.000Z", by: "otto", what: "rate 3 -> 4" },
  ]);
  assert.equal((await clerk.history("2026")).rows.length, 2);
});

test("a gateway encrypts, and lets each user send only what the role allows", async () => {
  const before = process.cwd();
  process.chdir(join(folder, "gateway"));
  const { privateKey, publicKey } = generateKeyPairSync("ed25519");
  const cert = selfSignedCertificate(publicKey.export({ type: "spki", format: "der" }), (bytes) =>
    sign(null, bytes, privateKey),
  );
  writeFiles("tls", { "key.pem": privateKey.export({ type: "pkcs8", format: "pem" }) as string, "cert.pem": cert });
  const { server } = (await moduleOf("gateway/main")) as { server: Server };
  process.chdir(before);
  if (!server.listening) await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const call = async (authorization: string, path: string, args: unknown[]): Promise<string> => {
    const headers = { "content-type": "application/json", authorization };
    const sent = requestTls(`https://127.0.0.1:${port}/orders/${path}`, {
      method: "POST",
      headers,
      ca: cert,
      checkServerIdentity: () => undefined,
    });
    sent.end(JSON.stringify(args));
    const [response] = await once(sent, "response");
    return `${response.statusCode} ${(await text(response)).slice(0, 20)}`;
  };
  assert.equal(await call("Bearer a1", "place", ["tea"]), "200 1");
  assert.match(await call("Bearer x", "place", ["tea"]), /^401/);
  assert.equal(await call("Bearer a1", "refund", [1]), "403 you may not do this");
  assert.match(await call("Bearer a1", "ref%75nd", [1]), /^404/);
  assert.equal(await call("Bearer a1", "constructor", [1]), "403 you may not do this");
  assert.equal(await call("Bearer c1", "refund", [1]), "200 null");
  server.close();
  server.closeAllConnections();
});

test("jobs reach the new service once, whether the old worker or a new program sends them, also while it is down", async () => {
  const [port] = await freePorts(1);
  process.env["INVOICES_URL"] = `http://127.0.0.1:${port}/invoices`;
  const { invoicesFor, passOn } = await moduleOf("from-a-queue/worker");
  const sent: string[] = [];
  const app = (await appOf("from-a-queue/invoices")).outside({
    sendInvoice: async ([order]: [string]) => void sent.push(order),
  });
  const job = { id: "17", data: { order: "tea" } };
  const early = passOn(job);
  await started(app, { http: `127.0.0.1:${port}` });
  await early;
  await passOn(job);
  await invoicesFor("17").make("tea");
  await invoicesFor("18").make("milk");
  await until("both are sent", () => sent.length >= 2);
  assert.deepEqual(sent, ["tea", "milk"]);
});

test("the order that is compared with other systems is shipped when it is paid, and else the goods go back", async () => {
  const asked: string[] = [];
  const fake = (action: string) => (id: string) => (asked.push(`${action} ${id}`), action);
  const effects = { reserve: fake("reserve"), ship: fake("ship"), release: fake("release") };
  await using system = await startSystem({ a: sameOrder }, { effects: { a: effects } });
  const orders = system.client("a/orders");
  const [paid, unpaid] = [orders.place("1", "tea"), orders.place("2", "tea")];
  await system.advance("1 h");
  system.crash("a");
  await system.advance("1 h");
  await orders.pay("1");
  assert.equal(await paid, "ship");
  await system.advance("2 d");
  assert.equal(await unpaid, "expired");
  assert.deepEqual(asked, ["reserve 1", "reserve 2", "ship 1", "release 2"]);
});

test("a room is booked or moved exactly if no other booking overlaps", async () => {
  await using system: Anything = await startSystem({ a: await appOf("intervals/rooms") });
  const acme = system.client("a/orgs")("acme");
  const booking = (id: string): Anything => system.client("a/bookings")("acme", id);
  const first = await acme.book("red", 1, 3);
  await acme.book("red", 5, 6);
  const moving = booking(await acme.book("blue", 1, 3));
  await system.client("a/orgs")("other").book("red", 0, 7);
  for (let start = 0; start < 7; start++) {
    for (let end = start + 1; end <= 7; end++) {
      const overlaps = (start < 3 && end > 1) || (start < 6 && end > 5);
      if (overlaps) await assert.rejects(moving.move("red", start, end), { code: "TAKEN" });
      else await moving.move("red", start, end);
    }
  }
  await assert.rejects(moving.move("red", 5, 7), { code: "TAKEN" }, "its own row must not hide the one before");
  await assert.rejects(acme.book("red", 9, 9), /after the start/);
  await booking(first).cancel();
  const rivals = await Promise.allSettled([acme.book("red", 0, 2), acme.book("red", 1, 3)]);
  assert.deepEqual(rivals.map(({ status }) => status).sort(), ["fulfilled", "rejected"]);
});

test("a search finds pieces of words, and each title once through the index of words", async () => {
  await using system: Anything = await startSystem({ a: await appOf("search/library") });
  const north = system.client("a/libraries")("north");
  await north.open();
  for (const [id, title] of [
    "Anna Müller",
    "Anne and Anna",
    "Jo Weiß",
    "한".repeat(100),
    "Łódź हिन्दी தமிழ் O’Brien INV0042",
  ].entries())
    await system.client("a/books")("north", `${id}`).name(title);
  for (const [typed, ids] of Object.entries({ LLER: "0", nn: "0,1", "ull nna": "0", eiss: "2", tom: "" }))
    assert.equal(String(await north.findInside(typed)), ids, typed);
  for (const [typed, ids] of Object.entries({ ann: "0,1", "mu anna": "0", weiss: "2", ller: "", "?": "" }))
    assert.equal(String(await north.findByIndex(typed)), ids, typed);
  for (const typed of ["lodz", "हिन्दी", "தமிழ்", "obrien", "o'bri", "brien", "42", "inv-0042"])
    assert.deepEqual(await north.findByIndex(typed), ["4"], typed);
});

test("only single words without quotes are cut to their stems", async () => {
  const { toStems } = await moduleOf("search/stems");
  const stem = (word: string): string => word.replace(/s$/, "").replace(/y$/, "i");
  assert.equal(toStems('Happy cats "two dogs here" news-7 s', stem), 'happ cat "two dogs here" news-7 s');
});

test("one account has a role in each of its clinics, and loses only the one that is revoked", async () => {
  const { start } = await moduleOf("several-tenants/start");
  await using node = await start(
    join(folder, "tenants"),
    (request: Request) => request.headers.get("user") || undefined,
  );
  const call = async (user: string, path: string, ...args: unknown[]): Promise<Anything> => {
    const init = { method: "POST", headers: { "content-type": "application/json", user }, body: JSON.stringify(args) };
    const response = await node.fetch(new Request(`http://localhost/${path}`, init));
    return response.ok ? await response.json() : response.status;
  };
  const hasMenu = (...ids: string[]): Promise<void> =>
    until("the menu", async () => String(await call("ann", "accounts/ann/clinics")) === String(ids));
  const [north, south] = [await call("ann", "accounts/ann/found"), await call("ben", "accounts/ben/found")];
  assert.equal(await call("", `clinics/${south}/staff`), 401);
  assert.equal(await call("ann", `clinics/${south}/staff`), 403);
  assert.equal(await call("ann", "accounts/ben/clinics"), 403);
  assert.equal(await call("ben", `clinics/${south}/members/ann/grant`, "staff"), null);
  await hasMenu(north, south);
  assert.equal((await call("ann", `clinics/${south}/staff`)).rows.length, 2);
  assert.equal(await call("ann", `clinics/${south}/members/ann/grant`, "admin"), 403);
  await call("ben", `clinics/${south}/members/ann/revoke`);
  assert.equal(await call("ann", `clinics/${south}/staff`), 403);
  assert.deepEqual((await call("ann", `clinics/${north}/staff`)).rows, [{ account: "ann", role: "admin" }]);
  await hasMenu(north);
});
