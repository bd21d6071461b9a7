/**
 * Goal: the channel of a hand-over carries long lines and sockets together, and neither a damaged line nor a process that hangs stops the other side.
 * Method: both ends in this process, over a real Unix socket.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { setImmediate as nextRound } from "node:timers/promises";
import { ReceivingChannel, SendingChannel, stallTimeout } from "#maceken/node/handover/handle-channel.js";
import { createHandleReceiver, handleOf, type SocketHandle } from "#maceken/node/server/socket-internals.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

interface Message {
  readonly say: string;
  readonly text?: string;
}

const root = scratchDirectory("");
const longText = "€".repeat(1_000_000);

async function listening(t: TestContext, where: object = { host: "127.0.0.1", port: 0 }): Promise<Server> {
  const server = createServer().listen(where);
  t.after(() => void server.close());
  await once(server, "listening");
  return server;
}

/** The new process's end collects what arrives, and confirms each connection. */
async function connectedEnds(t: TestContext) {
  const path = join(mkdtempSync(join(root, "d")), "s");
  const meeting = await listening(t, { path });
  // The first connection is the probe from which the receiver gets the constructor of pipes.
  const accepted = new Promise<Socket>((resolve) =>
    meeting.on("connection", (each) => each.on("error", () => {}).once("data", () => resolve(each))),
  );
  const socket = createHandleReceiver(path).connect(path);
  const messages: Message[] = [];
  const handles: SocketHandle[] = [];
  const receiver = new ReceivingChannel<Message, Message>(socket, (message, handle) => {
    messages.push(message);
    if (handle === undefined) return;
    handles.push(handle);
    receiver.send({ say: "received" });
  });
  t.after(() => {
    receiver.close();
    for (const handle of handles) handle.close();
  });
  socket.write("here");
  return { accepted: await accepted, socket, receiver, messages, handles };
}

describe("the channel of a hand-over", { skip: process.platform === "win32" }, () => {
  test("sockets pass a backlog of long lines, while long lines come back", async (t) => {
    const { accepted, receiver, messages, handles } = await connectedEnds(t);
    const answers: Message[] = [];
    const sender = new SendingChannel<Message, Message>(accepted, (message) => answers.push(message));
    const handle = handleOf(await listening(t))!;
    let encoded = 0;
    for (let count = 0; count < 30; count++) {
      sender.sendLazily(() => ({ say: `request ${encoded++}`, text: longText }));
      receiver.sendLazily(() => ({ say: "answer", text: longText }));
    }
    assert.equal(encoded, 1);
    for (let count = 0; count < 100; count++) await sender.sendConnection({ say: "connection" }, handle);
    await sender.allReceived();
    assert.equal(handles.length, 100);
    assert.ok(encoded < 30, "the sockets have not waited for the backlog");
    await until("all lines have arrived", () => messages.length === 130 && answers.length === 30);
    const requests = messages.filter(({ say }) => say !== "connection");
    assert.ok(requests.every(({ say }, index) => say === `request ${index}`));
    assert.ok([...requests, ...answers].every(({ text }) => text === longText));
  });

  test("a socket arrives although its owner closes it while it waits behind a long line", async (t) => {
    const { accepted, handles } = await connectedEnds(t);
    const sender = new SendingChannel<Message, Message>(accepted, () => {});
    const original = await listening(t);
    const { port } = original.address() as AddressInfo;
    sender.send({ say: "request", text: longText });
    const sent = sender.sendHandle({ say: "listener" }, handleOf(original)!);
    original.close();
    await sent;
    await until("the socket has arrived", () => handles.length === 1);
    assert.equal(((await listening(t, handles.pop())).address() as AddressInfo).port, port);
  });

  test("the end of the channel delivers its backlog", async (t) => {
    const { accepted, receiver } = await connectedEnds(t);
    const answers: Message[] = [];
    new SendingChannel<Message, Message>(accepted, (message) => answers.push(message));
    for (let count = 0; count < 3; count++) receiver.sendLazily(() => ({ say: "answer", text: longText }));
    await receiver.end();
    assert.equal(answers.length, 3);
  });

  test("a line may be split inside a character", async (t) => {
    const { accepted, messages } = await connectedEnds(t);
    for (const byte of Buffer.from('{"say":"€😀"}\n')) {
      accepted.write(Buffer.of(byte));
      await nextRound();
      await nextRound();
    }
    await until("the line has arrived", () => messages.length > 0);
    assert.deepEqual(messages, [{ say: "€😀" }]);
  });

  test("a damaged line closes the channel, and nothing after it is read", async (t) => {
    const { accepted, receiver, messages } = await connectedEnds(t);
    accepted.write('{"say":"first"}\n{"say":\n{"say":"third"}\n');
    await until("the channel has closed", () => !receiver.isOpen);
    assert.deepEqual(messages, [{ say: "first" }]);
  });

  for (const text of ["", longText])
    test(`a process that hangs ${text ? "behind a long line" : "before its receipt"} is given up`, async (t) => {
      const usualMs = stallTimeout.ms;
      stallTimeout.ms = 50;
      t.after(() => (stallTimeout.ms = usualMs));
      const { accepted, socket } = await connectedEnds(t);
      const sender = new SendingChannel<Message, Message>(accepted, () => {});
      socket.pause();
      sender.send({ say: "request", text });
      await sender.sendConnection({ say: "connection" }, handleOf(await listening(t))!);
      await sender.allReceived();
      assert.deepEqual([sender.hasStalled, sender.isOpen], [true, false]);
    });
});
