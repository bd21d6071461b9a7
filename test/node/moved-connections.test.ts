/**
 * Goal: a connection moves to one other process, unread, and may then stay idle as long as any other, also in a process that forwards.
 * Method: servers in this process, with a short limit for first requests.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { setImmediate as nextRound } from "node:timers/promises";
import { BodyMemory } from "#maceken/node/http/http-body.js";
import { defaultHttpLimits } from "#maceken/node/http/http-limits.js";
import type { HttpServer } from "#maceken/node/server/http-server.js";
import { startHttpServer } from "../lib/http-server.ts";
import type { SendConnection } from "#maceken/node/server/paused-connections.js";
import { interceptConnections, type SocketHandle } from "#maceken/node/server/socket-internals.js";
import type { HostPort } from "#maceken/transport/transport.js";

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

/** A parent may stop a part at any moment of its handover, and the part then returns its connections to the parent. */
const endsOfHandover: Record<string, (old: HttpServer, successor: HostPort, send: SendConnection) => unknown> = {
  "ends on another machine": (old, successor) => old.forward(successor),
  "ends on this machine": (old, successor, send) => old.give(successor, send),
  "is aborted": (old) => old.resume(),
};

for (const [how, endHandover] of Object.entries(endsOfHandover))
  test(`a server that stops gives each connection away once and unread, also if its handover ${how} meanwhile`, async (t) => {
    const start = async () => {
      const server = await startHttpServer(
        { handle: (exchange) => exchange.answer({ status: 200, headers: [], body: "" }) },
        { host: "127.0.0.1", port: 0, limits: defaultHttpLimits, memory: new BodyMemory(1024) },
      );
      t.after(() => server.close(0));
      return server;
    };
    const old = await start();
    const successor = await start();
    const open = async () => {
      const socket = connect(old.address.port, "127.0.0.1").on("error", () => {});
      t.after(() => socket.destroy());
      await once(socket, "connect");
      return socket;
    };
    // Loopback delivers at once, so a server that reads has the bytes after a few rounds of the event loop.
    const letServerRead = async () => {
      for (let round = 0; round < 5; round++) await nextRound();
    };
    const request = "POST /s/m HTTP/1.1\r\nhost: localhost\r\ncontent-length: 2\r\n\r\n[]";
    const kept = await open();
    kept.write(request);
    await once(kept, "data");
    old.pause();
    for (const socket of [kept, await open(), await open()]) socket.write(request);
    await letServerRead();

    const bytesRead: number[] = [];
    const send = async (_: number, handle: SocketHandle & { bytesRead?: number }) => {
      await letServerRead();
      bytesRead.push(handle.bytesRead!);
    };
    await Promise.all([old.give(successor.address, send), endHandover(old, successor.address, send)]);
    assert.deepEqual(bytesRead, [request.length, 0, 0]);
  });
