/**
 * Goal: a new version of Node that lacks a private socket interface, or has changed it, fails a test whose title names that interface.
 * Method: each function of socket-internals.ts is tried on real sockets within this process.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import {
  createHandleReceiver,
  handleOf,
  hasLaterRequest,
  idleConnections,
  injectConnection,
  interceptConnections,
  isAboutToListen,
  isUpgraded,
  listenWithoutPort,
  onHandleReceived,
  openHandleSender,
  responseOf,
  sentHeadOf,
  setPauseOnConnect,
  type SocketHandle,
  startReading,
  stopReading,
} from "#maceken/node/server/socket-internals.js";
import { scratchDirectory } from "../lib/scratch.ts";

/** An interface that Node ignores shows as an event that never comes. */
const options = { timeout: 30_000 };
const posixOptions = { ...options, skip: process.platform === "win32" };

async function listening<S extends Server>(t: TestContext, server: S): Promise<S> {
  t.after(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server;
}

function dial(t: TestContext, server: Server): Socket {
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  t.after(() => void client.destroy());
  return client.on("error", () => {});
}

async function accepted(t: TestContext, server: Server): Promise<Socket> {
  const [socket] = (await once(server, "connection")) as [Socket];
  t.after(() => void socket.destroy());
  return socket.on("error", () => {});
}

async function nextText(socket: Socket): Promise<string> {
  return String((await once(socket, "data"))[0]);
}

/** Resolves when bytes that were written on loopback before this call would have been read. */
async function roundTrip(t: TestContext): Promise<void> {
  const server = await listening(t, createServer());
  const client = dial(t, server);
  (await accepted(t, server)).write("x");
  await nextText(client);
}

describe("Node still has", () => {
  test("_handle, on servers and sockets, and null after they are closed", options, async (t) => {
    const server = await listening(t, createServer());
    dial(t, server);
    const socket = await accepted(t, server);
    for (const owner of [server, socket]) assert.equal(typeof handleOf(owner)?.close, "function");
    socket.destroy();
    server.close();
    assert.deepEqual([handleOf(server), handleOf(socket)], [null, null]);
  });

  test("readStop and readStart of a handle", options, async (t) => {
    const server = await listening(t, createServer());
    const client = dial(t, server);
    const socket = await accepted(t, server);
    stopReading(socket);
    client.write("later");
    await roundTrip(t);
    assert.equal(socket.bytesRead, 0);
    startReading(socket);
    assert.equal(await nextText(socket), "later");
  });

  test("pauseOnConnect as a property of a server", options, async (t) => {
    const server = await listening(t, createServer());
    setPauseOnConnect(server, true);
    dial(t, server).write("later");
    const socket = await accepted(t, server);
    await roundTrip(t);
    assert.equal(socket.bytesRead, 0);
  });

  test("a closeIdleConnections that calls destroy on each idle socket", options, async (t) => {
    const server = await listening(t, createHttpServer());
    const sockets: Socket[] = [];
    for (const isAnswered of [true, false]) {
      const client = dial(t, server);
      sockets.push(await accepted(t, server));
      client.write("GET / HTTP/1.1\r\nhost: here\r\n\r\n");
      const [, response] = await once(server, "request");
      if (!isAnswered) continue;
      response.end();
      await nextText(client);
    }
    const idle = idleConnections(server, new Set(sockets));
    assert.deepEqual(
      sockets.map((socket) => idle.includes(socket)),
      [true, false],
    );
    assert.ok(sockets.every((socket) => !socket.destroyed));
  });

  test("_httpMessage of a socket, and a parser that is null after an upgrade", options, async (t) => {
    const server = await listening(t, createHttpServer());
    const client = dial(t, server);
    const socket = await accepted(t, server);
    client.write("GET / HTTP/1.1\r\nhost: here\r\n\r\n");
    const [, response] = await once(server, "request");
    assert.equal(responseOf(socket), response);
    await once(response.end(), "close");
    assert.deepEqual([responseOf(socket), isUpgraded(socket)], [undefined, false]);
    client.write("GET / HTTP/1.1\r\nhost: here\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n");
    await once(server, "upgrade");
    assert.ok(isUpgraded(socket));
  });

  test("_header of a response, and incoming of a parser", options, async (t) => {
    const server = await listening(t, createHttpServer());
    const client = dial(t, server);
    await accepted(t, server);
    const ask = () => {
      client.write("GET / HTTP/1.1\r\nhost: here\r\n\r\n");
      return once(server, "request");
    };
    const [first, response] = await ask();
    const [second] = await ask();
    assert.deepEqual([first, second].map(hasLaterRequest), [true, false]);
    assert.match(sentHeadOf(response.writeHead(200, { colour: "red" })), /^colour: red/m);
  });

  test("_listeningId of a server", options, async (t) => {
    const server = createServer();
    assert.ok(!isAboutToListen(server));
    const bound = listening(t, server);
    assert.ok(isAboutToListen(server));
    await bound;
  });

  test("_listen2 of a server, which accepts a stand-in for its handle", options, async () => {
    const server = createServer();
    listenWithoutPort(server, { host: "127.0.0.1", port: 80 });
    await once(server, "listening");
    assert.deepEqual(server.address(), { address: "127.0.0.1", port: 80 });
    await once(server.close(), "close");
  });

  test("onconnection of a server's handle, which can be replaced and called", options, async (t) => {
    const [first, second] = [await listening(t, createServer()), await listening(t, createServer())];
    interceptConnections(first, (connection) => injectConnection(second, connection));
    dial(t, first).write("moved");
    assert.equal(await nextText(await accepted(t, second)), "moved");
  });

  test("a Pipe constructor for IPC, with fd, open, writeUtf8String and pendingHandle", posixOptions, async (t) => {
    const directory = scratchDirectory("");
    const path = join(directory, "socket");
    const meeting = createServer().listen(path);
    t.after(() => void meeting.close());
    // The first connection is the probe from which the receiver gets the constructor.
    const sender = new Promise<Socket>((resolve) =>
      meeting.on("connection", (socket) => socket.on("error", () => {}).once("data", () => resolve(socket))),
    );
    const receiver = createHandleReceiver(path);
    t.after(() => void receiver.destroy());
    const received = new Promise<SocketHandle>((resolve) => onHandleReceived(receiver, resolve));
    receiver.connect(path).write("here");

    const original = await listening(t, createServer());
    const { socket, attach } = openHandleSender(await sender);
    t.after(() => void socket.destroy());
    socket.write("listener", attach("listener", handleOf(original)!));
    assert.equal(await nextText(receiver), "listener");
    const copy = createServer().listen(await received);
    t.after(() => void copy.close());
    await once(copy, "listening");
    assert.deepEqual(copy.address(), original.address());
  });
});
