/**
 * F33, ten thousand peers with one message each, on one kernel and peers made by hand: what is kept of a peer is little, an idle
 * connection is closed and opened again when there is something to say, and a step costs nothing for the peers that say nothing.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { defaultLimits } from "#maceken/kernel/contract/kernel-options.js";
import { hubApp, HubNode, nameOf, usedBytes } from "../lib/hub.ts";
import { TestWorld } from "../lib/test-world.ts";
import type { Counter } from "../lib/services.ts";

describe("ten thousand peers", () => {
  it("F33: with one message each: at most 4 KB are kept of a peer, and idle connections close", () => {
    const peers = 10_000;
    const node = new HubNode(peers);
    const before = usedBytes();
    for (let peer = 0; peer < peers; peer++) {
      node.connect(peer, 1);
      node.say(peer, 1);
    }
    const hub = node.kernel.view.state.services.get("hub") as Counter;
    assert.equal(hub.count, peers);
    node.closed = 0;
    node.pass(defaultLimits.idleConnectionMs / 2, 4);
    assert.equal(node.closed, 0, "not yet idle for long");
    // One of them goes on talking.
    node.say(7, 2);
    node.pass(defaultLimits.idleConnectionMs * 0.75, 6);
    assert.equal(node.closed, peers - 1);
    assert.deepEqual(node.dialled, [], "nobody is dialled who has nothing to hear");
    const keptBytes = (usedBytes() - before) / peers;
    console.log(`# ${Math.round(keptBytes)} bytes kept of a peer`);
    assert.ok(keptBytes <= 4096, `${keptBytes} bytes a peer`);
    node.step({
      kind: "request",
      request: 1,
      service: "relay",
      method: "tell",
      args: [`${nameOf(3)}/hub.add`],
      via: "client",
    });
    assert.deepEqual(node.dialled, [nameOf(3)], "who has something to hear is dialled at once");
    node.connect(4, 1, 1);
    node.say(4, 1);
    assert.equal(
      hub.count,
      peers + 1,
      "what comes again after the rest is a duplicate; only the talker's second counts",
    );

    const snapshot = node.kernel.beginSnapshot();
    let longest = 0;
    let total = 0;
    while (!snapshot.done) {
      const { length } = snapshot.slice();
      longest = Math.max(longest, length);
      total += length;
    }
    snapshot.end();
    assert.ok(longest < 64 * 1024, `a chunk of ${longest} bytes: channels come in slices`);
    assert.ok(total / peers < 300, `${total / peers} bytes of a snapshot for a peer`);
  });

  it("F33: a step costs nothing for connections that are idle", () => {
    const costUs = (peers: number): number => {
      const node = new HubNode(peers);
      for (let peer = 0; peer < peers; peer++) {
        node.connect(peer, 1);
        node.say(peer, 1);
      }
      let best = Infinity;
      let number = 1;
      for (let round = 0; round < 20; round++) {
        const begun = performance.now();
        for (let i = 0; i < 50; i++) node.say(0, ++number);
        best = Math.min(best, ((performance.now() - begun) * 1000) / 50);
      }
      return best;
    };
    const few = costUs(2);
    const many = costUs(5_000);
    console.log(`# ${few.toFixed(1)} us with 2 peers, ${many.toFixed(1)} us with 5,000`);
    assert.ok(many < few * 5 + 20, `${many} us against ${few} us`);
  });

  it("F33: when many cannot be reached, all dials together have a bound", () => {
    const peers = 5_000;
    const node = new HubNode(peers);
    const dials: number[] = [];
    for (let peer = 0; peer < peers; peer++) {
      for (const effect of node.kernel.step(
        { kind: "dialFailed", peer: nameOf(peer), reason: "refused" },
        { monotonicMs: node.nowMs, wallMs: node.nowMs },
      )) {
        if (effect.kind === "dial") dials.push(effect.delayMs);
      }
    }
    assert.equal(dials.length, peers, "each is tried again");
    assert.equal(dials[0], 25, "one that is away is tried every 25 ms");
    assert.ok(dials.at(-1)! >= peers, `the last after ${dials.at(-1)} ms: 500 a second or fewer`);
  });
});

describe("an idle connection", () => {
  const limits = { idleConnectionMs: 1_000 };

  it("F33: closes, and opens again from whichever side has something to say", () => {
    const test = new TestWorld();
    const a = test.node("a", hubApp, ["b"], limits);
    const b = test.node("b", hubApp, ["a"], limits);
    test.pass(100);
    a.call("relay.tell", ["b/hub.add"]);
    test.pass(3_000);
    assert.equal(test.world.openConnections, 0);
    test.pass(60_000);
    assert.equal(test.world.openConnections, 0, "and stays closed");
    for (const [from, to] of [
      [a, b],
      [b, a],
      [a, b],
    ] as const) {
      const { count } = to.service<Counter>("hub");
      from.call("relay.tell", [`${to.node.name}/hub.add`]);
      test.pass(100);
      assert.equal(to.service<Counter>("hub").count, count + 1);
      test.pass(3_000);
      assert.equal(test.world.openConnections, 0);
    }
    // A node that restarts greets whom it knows.
    b.restart();
    a.call("relay.tell", ["b/hub.add"]);
    test.pass(1_000);
    assert.equal(b.service<Counter>("hub").count, 4);
  });

  it("F33: stays open when only the other side can dial: nothing could reach it otherwise", () => {
    const test = new TestWorld();
    const a = test.node("a", hubApp, ["b"], limits);
    const b = test.node("b", hubApp, [], limits);
    test.pass(30_000);
    assert.equal(test.world.openConnections, 1);
    b.call("relay.tell", ["a/hub.add"]);
    test.pass(100);
    assert.equal(a.service<Counter>("hub").count, 1);
  });
});
