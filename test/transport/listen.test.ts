/**
 * Goal: who listens on a name is reached at every address that the name has here. Method: a name service of the test's own, and real
 * servers on loopback: for peers, for HTTP, and for HTTP of a whole node.
 */
import assert from "node:assert/strict";
import { connect, createServer, type Server } from "node:net";
import { after, test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { BodyMemory } from "#maceken/node/http/http-body.js";
import { defaultHttpLimits } from "#maceken/node/http/http-limits.js";
import type { HttpServer } from "#maceken/node/server/http-server.js";
import { startHttpServer } from "../lib/http-server.ts";
import { appOf, Idle } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";

/** Two addresses of this machine, where there is no IPv6 as well. */
const two = ["127.0.0.1", "127.0.0.2"];
const skip = process.platform === "darwin" && "127.0.0.2 is no address of a Mac unless it is configured";

function serveName(t: TestContext, addresses: readonly string[]): void {
  const dns = process.getBuiltinModule("node:dns");
  const { lookup } = dns;
  t.mock.method(dns, "lookup", ((name: string, options: any, told: any) => {
    if (name !== "here.test") return lookup(name, options, told);
    const found = addresses.map((address) => ({ address, family: address.includes(":") ? 6 : 4 }));
    if (options.all === true) told(null, found);
    else (told ?? options)(null, found[0]!.address, found[0]!.family);
  }) as never);
}

function reaches(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, host);
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
}

const startHttp = (port: number, refused: string[] = []): Promise<HttpServer> =>
  startHttpServer(
    { handle: (exchange) => exchange.answer({ status: 200, headers: [], body: "" }) },
    {
      host: "here.test",
      port,
      onRefused: ({ code }) => refused.push(code),
      limits: defaultHttpLimits,
      memory: new BodyMemory(0),
    },
  );

async function occupy(host: string): Promise<{ readonly server: Server; readonly port: number }> {
  const server = createServer().listen(0, host);
  await new Promise((listening) => server.once("listening", listening));
  after(() => server.close());
  return { server, port: (server.address() as { port: number }).port };
}

test("a node that listens on a name is reached at both of its addresses, by peers and over HTTP, until it stops", {
  skip,
}, async (t) => {
  serveName(t, two);
  const { node } = await started(appOf({ idle: Idle }), {
    name: "here",
    listen: "here.test:0",
    http: "here.test:0",
    public: true,
  });
  const { listen, http } = node.address;
  assert.deepEqual([listen!.host, http!.host], ["here.test", two[0]]);
  const reached = (): Promise<boolean[]> =>
    Promise.all([listen!.port, http!.port].flatMap((port) => two.map((host) => reaches(host, port))));
  assert.deepEqual(await reached(), [true, true, true, true]);
  await node.stop();
  assert.deepEqual(await reached(), [false, false, false, false]);
});

test("an address of the name that this machine does not have is left out", { skip }, async (t) => {
  // 192.0.2.0/24 is for documentation: nobody has it.
  for (const addresses of [
    ["192.0.2.1", "127.0.0.1"],
    ["127.0.0.1", "192.0.2.1"],
  ]) {
    serveName(t, addresses);
    const refused: string[] = [];
    const server = await startHttp(0, refused);
    assert.ok(await reaches("127.0.0.1", server.address.port));
    assert.deepEqual(refused, []);
    await server.close(0);
    t.mock.restoreAll();
  }
  serveName(t, ["192.0.2.1"]);
  await assert.rejects(startHttp(0), { code: "MK_LISTEN_FAILED" });
});

test("a first address that is taken refuses the start; a further one is told, and the first one serves", {
  skip,
}, async (t) => {
  serveName(t, two);
  const first = await occupy(two[0]!);
  await assert.rejects(startHttp(first.port), { code: "MK_ADDRESS_IN_USE" });
  const further = await occupy(two[1]!);
  const refused: string[] = [];
  const server = await startHttp(further.port, refused);
  assert.deepEqual(refused, ["MK_ADDRESS_IN_USE"]);
  assert.ok(await reaches(two[0]!, further.port));
  await server.close(0);
});

test("a port that becomes free in a moment, because its process has just been killed, is waited for", async (t) => {
  serveName(t, ["127.0.0.1"]);
  const dying = await occupy("127.0.0.1");
  const starting = startHttp(dying.port);
  await delay(100);
  // A machine that stands still has not tried meanwhile.
  for (const end = performance.now() + 1_100; performance.now() < end;);
  await delay(50);
  await new Promise((closed) => dying.server.close(closed));
  await (await starting).close(0);
});
