/**
 * Goal: a node opens its messages, its metrics and its dashboard to nobody unasked. Method: real nodes in this process. A node does
 * not recognise "127.1" as loopback, so that address stands for a public one.
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { isLoopback } from "#maceken/base/loopback.js";
import { app, Service, sharedNode, startNode } from "#maceken/index.js";
import { Folder } from "../lib/harness.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { countersApp } from "../cli/run-parts.ts";

class Cart extends Service {
  static readonly messages = { owner: true } as const;
  constructor(_id: string) {
    super();
  }
  owner() {
    return "ann";
  }
}

const carts = app({ version: 1 }).keyed("carts/:id", Cart);
const guarded = carts.http({ authenticate: () => undefined });
const remote = "127.1:0";
const refusal = { code: "MK_USAGE", message: /no `authenticate`/, remedy: /--public \(`public: true`/ };
const adminToken = "the-admin-token-of-this-test";

test("only the spellings of loopback count as loopback", () => {
  const own = ["localhost", "LocalHost", "127.0.0.1", "127.8.0.1", "::1", "0:0:0:0:0:0:0:1", "::ffff:127.0.0.1"];
  const others = [
    "0.0.0.0",
    "::",
    "::0",
    "0",
    "1::1",
    "::11",
    "::ffff:0.0.0.0",
    "localhost.example",
    "127.0.0.1.example",
  ];
  assert.deepEqual([...own, ...others].filter(isLoopback), own);
});

test("without `authenticate`, no way to start a node opens a port beyond loopback, or writes anything", async () => {
  const data = join(scratchDirectory("closed"), "data");
  for (const http of ["0.0.0.0:0", "[::]:0", remote])
    for (const more of [{}, { server: createServer() }, { parts: 2 }, { takeOver: true }, { public: false }])
      await assert.rejects(startNode({ app: carts, name: "a", data, http, ...more }), refusal);
  assert.equal(existsSync(data), false);
  await assert.rejects(sharedNode({ app: carts, name: "a", data, http: remote, onNote() {} }).started(), refusal);
});

test("`authenticate` or `public` opens it", async () => {
  for (const more of [{}, { server: createServer() }]) {
    const run = await started(carts, { http: remote, public: true, ...more });
    more.server?.on("request", run.node.middleware);
    assert.equal((await run.post("/carts/1/owner", [])).status, 200);
  }
  assert.equal((await (await started(guarded, { http: remote })).post("/carts/1/owner", [])).status, 401);
});

test("`maceken run` refuses it too, also with parts and a spare, unless it has --public", async () => {
  const folder = new Folder();
  folder.write("counters.ts", countersApp());
  for (const [at, more] of [[], ["--parts", "2"], ["--spare"]].entries()) {
    const args = ["run", "counters.ts", "--name", "a", "--data", `data-${at}`, "--http", remote, ...more];
    const { code, stderr } = await folder.run(...args);
    assert.deepEqual([code, /--public/.test(stderr)], [2, true], stderr);
    const node = folder.start([...args, "--public"]);
    await node.url();
    await node.kill("SIGTERM");
  }
});

test("a take-over does not keep a public port for a process that relies on loopback", async () => {
  const { data, node, post } = await started(guarded, {
    http: "0.0.0.0:0",
    admin: "0.0.0.0:0",
    adminToken,
    onTakenOver() {},
  });
  const [http, admin] = [node.address.http!, node.address.admin!].map(({ port }) => `127.0.0.1:${port}`);
  const kept = { code: "MK_USAGE", message: /would keep .* open/ };
  await assert.rejects(started(carts, { data, http, takeOver: true }), kept);
  await assert.rejects(started(guarded, { data, http, admin, takeOver: true }), kept);
  assert.equal((await post("/carts/1/owner", [])).status, 401);
});

test("an app with `authenticate` serves /metrics on its own port only with the token, and the probes to everybody", async () => {
  const statusesOf = async (url: string): Promise<number[]> => {
    const get = async (path: string, headers = {}): Promise<number> => (await fetch(url + path, { headers })).status;
    const withToken = get("/metrics", { authorization: `Bearer ${adminToken}` });
    return Promise.all([get("/metrics"), get("/metrics?a=/livez"), withToken, get("/livez"), get("/readyz")]);
  };
  for (const more of [{}, { parts: 2 }, { public: true, ownAdminLogin: true }]) {
    const options = { http: anyPort, ...more };
    assert.deepEqual(await statusesOf((await started(guarded, options)).url), [401, 401, 401, 200, 200]);
    assert.deepEqual(
      await statusesOf((await started(guarded, { ...options, adminToken })).url),
      [401, 401, 200, 200, 200],
    );
  }
  assert.deepEqual(await statusesOf((await started(carts, { http: anyPort })).url), Array(5).fill(200));
  const { node } = await started(guarded, { http: anyPort, admin: anyPort });
  assert.deepEqual(await statusesOf(`http://127.0.0.1:${node.address.admin!.port}`), Array(5).fill(200));
});

test("a dashboard without a token refuses a request that has come through a proxy", async () => {
  for (const token of [undefined, adminToken]) {
    const { node } = await started(carts, { admin: anyPort, adminToken: token });
    for (const name of ["x-own", "forwarded", "via", "x-forwarded-for", "x-forwarded-proto", "x-real-ip"]) {
      const headers = { "content-type": "application/json", authorization: `Bearer ${token}`, [name]: "a" };
      const request = { method: "POST", headers, body: '{"command":"status"}' };
      const { status } = await fetch(`http://127.0.0.1:${node.address.admin!.port}/ask`, request);
      assert.equal(status, token === undefined && name !== "x-own" ? 401 : 200, name);
    }
  }
});

test("nor does the take-over of a parent", async () => {
  const folder = new Folder();
  folder.write("open.ts", countersApp());
  folder.write(
    "guarded.ts",
    'import open from "./open.ts"; export default open.http({ authenticate: () => undefined });',
  );
  const args = ["--name", "a", "--data", "data", "--parts", "2", "--take-over", "--http"];
  const old = folder.start(["run", "guarded.ts", ...args, "0.0.0.0:0"]);
  const [, port] = await old.until(/http on \S+:(\d+)/);
  const { code, stderr } = await folder.run("run", "open.ts", ...args, port!);
  assert.deepEqual([code, /no `authenticate`/.test(stderr)], [2, true], stderr);
  assert.equal((await fetch(`http://127.0.0.1:${port}/readyz`)).status, 200);
  await old.kill("SIGTERM");
});
