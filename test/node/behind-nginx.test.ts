/**
 * Goal: a payment provider's webhook counts once, however often and in whatever order it is sent, and calls pass a reverse proxy unharmed.
 * Method: a program with a route of its own for the webhook, behind the nginx of the guide if there is one (`nginx`, or $MACEKEN_NGINX), else without it.
 */
import assert from "node:assert/strict";
import { createHmac, timingSafeEqual } from "node:crypto";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { after, test } from "node:test";
import { client } from "#maceken/index.js";
import { listening } from "../lib/listening.ts";
import { isInstalled, startNginx } from "../lib/reverse-proxies.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, declaring, Echo, Gate, Recorder } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";

const Orders = declaring(Recorder, { messages: { put: true, all: { readOnly: true } } });
const hasNginx = isInstalled("nginx");
const folder = scratchDirectory("nginx");
const secret = "known to both";
const shop = appOf({ orders: Orders, payments: Gate, echo: Echo }).http({ basePath: "/api" });
const { node } = await started(shop, { name: "shop" });

const program = createServer(async (request, response) => {
  if (request.url !== "/api/webhook") return node.middleware(request, response);
  const body = await buffer(request);
  const expected = createHmac("sha256", secret).update(body).digest();
  const given = Buffer.from(String(request.headers["x-signature"]), "hex");
  if (given.length !== expected.length || !timingSafeEqual(given, expected)) return response.writeHead(400).end();
  const { id, type, cents } = JSON.parse(body.toString()) as { id: string; type: "created" | "paid"; cents: number };
  const payments = node.client("payments", { idempotencyKey: id });
  // A payment waits at the gate until its order is there.
  if (type === "paid") await payments.left(`${cents} cents`);
  else {
    await node.client("orders", { idempotencyKey: `order ${id}` }).put(id);
    await payments.open(true, false);
  }
  response.end();
});

const port = await listening(program);
const proxy = hasNginx ? await startNginx(folder, port) : undefined;
after(() => proxy?.[Symbol.asyncDispose]());
const url = proxy?.url ?? `http://127.0.0.1:${port}`;

test("events that are sent twice and out of order count once, and wrong signatures not at all", async () => {
  const send = async (id: string, type: string, cents = 0, key = secret): Promise<number> => {
    // Written as no JSON library would: the signature is of these bytes.
    const body = `{ "type":"${type}",  "id" : "${id}","cents":${cents}.0 }\n`;
    const headers = { "x-signature": createHmac("sha256", key).update(body).digest("hex") };
    return (await fetch(`${url}/api/webhook`, { method: "POST", body, headers })).status;
  };
  const state = async () => [await node.client("orders").all(), (await node.client("payments").passed()).toSorted()];
  assert.equal(await send("evt_1", "created", 0, "guessed"), 400);
  const early = [send("evt_2", "paid", 500), send("evt_3", "paid", 70), send("evt_2", "paid", 500)];
  await delay(20);
  assert.deepEqual(await state(), [[], []]);
  const late = [send("evt_1", "created"), send("evt_1", "created")];
  assert.deepEqual(await Promise.all([...early, ...late]), [200, 200, 200, 200, 200]);
  assert.equal(await send("evt_3", "paid", 70), 200);
  assert.deepEqual(await state(), [["evt_1"], ["left 500 cents", "left 70 cents"]]);
});

test(`calls and long bodies pass ${hasNginx ? "nginx" : "the program"} as they are`, async () => {
  const echo = client<Echo>(`${url}/api/echo`);
  const values = [new Map([["a", 1n]]), "x".repeat(200_000), "<b>\r\n\u0000é", [undefined, NaN, new Date(5)]];
  for (const value of values) assert.deepEqual(await echo.echo(value), [value]);
  const numbers = [...Array(50).keys()];
  assert.deepEqual(
    await Promise.all(numbers.map((n) => echo.echo(n))),
    numbers.map((n) => [n]),
  );
  const answer = await fetch(`${url}/api/orders/all`);
  assert.deepEqual([answer.status, await answer.json()], [200, ["evt_1"]]);
});
