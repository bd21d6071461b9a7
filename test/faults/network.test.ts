/**
 * Goal: whatever the network and strangers do, messages between nodes arrive once and in order, and nobody else gets in (faults 12, 24,
 * 25, 27, 30). Method: real nodes on real TLS with a proxy between them that behaves badly; simulated nodes where what the other side
 * says must be forged, or time must pass.
 */
import assert from "node:assert/strict";
import { connect, type Socket } from "node:net";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { MaceNode } from "#maceken/index.js";
import type { KernelEffect } from "#maceken/kernel/contract/kernel-effect.js";
import { nodeInternals } from "#maceken/node/node.js";
import { frameType, type Hello } from "#maceken/protocol/frame.js";
import { anyPort, started } from "../lib/started-node.ts";
import { TestWorld } from "../lib/test-world.ts";
import { UnrulyProxy, type Weather } from "../lib/unruly-proxy.ts";
import { Folder } from "../lib/harness.ts";
import { helloFrame, written } from "../lib/written.ts";
import { until } from "../lib/until.ts";
import { appOf, Talker, upTo } from "../lib/services.ts";

const ends: (() => Promise<void>)[] = [];
after(async () => {
  // What a failed test left running would keep the process alive.
  for (const end of ends) await end();
});

const talkerApp = appOf({ talker: Talker });
const answersOf = async (node: MaceNode<{ talker: Talker }>): Promise<unknown[]> =>
  (await node.client("talker").look()).answers;

test("F24: single bytes, resets in the middle of frames, delays, one way silent or both: each message once and in order, all of them once it is over", async () => {
  let port = 0;
  const proxy = new UnrulyProxy(() => port);
  const address = `127.0.0.1:${await proxy.listen()}`;
  const sink = await started(talkerApp, { name: "b", listen: anyPort, accept: "any" });
  let b = sink.node;
  port = b.address.listen!.port;
  const { node: a } = await started(talkerApp, { peers: { b: address } });
  ends.push(() => proxy.close());
  let sent = 0;
  const answered = async (): Promise<number> => (await answersOf(a)).length;
  const send = async (): Promise<void> => {
    await a.client("talker").ask("b", 50);
    sent += 50;
  };
  await send();
  await until("the first messages are answered", async () => (await answered()) === sent);

  const weathers: Weather[] = [
    { pieceBytes: 1 },
    { delayMs: 100 },
    ...[1, 5, 300, 1_500, 2_000, 2_300, 2_700, 3_500].map((resetAfterBytes) => ({ resetAfterBytes })),
    { pieceBytes: 1, delayMs: 30, resetAfterBytes: 4_000 },
    { swallow: "to the listener" },
    { swallow: "to the dialler" },
    { swallow: "both ways" },
  ];
  for (const weather of weathers) {
    proxy.weather = weather;
    // Half of them meet a connection that stands, the others one that is being made.
    if (weather.swallow === undefined) proxy.cut();
    const { resets } = proxy;
    await send();
    await delay(150);
    // On a busy machine a connection takes longer.
    if (weather.resetAfterBytes !== undefined && weather.delayMs === undefined)
      await until(`a reset after ${weather.resetAfterBytes} bytes`, () => proxy.resets > resets);
  }
  assert.ok(proxy.resets >= 8, `${proxy.resets} resets`);
  assert.ok((await answered()) < sent, "the silence was noticed");

  // The peer comes back on another port while everything is bad.
  b = await sink.restart();
  assert.notEqual(b.address.listen!.port, port);
  port = b.address.listen!.port;
  await send();
  proxy.weather = {};
  proxy.cut();
  // How soon it dials again is Dialling's, whose test shows that no delay grows; here only that nothing stays away.
  await until("everything is answered", async () => (await answered()) === sent);
  assert.deepEqual((await b.client("talker").look()).heard, upTo(sent));
  assert.deepEqual(await answersOf(a), upTo(sent));
  assert.equal(nodeInternals(a).kernel.view.channels.get("b")!.outbox.length, 0);
});

const hello = (over: Partial<Hello> = {}): Uint8Array =>
  helloFrame({ node: "b", incarnation: "b-9", knownIncarnation: "a-1", ...over });
const numbered = (type: number, number: number): Uint8Array =>
  written((writer) => {
    writer.u8(type);
    writer.uint(number);
  });

/** A simulated node with a connection to b that this test speaks on. */
function spoken() {
  const test = new TestWorld();
  const a = test.node("a", talkerApp);
  test.node("b", talkerApp);
  test.pass(20);
  const { kernel } = a;
  let monotonicMs = 1e6;
  let connection = 1e6;
  const step = (input: Parameters<typeof kernel.step>[0]): KernelEffect[] => {
    const time = { monotonicMs, wallMs: test.world.nowMs };
    return [...kernel.step(input, time), ...kernel.step({ kind: "durable", turn: kernel.executed }, time)];
  };
  const open = (): void => void step({ kind: "opened", connection: ++connection, key: "key of b" });
  const frames = (...frames_: Uint8Array[]): KernelEffect[] => step({ kind: "frames", connection, frames: frames_ });
  // First contact: its key is pinned, then its incarnation is noted, and each time the connection closed for that.
  for (const _ of ["key", "incarnation"]) {
    open();
    frames(hello());
  }
  open();
  return {
    a,
    kernel,
    step,
    open,
    frames,
    pass: (ms: number): KernelEffect[] => ((monotonicMs += ms), step({ kind: "tick" })),
  };
}

const closes = (effects: KernelEffect[]): boolean => effects.some(({ kind }) => kind === "close");
const transmitted = (effects: KernelEffect[]): number =>
  effects.reduce((sum, effect) => sum + (effect.kind === "transmit" ? effect.bytes.length : 0), 0);

test("F24: a half-open connection is asked for a sign of life and given up; the next one sends what was not acknowledged", () => {
  const { a, kernel, frames, open, pass, step } = spoken();
  frames(hello());
  step({ kind: "request", request: 1, service: "talker", method: "ask", args: ["b", 3], via: "client" });
  assert.equal(kernel.channels.get("b")!.outbox.length, 3);
  assert.equal(transmitted(pass(1_000)), 0, "nothing is sent twice on one connection");
  assert.ok(transmitted(pass(5_000)) > 0, "a ping");
  let closed = false;
  for (let i = 0; i < 12 && !closed; i++) closed = closes(pass(1_000));
  assert.ok(closed, "given up");
  assert.equal(a.kernel.channels.get("b")!.outbox.length, 3, "nothing is forgotten");
  open();
  const again = frames(hello({ received: 1, consumed: 1 }));
  assert.ok(transmitted(again) > 0 && !closes(again));
  assert.equal(kernel.channels.get("b")!.outbox.length, 2, "what it says it consumed is not sent again");
  assert.equal(closes(frames(numbered(frameType.acknowledgement, 3))), false);
  assert.equal(kernel.channels.get("b")!.outbox.length, 0);
});

test("F30: gaps, acknowledgements of what was never sent, and a node's own frames reflected: the connection is closed, no state changes", () => {
  for (const [what, make] of [
    ["a gap", () => [hello({ released: 9 }), numbered(frameType.message, 2)]],
    ["a number far off", () => [hello({ released: 9 }), numbered(frameType.message, 2 ** 50)]],
    ["a forged acknowledgement", () => [hello(), numbered(frameType.acknowledgement, 4)]],
    ["a greeting that acknowledges too much", () => [hello({ consumed: 4, received: 4, knownIncarnation: "a-1" })]],
  ] as const) {
    const { a, kernel, frames, step } = spoken();
    step({ kind: "request", request: 1, service: "talker", method: "ask", args: ["b", 3], via: "client" });
    const { executed } = kernel;
    assert.ok(closes(frames(...make())), what);
    assert.equal(kernel.executed, executed, `${what}: no turn`);
    const { outbox, received, acknowledged } = kernel.channels.get("b")!;
    assert.deepEqual([outbox.length, received, acknowledged], [3, 0, 0], what);
    assert.deepEqual(a.service<Talker>("talker").answers, [], what);
  }
  // Whatever the node writes comes back to it, frame by frame.
  const { a, kernel, frames, step, open } = spoken();
  step({ kind: "request", request: 1, service: "talker", method: "ask", args: ["b", 3], via: "client" });
  const said = frames(hello()).flatMap((effect) => (effect.kind === "transmit" ? [effect.bytes] : []));
  const own = said.flatMap((bytes) => {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const frames_: Uint8Array[] = [];
    for (let at = 0; at < bytes.length; at += 4 + view.getUint32(at, true))
      frames_.push(bytes.slice(at + 4, at + 4 + view.getUint32(at, true)));
    return frames_;
  });
  assert.equal(own.length, 6, "a greeting, two frames about skipping unknown frames, and three messages");
  open();
  assert.ok(closes(frames(...own)));
  assert.deepEqual(a.service<Talker>("talker").look(), { told: 3, heard: [], answers: [] });
  assert.equal(kernel.channels.get("b")!.outbox.length, 3);
});

test("F12: a peer that comes back from an old backup is noticed and quarantined, loudly; others are not affected", () => {
  const test = new TestWorld();
  const a = test.node("a", talkerApp, ["b"]);
  const b = test.node("b", talkerApp);
  const other = test.node("c", talkerApp, ["b"]);
  test.pass(50);
  a.call("talker.ask", ["b", 2]);
  test.pass(500);
  const backup = [...b.node.durable];
  a.call("talker.ask", ["b", 3]);
  test.pass(500);
  assert.deepEqual(b.service<Talker>("talker").heard, upTo(5));
  test.world.crash(b.node, "none");
  b.node.durable.splice(0, Infinity, ...backup);
  test.world.start(b.node);
  a.call("talker.ask", ["b", 1]);
  other.call("talker.ask", ["b", 1]);
  test.pass(5_000);
  assert.ok(
    a.node.notes.some(({ code, level }) => code === "MK_PEER_ROLLED_BACK" && level !== "info"),
    "loudly",
  );
  // Number 6 would be consumed where 3, 4 and 5 are missing.
  assert.deepEqual(
    b.service<Talker>("talker").heard,
    [1, 2, 1],
    "what a sent is not handled out of order, what c sent is",
  );
  assert.equal(a.kernel.channels.get("b")!.outbox.length, 1, "what was not acknowledged is kept");
  assert.deepEqual(a.service<Talker>("talker").answers, upTo(5));
  assert.equal(other.service<Talker>("talker").answers.length, 1);
});

test("F27, F25: 1,000 connections that never finish their handshake, and others that send rubbish, end by themselves; a peer does not notice", async () => {
  const folder = new Folder();
  folder.writeApp("sink.ts", { talker: Talker });
  const child = folder.start([
    "run",
    "sink.ts",
    "--name",
    "b",
    "--data",
    "data",
    "--listen",
    "127.0.0.1:0",
    "--accept",
    "any",
  ]);
  const port = Number((await child.until(/peers on 127\.0\.0\.1:(\d+)/))[1]);
  const { node: a } = await started(talkerApp, { peers: { b: `127.0.0.1:${port}` } });
  await a.client("talker").ask("b", 1);
  await until("the peer talks", async () => (await answersOf(a)).length === 1);
  const hellos: readonly Uint8Array[] = [
    new Uint8Array(0),
    Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 252]),
    Buffer.from("GET / HTTP/1.1\r\n\r\n"),
    Buffer.from([255, 255, 255, 255]),
    new Uint8Array(4),
    Buffer.alloc(2_000, 0x80),
  ];
  let open = 0;
  const sockets: Socket[] = [];
  for (let i = 0; i < 1_000; i++) {
    const socket = connect(port, "127.0.0.1", () => {
      open++;
      if (hellos[i % 6]!.length > 0) socket.write(hellos[i % 6]!);
    });
    sockets.push(socket);
    socket.on("error", () => {});
    socket.on("close", () => void open--);
    socket.resume();
    if (i % 100 === 0) await delay(1);
  }
  await until("many are open at once", () => open > 200);
  await a.client("talker").ask("b", 20);
  await until("the peer is served meanwhile", async () => (await answersOf(a)).length === 21);
  assert.ok(open > 0, "without a wait for those that say nothing");
  await until("all are closed by the node", () => open <= 0 && sockets.every((socket) => socket.destroyed));
  await a.client("talker").ask("b", 1);
  await until("the peer is served afterwards", async () => (await answersOf(a)).length === 22);
  assert.deepEqual(await answersOf(a), upTo(22));
  assert.ok(child.stderr.split("\n").length < 50, "knocking does not fill the log");
  assert.equal((await child.kill("SIGTERM")).code, 0);
});
