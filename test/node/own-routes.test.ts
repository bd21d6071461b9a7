/** The app's `fetch` gets the requests that no message has, on a real port and in a mounted node. */
// @ts-nocheck
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";
import { test } from "node:test";
import { Hono } from "hono";
import { app, client, Rejection, Service } from "maceken";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

class Orders extends Service {
  static readonly messages = { pay: { from: "program" }, total: { readOnly: true } };
  cents = 0;
  pay(cents: number) {
    if (cents === 0) throw new Rejection("no amount");
    return (this.cents += cents);
  }
  total() {
    return this.cents;
  }
}

let isCancelled = false;
const hono = new Hono()
  .onError((error) => {
    throw error;
  })
  .post("/orders/webhook", async ({ req, env }) => {
    const options = { idempotencyKey: req.header("x-event") };
    return Response.json(await env.client("orders", options).pay(Number(await req.text())));
  })
  .post("/hash", async ({ req }) => new Response(hashOf(await req.arrayBuffer())))
  .post("/swallows", async ({ req }) => new Response(await req.text().catch(() => "fine")))
  .put("/echo", ({ req }) => new Response(req.raw.body))
  .post("/unread", () => new Response("early"))
  .get(
    "/cookies",
    () =>
      new Response(null, {
        status: 204,
        headers: [
          ["set-cookie", "a=1"],
          ["set-cookie", "b=2"],
        ],
      }),
  )
  .get("/bug", () => JSON.parse("made-up-secret"))
  .get(
    "/broken",
    () =>
      new Response(
        new ReadableStream({ start: (body) => body.enqueue(new Uint8Array(1)), pull: () => JSON.parse("") }),
      ),
  )
  .get(
    "/endless",
    () =>
      new Response(
        new ReadableStream({
          pull: (body) => body.enqueue(new Uint8Array(65_536)),
          cancel() {
            isCancelled = true;
          },
        }),
      ),
  );

const hashOf = (bytes) => createHash("sha256").update(new Uint8Array(bytes)).digest("hex");
const shop = app({ version: 1 })
  .service("orders", () => new Orders())
  .http({ authenticate: ({ headers }) => headers.get("x-user") ?? undefined, fetch: hono.fetch });
const { node, url, notes } = await started(shop, { http: anyPort });

const ways = {
  "the node's port": (path, init) => fetch(url + path, init),
  "node.fetch": (path, init) => node.fetch(new Request(url + path, init)),
};

for (const [name, send] of Object.entries(ways)) {
  const post = (path, body, headers) => send(path, { method: "POST", body, headers, duplex: "half" });

  test(`a route calls a service once for each idempotency key, without authenticate: ${name}`, async () => {
    const pay = async () => (await post("/orders/webhook", "5", { "x-event": name })).json();
    assert.equal(await pay(), await pay());
    assert.equal((await post("/orders/webhook", "0")).status, 409);
  });

  test(`messages keep their paths and their login: ${name}`, async () => {
    assert.equal((await send("/orders/total")).status, 401);
    assert.equal((await send("/orders/total", { headers: { "x-user": "ann" } })).status, 200);
    assert.equal(await (await post("/orders/pay", "[5]")).text(), "404 Not Found");
  });

  test(`bytes arrive and leave unchanged: ${name}`, async () => {
    for (const bytes of [Buffer.alloc(0), Buffer.from([255, 0, 200]), randomBytes(3_000_000)]) {
      assert.equal(await (await post("/hash", bytes)).text(), hashOf(bytes));
      assert.equal(hashOf(await (await send("/echo", { method: "PUT", body: bytes })).arrayBuffer()), hashOf(bytes));
    }
    assert.equal(await (await post("/unread", randomBytes(1_000_000))).text(), "early");
    assert.deepEqual((await send("/cookies")).headers.getSetCookie(), ["a=1", "b=2"]);
  });

  test(`a body above the limit gets 413, whatever the route answers: ${name}`, async () => {
    const large = new Blob([new Uint8Array(17 * 1024 * 1024)]);
    assert.equal((await post("/swallows", large, { "content-length": String(large.size) })).status, 413);
    assert.equal((await post("/swallows", large.stream())).status, 413);
  });

  test(`a bug gives 500, and a body that fails is not taken for whole: ${name}`, async () => {
    const response = await send("/bug");
    assert.deepEqual([response.status, (await response.json()).code], [500, "MK_HANDLER_FAILED"]);
    assert.ok(notes.some(({ message }) => message.startsWith("GET /bug failed")));
    await assert.rejects(send("/broken").then((broken) => broken.arrayBuffer()));
  });

  test(`a stream is cancelled when its client leaves: ${name}`, async () => {
    isCancelled = false;
    const reader = (await send("/endless")).body.getReader();
    await reader.read();
    await reader.cancel();
    await until("the stream is cancelled", () => isCancelled);
  });
}

test("a request that arrives in one piece, and so takes the fast path, has its bytes too", async () => {
  const socket = connect(node.address.http.port, "127.0.0.1");
  let text = "";
  socket.on("data", (piece) => (text += piece));
  for (const body of [Buffer.from("plain"), Buffer.from([200, 0])]) {
    socket.write(
      Buffer.concat([Buffer.from(`POST /hash HTTP/1.1\r\nhost: a\r\ncontent-length: ${body.length}\r\n\r\n`), body]),
    );
    await until("the answer has come", () => text.includes(hashOf(body)));
  }
  socket.destroy();
});

test("client() keeps the node's own errors, and the probes stay", async () => {
  const orders = client(`${url}/orders`, { headers: { "x-user": "ann" } });
  await assert.rejects(orders.missing(), { code: "MK_METHOD_UNKNOWN" });
  assert.equal((await fetch(`${url}/livez`)).status, 200);
});

test("a framework gets the requests that the routes do not know", async () => {
  await using server = createServer((request, response) =>
    node.middleware(request, response, () => request.pipe(response)),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const post = async (path) =>
    (await fetch(`http://127.0.0.1:${server.address().port}${path}`, { method: "POST", body: "abc" })).text();
  assert.deepEqual([await post("/other"), await post("/hash")], ["abc", hashOf(Buffer.from("abc"))]);
});
