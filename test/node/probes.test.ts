/**
 * Goal: /livez, /readyz and /metrics answer a health checker that sends no Host or an odd one, and nothing else does. Method: the same raw
 * requests go to each kind of server that has these pages.
 */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { createServer as createNetServer } from "node:net";
import { test } from "node:test";
import { Service, type Messages } from "#maceken/index.js";
import { handleOf } from "#maceken/node/server/socket-internals.js";
import { refusingServer } from "#maceken/node/server/refusing-server.js";
import { listening } from "../lib/listening.ts";
import { appOf } from "../lib/services.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { Raw, startEdge } from "./http-harness.ts";

const oddHeads = ["", "Host:\r\n", "Host: /run/shop.sock\r\n", "Host: ::1:8080\r\n", "Host: a\r\nHost: b\r\n"];

class Shop extends Service {
  static readonly messages: Messages<Shop> = { metrics: { readOnly: true } };
  metrics(): number {
    return 1;
  }
}

/** Asserts that the request gets this status with each of the odd heads. */
async function assertStatus(port: number, request: string, status: number): Promise<void> {
  for (const head of oddHeads) {
    const raw = new Raw(port).send(`${request} HTTP/1.1\r\n${head}\r\n`);
    const answer = await raw.until("\r\n\r\n");
    raw.socket.destroy();
    assert.equal(answer.split(" ")[1], String(status), `${request} with ${JSON.stringify(head)}`);
  }
}

async function assertProbesAnswer(port: number, prefix = ""): Promise<void> {
  for (const method of ["GET", "HEAD"])
    for (const page of ["livez", "readyz", "readyz?standby", "metrics"])
      await assertStatus(port, `${method} ${prefix}/${page}`, 200);
}

const shop = appOf({ shop: Shop });

test("on the port of the services, where a message with the name of a probe still needs a Host", async () => {
  const { node } = await started(shop, { http: anyPort });
  const { port } = node.address.http!;
  await assertProbesAnswer(port);
  await assertStatus(port, "GET /shop/metrics", 400);
  await assertStatus(port, "POST /metrics", 400);
});

test("on the port for operators, also below a proxy's path, and where a program has mounted them", async () => {
  const { node } = await started(shop, { admin: anyPort });
  const { port } = node.address.admin!;
  await assertProbesAnswer(port);
  await assertProbesAnswer(port, "/shop");
  await assertStatus(port, "GET /", 400);
  await assertStatus(port, "POST /ask", 400);
  await assertProbesAnswer(await listening(createServer({ requireHostHeader: false }, node.admin)));
});

test("in a process that is not ready, and in one that passes its messages on", async () => {
  const starting = await startEdge(undefined, { notReady: () => "the node is starting" });
  await assertStatus(starting.port, "GET /livez", 200);
  await assertStatus(starting.port, "GET /readyz", 503);
  const moved = await startEdge();
  moved.server.forward(starting.server.address);
  await assertProbesAnswer(moved.port);
});

test("in the parent of parts that run elsewhere", async () => {
  const accept = await refusingServer(
    "shop",
    () => "this machine is a standby",
    () => true,
  );
  const port = await listening(
    createNetServer({ pauseOnConnect: true }, (socket) => accept("services", handleOf(socket)!)),
  );
  await assertStatus(port, "GET /livez", 200);
  await assertStatus(port, "GET /metrics", 200);
  await assertStatus(port, "GET /readyz", 503);
  await assertStatus(port, "GET /readyz?standby", 200);
  await assertStatus(port, "GET /shop/metrics", 400);
});
