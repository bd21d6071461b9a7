/**
 * Messages that wait outside memory (K3, K4, K6): whatever crashes, whenever snapshots are taken in between, whether or not there is
 * room for blocks, the peer has every message once and in order, and memory has its bound. Method: seeded random worlds of two nodes
 * with small limits; and peers that begin a new incarnation while much waits for them.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { OutboxStorage } from "#maceken/kernel/peers/outbox-storage.js";
import { Outbox } from "#maceken/protocol/outbox.js";
import { OutboxWatch } from "#maceken/protocol/outbox-watch.js";
import type { DeadLetter } from "#maceken/turn/state/node-state.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { KernelWorld } from "../lib/kernel-world/world.ts";
import type { SimulatedNode } from "../lib/kernel-world/simulated-node.ts";
import { generator } from "../lib/random.ts";
import { firstSeedOf } from "../lib/seed.ts";
import { TestWorld } from "../lib/test-world.ts";
import { appOf, Talker, upTo } from "../lib/services.ts";

const talkerApp = appOf({ talker: Talker }) as unknown as AppDefinition;
const limits = {
  outboxMemoryBytes: 4_000,
  nodeOutboxMemoryBytes: 6_000,
  outboxSpareBytes: 500,
  turnsPerStep: 2,
  retryDelaysMs: [1],
};
const talkerOf = (node: SimulatedNode): Talker => node.kernel!.state.services.get("talker") as Talker;

function randomWorld(seed: number): { written: number; read: number } {
  const below = generator(seed);
  const world = new KernelWorld((options) => below(options));
  const counts = { written: 0, read: 0 };
  let crashing = false;
  world.crashBefore = (node, effect) => {
    if (effect.kind === "writeBlock") counts.written++;
    if (effect.kind === "readBlock") counts.read++;
    // Around blocks more often than elsewhere.
    const often = effect.kind === "writeBlock" || effect.kind === "readBlock" || effect.kind === "dropBlock" ? 15 : 400;
    return crashing && node.name === "a" && below(often) === 0
      ? (["none", "first", "all"] as const)[below(3)]
      : undefined;
  };
  const nodes = ["a", "b", "c"].map((name) =>
    world.add(name, { app: talkerApp, dials: ["a", "b", "c"].filter((other) => other !== name), limits }),
  );
  const [a, b, c] = nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
  assert.ok(world.run(200));
  for (let round = 0; round < 40; round++) {
    crashing = true;
    const target = below(4) === 0 ? c : b;
    const peerOf = target.staysDown ? target : below(3) === 0 ? target : undefined;
    if (peerOf !== undefined && peerOf.kernel !== undefined) {
      peerOf.staysDown = true;
      world.crash(peerOf, "all");
    } else if (peerOf !== undefined && below(2) === 0) peerOf.staysDown = false;
    a.hasRoomForBlocks = below(5) > 0;
    if (below(3) === 0 && a.kernel !== undefined && a.taking === undefined && a.effects.length === 0)
      world.beginSnapshot(a);
    const bytes = Array.from({ length: below(12) }, () => below(900));
    const to = target.name;
    // All to one node, so that its order can be checked: the other is away now and then, for the bound of all together.
    if (to === "b" && a.kernel !== undefined) {
      world.request(a, { service: "talker", method: "tellSized", args: [to, bytes] });
      assert.ok(world.run(below(40), 200_000));
      crashing = false;
      while (a.kernel === undefined) assert.ok(world.run(10));
      const { memoryBytes } = a.kernel.channels.get("b")!.outbox;
      if (a.hasRoomForBlocks && memoryBytes > limits.outboxMemoryBytes * 3)
        assert.ok(
          world.run(1_100) && a.kernel!.channels.get("b")!.outbox.memoryBytes <= limits.outboxMemoryBytes,
          `seed ${seed}: ${memoryBytes} bytes in memory`,
        );
    }
  }
  crashing = false;
  a.hasRoomForBlocks = true;
  for (const node of nodes) node.staysDown = false;
  for (
    let i = 0;
    i < 20 && (nodes.some(({ kernel }) => kernel === undefined) || talkerOf(b).heard.length < talkerOf(a).told);
    i++
  )
    assert.ok(world.run(1_000, 500_000));
  assert.deepEqual(talkerOf(b).heard, upTo(talkerOf(a).told), `seed ${seed}: each message once and in order`);
  const { outbox } = a.kernel!.channels.get("b")!;
  assert.ok(world.run(2_000));
  assert.deepEqual(
    [outbox.length, outbox.payloadBytes, outbox.memoryBytes, a.kernel!.outboxes.usedBytes],
    [0, 0, 0, 0],
    `seed ${seed}: nothing is left`,
  );
  if (a.taking === undefined) world.takeSnapshot(a);
  assert.ok(world.run(2_000));
  world.takeSnapshot(a);
  assert.equal(a.blocks.size, 0, `seed ${seed}: blocks nobody needs are gone`);
  return counts;
}

describe("messages that wait outside memory", () => {
  it("F28: arrive once and in order, over crashes, snapshots and want of room", () => {
    const seeds = Number(process.env["MACEKEN_EFFORT"] ?? 1) * 150;
    const first = firstSeedOf(seeds);
    console.log(`# seeds ${first} to ${first + seeds - 1}`);
    let written = 0;
    let read = 0;
    for (let seed = first; seed < first + seeds; seed++) {
      const counts = randomWorld(seed);
      written += counts.written;
      read += counts.read;
    }
    console.log(`# ${written} blocks written, ${read} read`);
    assert.ok(written > seeds && read > seeds / 2, `${written} blocks written, ${read} read: the worlds must try them`);
  });

  it("F12: become dead letters when the peer begins a new incarnation, all of them and each once, whenever this node crashes", () => {
    const run = (crashAt: number): { readonly boundaries: number; readonly crashed: boolean } => {
      const test = new TestWorld();
      const a = test.node("a", talkerApp, ["b"], limits);
      const b = test.node("b", talkerApp, [], limits);
      test.pass(50);
      b.node.staysDown = true;
      test.world.crash(b.node, "all");
      for (let i = 0; i < 10; i++) a.call("talker.tell", ["b", 300, 10]);
      a.call("talker.ask", ["b"]);
      test.world.takeSnapshot(a.node);
      assert.ok(a.kernel.channels.get("b")!.outbox.blocks.length > 2, "most of it is in blocks");
      // b's directory is gone.
      b.node.durable.length = 0;
      b.node.snapshot = undefined;
      b.node.staysDown = false;
      const from = test.world.boundaries;
      let crashed = false;
      test.world.crashBefore = (node, _, boundary) => {
        if (node.name !== "a" || crashed || boundary - from < crashAt) return undefined;
        crashed = true;
        return (["none", "first", "all"] as const)[crashAt % 3];
      };
      test.pass(10_000);
      test.world.crashBefore = () => undefined;
      const talker = a.service<Talker>("talker");
      const letters = [...a.kernel.state.dead.values()] as DeadLetter[];
      assert.equal(letters.length, 3001, `crash at ${crashAt}: a letter for each`);
      assert.deepEqual(talker.answers, ["MK_PEER_LOST"], `crash at ${crashAt}: who waited is told once`);
      assert.equal(a.kernel.channels.get("b")!.outbox.length, 0);
      // The new incarnation hears what is said from now on.
      a.call("talker.tell", ["b", 2, 5]);
      test.pass(2_000);
      assert.deepEqual(b.service<Talker>("talker").heard, [3002, 3003]);
      return { boundaries: test.world.boundaries - from, crashed };
    };
    const { boundaries } = run(Infinity);
    for (let crashAt = 0; crashAt < boundaries && crashAt < 60; crashAt++) run(crashAt);
  });

  it("become dead letters when the operator forgets the peer", () => {
    const test = new TestWorld();
    const a = test.node("a", talkerApp, ["b"], limits);
    const b = test.node("b", talkerApp, [], limits);
    a.call("talker.tell", ["b", 1, 5]);
    // Its acknowledgement has a second.
    test.pass(1_100);
    b.node.staysDown = true;
    test.world.crash(b.node, "all");
    a.call("talker.tell", ["b", 2500, 10]);
    const request = test.world.operate(a.node, { kind: "forgetPeer", peer: "b" });
    // A second one meanwhile changes nothing.
    test.world.operate(a.node, { kind: "forgetPeer", peer: "b" });
    test.pass(2_000);
    assert.deepEqual(a.answerOf(request), { ok: true, value: null });
    assert.equal(a.kernel.state.dead.size, 2500);
    assert.deepEqual([a.kernel.channels.get("b")!.sent, a.kernel.channels.get("b")!.incarnation], [0, ""]);
  });
});

it("what was written for an outbox that has begun again is removed; when there is no room, no messages are spilled for a second", () => {
  const watch = new OutboxWatch({ softBytes: 1e9, memoryBytes: 1_000, nodeMemoryBytes: 1e9, spareBytes: 50 });
  const effects: string[] = [];
  let nowMs = 0;
  const storage = new OutboxStorage(
    watch,
    (effect) => effects.push(`${effect.kind} ${"block" in effect ? effect.block : ""}`),
    () => nowMs,
  );
  const outbox = new Outbox("b", watch);
  const fill = (): void => {
    outbox.release(outbox.push(new Uint8Array(3_000_000)));
  };
  fill();
  storage.flush();
  outbox.reset();
  storage.wrote(1, true);
  storage.flush();
  assert.deepEqual(effects, ["writeBlock 1", "dropBlock 1"]);
  fill();
  assert.equal(storage.spillMessages([outbox]), true);
  storage.wrote(2, false);
  assert.equal(storage.spillMessages([outbox]), false, "it has just been found that there is no room");
  storage.flush();
  nowMs = 1_000;
  assert.equal(storage.spillMessages([outbox]), true);
  assert.deepEqual(effects.slice(2), ["writeBlock 2", "writeBlock 3"]);
});
