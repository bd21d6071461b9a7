/**
 * Goal: an error of a client that a route does not catch becomes its status. Method: the errors of real calls are read as the default handlers of
 * frameworks read them. `npm run campaign -- matrix` asks the frameworks themselves (test/builds/logins.mjs).
 */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import { inspect } from "node:util";
import { z } from "zod";
import {
  app,
  client,
  errorMiddleware,
  errorResponse,
  Rejection,
  Service,
  startNode,
  type Client,
  type Messages,
} from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { freePorts } from "../lib/free-ports.ts";
import { listening } from "../lib/listening.ts";
import { anyPort, started } from "../lib/started-node.ts";

class Orders extends Service {
  static readonly messages: Messages<Orders> = {
    refuse: { args: [z.string()] },
    closed: { guard: () => false },
    fail: true,
    forPeers: { from: "peers" },
  };
  refuse(why: string): void {
    throw new Rejection(why, { left: 0 });
  }
  closed(): void {}
  forPeers(): void {}
  fail(): void {
    throw new Error("a bug");
  }
}

const shop = app({ version: 1 })
  .service("orders", () => new Orders())
  .http({ status: ({ message }) => (message === "later" ? 503 : 409) });
const { node, data } = await started(shop, { name: "shop", http: anyPort });

async function route(call: () => Promise<unknown>): Promise<any> {
  try {
    await call();
  } catch (error) {
    return error;
  }
  assert.fail("the call was answered");
}

const clients: Readonly<Record<string, () => Client<Orders>>> = {
  "node.client": () => node.client("orders"),
  "node.client with a key": () => node.client("orders", { idempotencyKey: crypto.randomUUID() }),
  client: () => client<Orders>(`http://127.0.0.1:${node.address.http!.port}/orders`),
};
const cases: readonly [call: (orders: any) => Promise<unknown>, status: number, code: string][] = [
  [(orders) => orders.refuse("sold out"), 409, "REJECTED"],
  [(orders) => orders.refuse("later"), 503, "REJECTED"],
  [(orders) => orders.refuse(7), 400, "MK_ARGUMENTS_INVALID"],
  [(orders) => orders.closed(), 409, "MK_GUARDED"],
];

for (const [name, orders] of Object.entries(clients)) {
  test(`${name}: an error has its status where frameworks look, and the stack of its caller`, async () => {
    for (const [call, status, code] of cases) {
      const error = await route(() => call(orders()));
      assert.deepEqual([error.status, error.statusCode, error.expose], [status, status, true]);
      for (const response of [error.getResponse(), errorResponse(error)]) {
        const body = await response.json();
        assert.deepEqual([response.status, body.code, body.message], [status, code, error.message]);
      }
      assert.match(error.stack, /\n {4}at async route /);
      assert.doesNotMatch(error.stack, /\/(?:src|dist)\//);
      assert.doesNotMatch(JSON.stringify(error), /status|expose|headers/);
    }
  });

  test(`${name}: a failure of the program is left to the framework, which logs it`, async () => {
    const error = await route(() => orders().fail());
    assert.deepEqual([error.status, "getResponse" in error], [undefined, false]);
    assert.throws(
      () => errorResponse(error),
      (thrown) => thrown === error,
    );
  });
}

/** Frameworks answer an error without these properties with 500. */
async function assertHidden(call: () => Promise<unknown>, code: string): Promise<void> {
  const error = await route(call);
  assert.equal(error.code, code);
  for (const name of ["status", "statusCode", "expose", "getResponse"]) assert.ok(!(name in error), `${code}: ${name}`);
  assert.throws(
    () => errorResponse(error),
    (thrown) => thrown === error,
  );
  const fastifyReply = { hijack() {} };
  assert.throws(() => errorResponse(error, {}, fastifyReply), { message: "Internal Server Error", cause: error });
  const passed: unknown[] = [];
  errorMiddleware(error, {}, { headersSent: false } as never, (each) => passed.push(each));
  assert.deepEqual(passed, [error]);
}

test("a mistake in the server's own call has no status, and shows nothing", async () => {
  for (const orders of Object.values(clients) as (() => any)[]) {
    await assertHidden(() => orders().nothing(), "MK_METHOD_UNKNOWN");
    await assertHidden(() => orders().forPeers(), "MK_ORIGIN_REFUSED");
    await assertHidden(() => orders().refuse(() => {}), "MK_VALUE_NOT_SENDABLE");
  }
  const closedAt = async (url: string): Promise<void> => client<Orders>(url).closed();
  const origin = `http://127.0.0.1:${node.address.http!.port}`;
  await assertHidden(() => (node.client("order" as never) as Client<Orders>).closed(), "MK_SERVICE_UNKNOWN");
  await assertHidden(() => closedAt(`${origin}/order`), "MK_SERVICE_UNKNOWN");
  await assertHidden(() => closedAt(`${origin}/api/orders`), "MK_HTTP_NOT_FOUND");
  await assertHidden(() => closedAt(origin), "MK_ADDRESS_INVALID");
});

test("what a route passes on from its caller is the caller's mistake: a login, or a key", async () => {
  const carts = app({ version: 1 })
    .keyed("orders/:key", Orders as new (key: string) => Orders)
    .http({ authenticate: () => undefined });
  const { node: keyed } = await started(carts, { name: "carts", http: anyPort });
  const url = `http://127.0.0.1:${keyed.address.http!.port}/orders/ann`;
  const headers = { authorization: "Bearer expired" };
  assert.equal((await route(() => client<Orders>(url, { headers }).closed())).status, 401);
  await assertHidden(() => client<Orders>(url).closed(), "MK_UNAUTHENTICATED");
  assert.equal((await route(() => keyed.client("orders")("a".repeat(1000)).closed())).status, 400);
});

test("a client of a system under test has the app's status too", async () => {
  await using system = await startSystem({ shop });
  assert.equal((await route(() => system.client("shop/orders").refuse("later"))).status, 503);
});

test("an address that is no text is refused with a remedy", async () => {
  for (const given of [
    { http: 0 },
    { admin: 8080 },
    { listen: { port: 1 } },
    { http: null },
    { peers: { bank: 7101 } },
  ])
    await assert.rejects(startNode({ app: shop, name: "other", data, ...(given as object) }), {
      code: "MK_USAGE",
      message: /must be a string|is not HOST:PORT/,
    });
});

test("a program can still give an error another status, by either name", async () => {
  for (const name of ["status", "statusCode"]) {
    const error = Object.assign(await route(() => node.client("orders").refuse("no")), { [name]: 403 });
    assert.deepEqual([error.status, error.statusCode, error.getResponse().status], [403, 403, 403]);
  }
});

test("a node that takes no calls is 503, and its address is not shown", async () => {
  const [port] = await freePorts(1);
  const away = await route(() => client<Orders>(`http://127.0.0.1:${port}/orders`, { deadlineMs: 100 }).closed());
  assert.deepEqual([away.status, away.expose, away.headers], [503, false, { "retry-after": "1" }]);
  assert.doesNotMatch(await away.getResponse().text(), /127\.0\.0\.1/);
  assert.doesNotMatch(inspect(away), /\/(?:src|dist)\//);

  const { node: stopped } = await started(shop, { name: "stopped" });
  await stopped.stop();
  assert.equal((await route(() => stopped.client("orders").closed())).status, 503);
});

test("errorMiddleware answers with JSON, and passes other errors on", async () => {
  const server = createServer(async (request, response) => {
    const error = request.url === "/other" ? new Error("other") : await route(() => node.client("orders").refuse("é"));
    errorMiddleware(error, request, response, (passed) => response.end(String(passed)));
  });
  const url = `http://127.0.0.1:${await listening(server)}`;
  const response = await fetch(url);
  const { message, details } = (await response.json()) as Rejection;
  assert.deepEqual([response.status, message, details], [409, "é", { left: 0 }]);
  assert.equal(await (await fetch(`${url}/other`)).text(), "Error: other");
});
