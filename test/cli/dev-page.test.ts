/** Goal: only the page of `maceken dev` itself can kill a node, and its server keeps connections as a node does. Method: the requests that a browser lets another site make, to a node that counts its deaths. */
import assert from "node:assert/strict";
import { request, type IncomingMessage } from "node:http";
import { test } from "node:test";
import { servePage } from "#maceken/cli/run/dev-page.js";
import { defaultHttpLimits } from "#maceken/node/http/http-limits.js";
import { writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";

test("another site can neither kill a node, nor show the page in a frame to have its button pressed", async (t) => {
  const folder = scratchDirectory("dev-page");
  writeFiles(folder, { "index.html": "<button>" });
  const [port, nodePort] = await freePorts(2);
  let kills = 0;
  t.after((await servePage(folder, port!, () => ({ port: nodePort!, dashboard: "", kill: () => void kills++ })))!);
  const ask = (method: string, path: string, headers = {}): Promise<IncomingMessage> =>
    new Promise((resolve) =>
      request({ host: "127.0.0.1", port, method, path, headers }, (answer) => resolve(answer.resume())).end(),
    );

  for (const method of ["GET", "POST", "OPTIONS"]) assert.equal((await ask(method, "/nodes/shop")).statusCode, 405);
  assert.equal((await ask("DELETE", "/nodes/shop", { host: "other.example" })).statusCode, 403);
  for (const headers of [{ origin: "http://other.example" }, { "sec-fetch-site": "same-site" }])
    assert.equal((await ask("DELETE", "/nodes/shop", headers)).statusCode, 403);
  assert.equal(kills, 0);
  assert.equal((await ask("GET", "/")).headers["content-security-policy"], "frame-ancestors 'self'");
  await ask("DELETE", "/nodes/shop", { origin: `http://127.0.0.1:${port}` });
  assert.equal(kills, 1);
});

test("the page's server keeps idle connections for as long as the forwarded answers of a node promise", async (t) => {
  const [port] = await freePorts(1);
  t.after((await servePage(".", port!, () => undefined))!);
  const { headers } = await fetch(`http://127.0.0.1:${port}/nodes/shop`);
  assert.equal(headers.get("keep-alive"), `timeout=${defaultHttpLimits.keepAliveMs / 1000}`);
});
