/** Goal: a connection that another process has served may stay idle as long as any other. Method: a server with a short limit for first requests. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { BodyMemory } from "#maceken/node/http/http-body.js";
import { defaultHttpLimits } from "#maceken/node/http/http-limits.js";
import { startHttpServer } from "#maceken/node/server/http-server.js";
import { interceptConnections } from "#maceken/node/server/socket-internals.js";

test("a new connection that stays silent gets 408, and one that has moved here does not", async (t) => {
  const limits = { ...defaultHttpLimits, headTimeoutMs: 50 };
  const server = await startHttpServer(
    { handle: (exchange) => exchange.answer({ status: 200, headers: [], body: "" }) },
    { host: "127.0.0.1", port: 0, limits, memory: new BodyMemory(limits.maxBodiesBytes) },
  );
  const other = createServer().listen(0, "127.0.0.1");
  await once(other, "listening");
  t.after(() => (other.close(), server.close(0)));
  const given = async (isContinued: boolean) => {
    const accepted = new Promise((resolve) => {
      interceptConnections(other, (handle) => resolve(server.accept(0, handle, isContinued)));
    });
    const socket = connect((other.address() as AddressInfo).port, "127.0.0.1");
    t.after(() => socket.destroy());
    const answer = once(socket, "data").then(([bytes]) => String(bytes).slice(0, 12));
    await accepted;
    return { socket, answer };
  };
  const moved = await given(true);
  assert.equal(await (await given(false)).answer, "HTTP/1.1 408");
  moved.socket.write("GET / HTTP/1.1\r\nhost: localhost\r\n\r\n");
  assert.equal(await moved.answer, "HTTP/1.1 200");
});
