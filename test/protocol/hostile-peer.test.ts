/**
 * Goal: nothing a connection sends can crash the kernel, change its state without a proper handshake, or make it consume a
 * message twice. Method: forged frames into a kernel; state and counters are compared. Frames by the million are in test/fuzz/.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { writeArguments, writeMessageValue } from "#maceken/codec/message-writer.js";
import {
  firstOptionalFrame,
  frameType,
  fullPayloadFrame,
  protocolVersion,
  skipTestFrame,
  type Hello,
} from "#maceken/protocol/frame.js";
import { encodeArguments, readPayload } from "#maceken/turn/state/payload.js";
import { decodeArgumentValues } from "#maceken/node/http/http-protocol.js";
import type { KernelEffect } from "#maceken/kernel/contract/kernel-effect.js";
import { TestWorld, type TestNode } from "../lib/test-world.ts";
import { helloFrame, messageFrame, requestPayload, written } from "../lib/written.ts";
import { appOf, Counter } from "../lib/services.ts";

const hello = (over: Partial<Hello> = {}): Uint8Array =>
  helloFrame({ node: "peer", incarnation: "p-1", knownIncarnation: "a-1", ...over });
const message = (
  number: number,
  payload = requestPayload("counter", "add", encodeArguments([1], "x"), 5),
): Uint8Array => messageFrame(number, payload);
const acknowledge = (number: number): Uint8Array =>
  written((writer) => {
    writer.u8(frameType.acknowledgement);
    writer.uint(number);
  });

let connections = 1_000_000;

function listening(): {
  node: TestNode;
  connect: (...frames: Uint8Array[]) => KernelEffect[];
  connectAs: (key: string, ...frames: Uint8Array[]) => KernelEffect[];
  test: TestWorld;
} {
  const test = new TestWorld();
  const node = test.node("a", appOf({ counter: Counter }));
  test.node("peer", appOf({ counter: Counter }));
  test.pass(20);
  const connectAs = (key: string, ...frames: Uint8Array[]): KernelEffect[] => {
    const connection = ++connections;
    const time = { monotonicMs: 1e6, wallMs: test.world.nowMs };
    return [
      node.kernel.step({ kind: "opened", connection, key }, time),
      node.kernel.step({ kind: "frames", connection, frames }, time),
      node.kernel.step({ kind: "durable", turn: node.kernel.executed }, time),
    ].flat();
  };
  const connect = (...frames: Uint8Array[]): KernelEffect[] => connectAs("key of peer", ...frames);
  // First contact: its key is pinned, then its incarnation is noted, and each time the connection closed for that.
  connect(hello());
  connect(hello());
  return { node, connect, connectAs, test };
}

const closed = (effects: KernelEffect[]): boolean => effects.some((effect) => effect.kind === "close");

describe("a peer of an earlier release", () => {
  const transmitted = (effects: KernelEffect[]): Buffer =>
    Buffer.concat(effects.flatMap((effect) => (effect.kind === "transmit" ? [effect.bytes] : [])));

  it("is refused if it closes the connection at an unknown frame, and the messages for it stay", () => {
    const { node, connect } = listening();
    const beforeAnswer = Buffer.of(1, 0, 0, 0, skipTestFrame, 6, 0, 0, 0, frameType.message);
    assert.ok(transmitted(connect(hello(), message(1))).includes(beforeAnswer));
    const goodbye = written((writer) => {
      writer.u8(frameType.goodbye);
      writer.string("MK_FRAME_MALFORMED");
      writer.string(`a connection sent something malformed: unknown frame type ${skipTestFrame}`);
    });
    const effects = [1, 2].flatMap(() => connect(hello({ released: 1 }), goodbye));
    const codes = effects.flatMap((effect) => (effect.kind === "note" ? [effect.note.code] : []));
    assert.deepEqual(codes, ["MK_RELEASE_TOO_OLD"]);
    assert.equal(node.kernel.channels.get("peer")!.outbox.length, 1);
  });

  it("may send a payload with a flag, in a frame before its message", () => {
    const { node, connect } = listening();
    const payload = requestPayload("counter", "add", encodeArguments([7], "x"), 5);
    const full = Uint8Array.of(fullPayloadFrame, 1, payload[0]! | 0x80, ...payload.subarray(1));
    connect(
      hello(),
      acknowledge(0),
      full,
      message(1, requestPayload("#long.-name", "add", encodeArguments([], "x"), 5)),
    );
    assert.equal(node.value("counter.add", 0), 7);
  });

  it("gets a payload that was stored with that flag without it", () => {
    const { node, connect } = listening();
    connect(hello(), message(1));
    const stored = node.kernel.channels.get("peer")!.outbox.payloadOf(1)!;
    const plain = Buffer.of(frameType.message, 1, ...stored);
    stored[0]! |= 0x80;
    assert.ok(transmitted(connect(hello({ released: 1 }))).includes(plain));
  });
});

describe("a hostile peer", () => {
  it("F25, F30: is closed on anything malformed, and changes nothing", () => {
    const { node, connect } = listening();
    const executed = node.kernel.executed;
    const cases: Uint8Array[][] = [
      [new Uint8Array([0])],
      [new Uint8Array([99, 1, 2])],
      [message(1)],
      [acknowledge(0)],
      [hello({ version: 9 })],
      [hello({ node: "" })],
      [hello({ node: "../x" })],
      [hello({ node: "x".repeat(129) })],
      [hello({ incarnation: "x".repeat(65) })],
      [hello({ incarnation: "ending" })],
      [hello({ maxMessageBytes: 299 })],
      [hello(), hello()],
      [hello(), message(2)],
      [hello(), message(7)],
      [hello(), acknowledge(1)],
      [hello(), new Uint8Array([frameType.message])],
      [hello(), new Uint8Array([frameType.acknowledgement, 0xff, 0xff])],
      [hello(), new Uint8Array([frameType.ping, 0])],
      [hello(), new Uint8Array([frameType.pong, 0])],
      [hello(), new Uint8Array([firstOptionalFrame - 1])],
      [new Uint8Array([firstOptionalFrame])],
      [new TextEncoder().encode("GET / HTTP/1.1\r\n\r\n")],
      [hello().subarray(0, 7)],
      [new Uint8Array([22, 3, 1, 2, 0, 1, 0, 1, 252])],
    ];
    for (const [i, frames] of cases.entries()) {
      assert.ok(closed(connect(...frames)), `case ${i} is closed`);
      assert.equal(node.kernel.executed, executed, `case ${i} runs no turn`);
      assert.equal(node.service<Counter>("counter").count, 0, `case ${i} changes nothing`);
    }
  });

  it("is told that it has another version, whatever its greeting holds behind that", () => {
    const { connect } = listening();
    const greeting = written((writer) => {
      writer.raw(hello().subarray(0, 5));
      writer.uint(protocolVersion + 1);
      writer.string("peer");
      writer.raw(new Uint8Array([255, 255]));
    });
    const effects = connect(greeting);
    assert.ok(closed(effects));
    const said = effects.flatMap((effect) =>
      effect.kind === "transmit" ? [Buffer.from(effect.bytes).toString()] : [],
    );
    assert.match(said.join(""), /MK_PROTOCOL_VERSION.*peer uses version 4 of the protocol, this node version 3/);
  });

  it("is not blamed for a frame behind its first greeting, which this node has not answered yet", () => {
    const { node, connectAs, test } = listening();
    test.node("fresh", appOf({ counter: Counter }));
    const codesOf = (effects: KernelEffect[]) =>
      effects.flatMap((effect) => (effect.kind === "note" ? (effect.note.code ?? []) : []));
    const early = connectAs("key of fresh", hello({ node: "fresh", incarnation: "f-1" }), message(1));
    assert.ok(closed(early));
    assert.deepEqual(codesOf(early), []);
    assert.equal(node.service<Counter>("counter").count, 0);
    assert.notDeepEqual(codesOf(connectAs("key of fresh", message(1))), [], "without a greeting it is");
  });

  it("F31: is nobody without the key of who it says it is", () => {
    const { node, connect, connectAs } = listening();
    const executed = node.kernel.executed;
    for (const [what, key, greeting] of [
      ["the peer's name with another key", "another key", hello()],
      ["a name that is not listed", "another key", hello({ node: "stranger" })],
      ["this node's own name", "another key", hello({ node: "a", incarnation: "other" })],
      ["this node's own key", "key of a", hello()],
    ] as const)
      assert.ok(closed(connectAs(key, greeting)), what);
    assert.equal(node.kernel.executed, executed);
    assert.equal(node.kernel.channels.get("peer")!.key, "key of peer");
    // Names are each side's own: what the key is pinned for counts.
    connect(hello({ node: "alias", released: 1 }), message(1));
    assert.equal(node.service<Counter>("counter").count, 1);
    assert.equal(node.kernel.channels.get("alias"), undefined);
  });

  it("F30: may repeat and reconnect as it likes: each number is consumed once", () => {
    const { node, connect } = listening();
    connect(hello({ released: 3 }), message(1), message(1), message(2), message(1));
    connect(hello({ released: 3, knownIncarnation: node.kernel.incarnation }), message(2), message(3), message(3));
    assert.equal(node.service<Counter>("counter").count, 3);
  });

  it("F12, F30: that forgot what it sent, or claims more than was sent, is refused", () => {
    const { node, connect } = listening();
    const known = node.kernel.incarnation;
    connect(hello({ released: 2 }), message(1), message(2));
    assert.ok(closed(connect(hello({ released: 1, knownIncarnation: known }))), "numbers went back");
    assert.ok(
      closed(connect(hello({ released: 2, consumed: 50, knownIncarnation: known }))),
      "acknowledges what was never sent",
    );
    assert.equal(node.service<Counter>("counter").count, 2);
  });

  it("whose payload cannot be read loses that message only", () => {
    const { node, connect } = listening();
    connect(
      hello({ released: 3 }),
      message(1, new Uint8Array([1, 2, 3])),
      message(2, new Uint8Array([200])),
      message(3),
    );
    assert.equal(node.service<Counter>("counter").count, 1);
  });

  it("learns that its arguments cannot be read, and its callers that an answer cannot", () => {
    const { node, connect } = listening();
    const request = requestPayload("counter", "add", encodeArguments([1], "x"), 5);
    const payloads = [Uint8Array.from([...request.subarray(0, -1), 99]), Uint8Array.from([...request, 0])];
    const effects = connect(
      hello({ released: 3 }),
      ...payloads.map((payload, i) => message(i + 1, payload)),
      message(3),
    );
    assert.equal(node.service<Counter>("counter").count, 1);
    const sent = effects.flatMap((effect) =>
      effect.kind === "transmit" ? Buffer.from(effect.bytes).toString("latin1") : [],
    );
    assert.match(sent.join(), /counter\.add contain something that cannot be read: unknown tag 99.*1 bytes too many/s);
    const answer = readPayload(Uint8Array.from([2, 7, 1, 99]));
    assert.ok(answer.kind === "outcome" && answer.outcome.error instanceof MaceKenError);
  });

  it("F25: whose errors are no errors, or have values where their words should be, costs nothing", () => {
    const { node, connect } = listening();
    const wordless: unknown = Object.create(null);
    const longest: unknown[] = [];
    longest.length = 2 ** 32 - 1;
    const errors = [
      wordless,
      longest,
      Object.assign(new Error("x"), { message: wordless }),
      Object.assign(new TypeError("x"), { name: wordless, message: 1 }),
    ];
    const payloads = errors.flatMap((error) => [
      written((writer) => {
        // The outcome of call 7: an error.
        for (const byte of [2, 7, 0]) writer.u8(byte);
        writeMessageValue(writer, error, "x", true);
      }),
      written((writer) => {
        writer.u8(3);
        writer.string("counter.add");
        writeMessageValue(writer, error, "x", true);
      }),
    ]);
    connect(
      hello({ released: payloads.length + 1 }),
      ...payloads.map((payload, i) => message(i + 1, payload)),
      message(payloads.length + 1),
    );
    assert.equal(node.service<Counter>("counter").count, 1);
  });

  it("F25: whose few bytes would keep this node busy for ever is told that they are refused", () => {
    const { node, connect } = listening();
    const holes: unknown[] = [];
    holes.length = 2 ** 32 - 1;
    const args = written((writer) => writeArguments(writer, [holes], "x", true));
    const effects = connect(hello({ released: 2 }), message(1, requestPayload("counter", "add", args, 5)), message(2));
    assert.equal(node.service<Counter>("counter").count, 1);
    const sent = effects.flatMap((effect) =>
      effect.kind === "transmit" ? Buffer.from(effect.bytes).toString("latin1") : [],
    );
    assert.match(sent.join(), /MK_ARGUMENTS_INVALID.*counter\.add contain an array with 4294967295 holes/s);
  });

  it("F25: cannot give an error a stack", () => {
    const bytes = encodeArguments([Object.assign(new Error("x"), { stuck: {} })], "x");
    assert.equal((decodeArgumentValues(bytes)[0] as { stuck: object }).stuck !== undefined, true);
    const forged = Uint8Array.from(
      Buffer.from(Buffer.from(bytes).toString("latin1").replace("stuck", "stack"), "latin1"),
    );
    assert.throws(() => decodeArgumentValues(forged), /a stack does not travel/);
  });
});
