/** Goal: before an upgrade, its author learns which messages of other nodes the new version would refuse. Method: simulated nodes; the log of one is read by another version. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Service, type Messages } from "#maceken/index.js";
import { Kernel } from "#maceken/kernel/kernel.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { MessagesOfPeers } from "#maceken/cli/data/messages-of-peers.js";
import { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { TestWorld } from "../lib/test-world.ts";

class Shelf extends Service {
  static messages: Messages<Shelf> = { put: true, take: true, tell: true };
  items: string[] = [];
  put(item: string): void {
    if (item === "bad") throw new Error("a bug");
    this.items.push(item);
  }
  take(): string | undefined {
    return this.items.pop();
  }
  tell(...items: string[]): void {
    for (const item of items) ref<Shelf>("b/shelf").put(item);
    ref<Shelf>("b/shelf").take();
  }
}

const shelfApp = app({ version: 1 }).service("shelf", () => new Shelf()) as unknown as AppDefinition;

test("messages that peers have sent and a new version lacks are named, also those that failed", () => {
  const world = new TestWorld();
  const a = world.node("a", shelfApp, ["b"]);
  const b = world.node("b", shelfApp, ["a"]);
  world.pass(100);
  a.ask("shelf.tell", ["lamp", "bad", "radio"]);
  b.ask("shelf.put", ["of a client"]);
  world.pass(3_000);

  const before = Shelf.messages;
  Shelf.messages = { take: true, tell: true } as Messages<Shelf>;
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
      messages.refusedBy(kernel.state, (index) => kernel.channels.at(index)!.peer),
      [{ what: "shelf.put", count: 3, from: ["a"] }],
    );
  } finally {
    Shelf.messages = before;
  }
});
