/** Goal: a connection that another process has served may stay idle as long as any other, also in a process that forwards. Method: a server with a short limit for first requests. */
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

test("a connection that is idle when its server begins to forward gets no 408", async (t) => {
  const limits = { ...defaultHttpLimits, headTimeoutMs: 200 };
  const start = async (status: number) => {
    const server = await startHttpServer(
      { handle: (exchange) => exchange.answer({ status, headers: [], body: "" }) },
      { host: "127.0.0.1", port: 0, limits, memory: new BodyMemory(limits.maxBodiesBytes) },
    );
    t.after(() => server.close(0));
    return server;
  };
  const [old, successor] = [await start(200), await start(202)];
  const open = () => {
    const socket = connect(old.address.port, "127.0.0.1");
    t.after(() => socket.destroy());
    return { socket, nextAnswer: () => once(socket, "data").then(([bytes]) => String(bytes).slice(0, 12)) };
  };
  const request =
    "POST /s/m HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: 2\r\n\r\n[]";
  const idle = open();
  idle.socket.write(request);
  assert.equal(await idle.nextAnswer(), "HTTP/1.1 200");
  old.forward(successor.address);
  const answer = idle.nextAnswer();
  assert.equal(await open().nextAnswer(), "HTTP/1.1 408");
  idle.socket.write(request);
  assert.equal(await answer, "HTTP/1.1 202");
});
