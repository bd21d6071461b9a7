/** Goal: before an upgrade, its author learns which messages of other nodes the new version would refuse. Method: simulated nodes; the log of one is read by another version. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Kernel } from "#maceken/kernel/kernel.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { MessagesOfPeers } from "#maceken/cli/upgrade/messages-of-peers.js";
import { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { TestWorld } from "../lib/test-world.ts";
import { appOf, FaultyCounter, Relay } from "../lib/services.ts";

const shelfApp = appOf({ relay: Relay, shelf: FaultyCounter }) as unknown as AppDefinition;

test("messages that peers have sent and a new version lacks are named, also those that failed", () => {
  const world = new TestWorld();
  const a = world.node("a", shelfApp, ["b"]);
  const b = world.node("b", shelfApp, ["a"]);
  world.pass(100);
  a.ask("relay.tellAll", [["b/shelf.add"], ["b/shelf.fail"], ["b/shelf.add"], ["b/shelf.addLater", 1]]);
  // Of a client, so it does not count.
  b.ask("shelf.add");
  world.pass(3_000);

  const { messages: before } = FaultyCounter;
  Object.assign(FaultyCounter, { messages: { addLater: true } });
  try {
    const kernel = new Kernel({
      name: "b",
      app: shelfApp,
      peering: noPeers,
      random: () => 0,
      newIncarnation: () => "",
      durable: true,
    });
    const loader = new KernelLoader(kernel);
    const messages = new MessagesOfPeers();
    loader.watch(messages);
    for (const { bytes } of b.node.durable) loader.records(bytes);
    loader.finish({ monotonicMs: 0, wallMs: 0 });
    assert.deepEqual(
      messages.refusedBy(kernel.view.state, (index) => kernel.view.channels.at(index)!.peer),
      [
        { what: "shelf.add", count: 2, from: ["a"] },
        { what: "shelf.fail", count: 1, from: ["a"] },
      ],
    );
  } finally {
    Object.assign(FaultyCounter, { messages: before });
  }
});
