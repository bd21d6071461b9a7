/**
 * Goal: `maceken dev` takes no port of another server. Method: binding always succeeds, as it does on macOS and Windows for one address while
 * another process has the port for all addresses (reported to nodejs/node as 14618 and 26274).
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, Server } from "node:net";
import { test } from "node:test";
import { isFreeOnLoopback } from "#maceken/system/ports.js";
import { freePorts } from "../lib/free-ports.ts";

test("a port that can be bound is not free if another server answers there", async (t) => {
  const [taken, free] = await freePorts(2);
  const other = createServer((socket) => socket.destroy()).listen(taken, "127.0.0.1");
  t.after(() => other.close());
  await once(other, "listening");
  const { listen } = Server.prototype;
  t.mock.method(Server.prototype, "listen", function (this: Server, _: number, host: string, listening: () => void) {
    return listen.call(this, { port: 0, host }, listening);
  });
  assert.equal(await isFreeOnLoopback(taken!), false);
  assert.equal(await isFreeOnLoopback(free!), true);
});
