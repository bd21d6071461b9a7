/**
 * Goal: a node skips what a later version adds to the protocol. Method: a frame that no version knows, planted into the sender.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { plantAddition } from "../lib/addition.ts";
import { TestWorld } from "../lib/test-world.ts";
import { appOf, Talker } from "../lib/services.ts";

test("a frame that the peer does not know changes nothing there", (t) => {
  const addition = plantAddition();
  t.after(addition.remove);
  const test = new TestWorld();
  const a = test.node("a", appOf({ talker: Talker }), ["b"]);
  const b = test.node("b", appOf({ talker: Talker }), ["a"]);
  test.pass(500);
  a.call("talker.tell", ["b", 3]);
  b.call("talker.tell", ["a", 3]);
  test.pass(500);
  assert.deepEqual([...addition.sentTo].sort(), ["a", "b"]);
  for (const node of [a, b]) assert.deepEqual(node.service<Talker>("talker").heard, [1, 2, 3]);
  assert.deepEqual(
    [a, b].flatMap(({ node }) => node.notes.filter(({ level }) => level !== "info").map(({ message }) => message)),
    [],
  );
});
