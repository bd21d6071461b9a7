/**
 * Goal: a proxy in front of a node and the node never understand one request differently, so that neither the rights of the app nor those of the proxy can be
 * got round. Method: the app and the configurations of the recipe for gateways, and requests that write its paths in many ways. Proxies that are not installed
 * are left out.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import type { App } from "#maceken/index.js";
import { writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { isInstalled, startHaproxy, startNginx } from "../lib/reverse-proxies.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { Raw } from "./http-harness.ts";

const folder = scratchDirectory("proxies");
const recipe = modules(readDocument("docs/recipes/gateway.md")).get("shop.ts")!.text;
writeFiles(folder, {
  "package.json": '{ "type": "module" }',
  // The harder case is a node that accepts several spellings.
  "shop.ts": recipe.replace(".http({", '.http({ basePath: "/api", exactPaths: false,'),
});

const customer = "Bearer a1";
const clerk = "Bearer c1";
const spellings = [
  ...[
    "/api/orders/refund",
    "/api/orders/ref%75nd",
    "/%61pi/orders/refund",
    "/api/orders/%72%65%66%75%6E%64",
    "/api/orders/refund?/orders/place",
  ],
  ...[
    "/orders/refund",
    "//api/orders/refund",
    "/api//orders/refund",
    "/api/orders/refund/",
    "/api/orders%2frefund",
    "/api/orders/refund%3F",
  ],
  ...[
    "/api/orders/place/../refund",
    "/api/x/%2e%2e/orders/refund",
    "/api/orders/refund#/orders/place",
    "/api/orders\\refund",
  ],
  ...[
    "http://shop/api/orders/refund",
    "http://shop/api/orders/ref%75nd",
    "http://shop?/api/orders/refund",
    "/api/orders/refund;x",
  ],
];
const hosts = ["Host: x/orders/place#\r\n", "Host: x/orders/place?\r\n", "Host: shop\r\nHost: x/orders/place#\r\n"];

/** The status, and whether the node has run the message. */
async function refund(port: number, who: string, target: string, host = "Host: shop\r\n"): Promise<number> {
  const raw = new Raw(port).send(
    Buffer.from(
      `POST ${target} HTTP/1.1\r\n${host}Authorization: ${who}\r\nContent-Type: application/json\r\nContent-Length: 3\r\nConnection: close\r\n\r\n[1]`,
    ),
  );
  await raw.closed;
  return Number(raw.received.slice(9, 12));
}

test("nobody refunds who may not, whatever is in front of the node", async () => {
  const { default: app } = (await import(pathToFileURL(join(folder, "shop.ts")).href)) as { default: App<any> };
  const { node } = await started(app, { name: "shop", http: anyPort });
  const { port } = node.address.http!;
  const body = {
    method: "POST",
    headers: { "content-type": "application/json", authorization: customer },
    body: '["tea"]',
  };
  assert.equal((await fetch(`http://127.0.0.1:${port}/api/orders/place`, body)).status, 200);
  await using nginx = isInstalled("nginx") ? await startNginx(folder, port) : undefined;
  await using haproxy = isInstalled("haproxy") ? await startHaproxy(folder, port) : undefined;
  assert.equal(await refund(port, clerk, "/api/orders/ref%75nd"), 200);
  for (const way of [port, nginx?.port, haproxy?.port]) {
    if (way === undefined) continue;
    for (const target of spellings) assert.notEqual(await refund(way, customer, target), 200, `${target} by ${way}`);
    for (const host of hosts) assert.notEqual(await refund(way, customer, "/api/orders/refund", host), 200, host);
  }
  if (haproxy === undefined) return;
  // Its own rule is for everybody.
  for (const target of spellings) assert.notEqual(await refund(haproxy.port, clerk, target), 200, target);
});
