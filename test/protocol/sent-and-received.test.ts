/**
 * Goal: a message is what it was when it was sent, although it is encoded beside others and read from the buffer in which it came.
 * Method: a channel whose buffers are overwritten; simulated nodes whose handlers send in unusual ways.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref } from "#maceken/index.js";
import { encodeArguments } from "#maceken/turn/state/payload.js";
import { appOf, Recorder, script, Scripted, upTo } from "../lib/services.ts";
import { TestWorld } from "../lib/test-world.ts";
import { helloFrame, messageFrame, requestPayload } from "../lib/written.ts";

test("messages that a step has no time for are copied, so that their buffers are free afterwards", () => {
  const world = new TestWorld();
  const node = world.node("a", appOf({ list: Recorder }));
  world.node("peer", appOf({ list: Recorder }));
  world.pass(20);
  const { kernel } = node;
  const time = { monotonicMs: 1e6, wallMs: world.world.nowMs };
  // The first two greetings introduce its key and its incarnation.
  for (const connection of [1001, 1002, 1003]) {
    const hello = helloFrame({ node: "peer", incarnation: "p-1", knownIncarnation: "a-1" });
    kernel.step({ kind: "opened", connection, key: "key of peer" }, time);
    kernel.step({ kind: "frames", connection, frames: [hello] }, time);
    kernel.step({ kind: "durable", turn: kernel.executed }, time);
  }
  const perRead = kernel.limits.turnsPerStep + 50;
  const items = upTo(3 * perRead).map((number) => `${number} ${"x".repeat(number % 100)}`);
  for (let first = 0; first < items.length; first += perRead) {
    const frames = items
      .slice(first, first + perRead)
      .map((item, at) =>
        messageFrame(first + at + 1, requestPayload("list", "put", encodeArguments([item], "put"), 0)),
      );
    kernel.step({ kind: "frames", connection: 1003, frames }, time);
    for (const frame of frames) frame.fill(0);
  }
  assert.equal(kernel.channels.get("peer")!.inbox.length, 150);
  kernel.step({ kind: "tick" }, time);
  assert.deepEqual(node.service<Recorder>("list").got, items);
  assert.equal(kernel.channels.inboxes.usedBytes, 0);
});

const list = ref<Recorder>("b/list");

/** Runs the script at one node. Returns what the other one got, and what the script kept. */
function sentBy(body: Parameters<typeof script>[0]): [got: unknown[], kept: unknown[]] {
  const world = new TestWorld();
  const a = world.node(
    "a",
    app({ version: 1 }).service("it", () => new Scripted([])),
    ["b"],
  );
  const b = world.node("b", appOf({ list: Recorder }));
  assert.ok(a.call("it.run", [script(body)]).ok);
  world.pass(1_000);
  return [b.service<Recorder>("list").got, a.service<Scripted<unknown[]>>("it").kept];
}

test("calls with and without an answer keep their order, whatever the length of their numbers", () => {
  const keep = script(({ kept }, { value }) => void kept.push(value));
  const [got, answers] = sentBy(({ turn, onOutcome }) => {
    for (const number of upTo(400)) {
      const reply = list.echo(number);
      if (number % 2 === 0) turn.when(reply, onOutcome, keep);
    }
  });
  assert.deepEqual([got, answers], [upTo(400), upTo(200).map((number) => 2 * number)]);
});

test("a message that is refused leaves nothing in the others, even if a getter of one has sent it", () => {
  const [got, codes] = sentBy(({ kept }) => {
    const refused = (item: unknown): void => {
      try {
        list.put(item);
      } catch (error) {
        kept.push((error as { code: string }).code);
      }
    };
    refused(() => {});
    list.put({
      before: 1,
      get sending() {
        refused("from a getter");
        return 2;
      },
    });
    list.put("last");
  });
  assert.deepEqual(got, [{ before: 1, sending: 2 }, "last"]);
  assert.deepEqual(codes, ["MK_VALUE_NOT_SENDABLE", "MK_VALUE_NOT_SENDABLE"]);
});
