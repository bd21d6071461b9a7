/** Goal: a recovery applies nothing twice (K8). Method: a simulated node whose disk still has the records that its snapshot replaces. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { TestWorld } from "../lib/test-world.ts";
import { appOf, Talker } from "../lib/services.ts";

const talkerApp = appOf({ talker: Talker });

it("a recovery passes over records that its snapshot holds, and over meetings that it shows", () => {
  const test = new TestWorld();
  // b comes first, so that they meet while a's snapshot is under way.
  const b = test.node("b", talkerApp, ["a"]);
  const a = test.node("a", talkerApp, ["b"]);
  const { world } = test;
  let begun = false;
  world.afterStep = (node) => {
    if (node !== a.node || begun || node.kernel!.durable === 0) return;
    begun = true;
    world.beginSnapshot(node);
  };
  b.call("talker.tell", ["a"]);
  test.pass(1_000);
  assert.deepEqual(a.service<Talker>("talker").heard, [1]);
  const before = world.copyDisk(a.node);
  world.takeSnapshot(a.node);
  const after = world.copyDisk(a.node);
  // On a real disk the records stay until their segment is used again.
  world.putBack(a.node, { ...after, durable: [...before.durable, ...after.durable] });
  world.start(a.node);
  test.pass(1_000);
  b.call("talker.tell", ["a"]);
  test.pass(1_000);
  assert.deepEqual(a.service<Talker>("talker").heard, [1, 2]);
  assert.equal(b.kernel.channels.get("a")!.outbox.length, 0);
});
