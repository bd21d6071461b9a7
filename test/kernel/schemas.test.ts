/**
 * Goal: whatever a schema or a guard does with an argument, the caller gets an error and the node goes on. Method: schemas that throw, answer
 * later or come from another realm. The runner fails a test in whose time a rejection finds no handler.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { runInNewContext } from "node:vm";
import { z } from "zod";
import { Service, type Messages } from "#maceken/index.js";
import { codeOf, TestWorld } from "../lib/test-world.ts";
import { appOf, Relay } from "../lib/services.ts";

const answering = (validate: (value: unknown) => unknown) =>
  ({ "~standard": { version: 1, vendor: "test", validate } }) as never;

/** What some libraries have for a promise. */
// biome-ignore lint/suspicious/noThenProperty: that is what is tried here.
const thenable = Object.defineProperty({}, "then", {
  value: (_: unknown, reject: (error: Error) => void) => reject(new Error("late")),
});

class Shop extends Service {
  static readonly messages: Messages<Shop> = {
    order: { args: [z.string().transform((text) => JSON.parse(text) as unknown)] },
    visit: { args: [z.string().refine((text) => new URL(text).protocol === "https:")] },
    later: { args: [z.string().refine(async () => true)] },
    foreign: { args: [answering(() => runInNewContext("Promise.reject(new Error('elsewhere'))"))] },
    thenable: { args: [answering(() => thenable)] },
    throws: {
      args: [
        answering(() => {
          throw new Error("at once");
        }),
      ],
    },
    asyncGuard: { guard: (async () => Promise.reject(new Error("no"))) as never },
    count: true,
  };
  ran = 0;
  order(_: unknown) {
    return ++this.ran;
  }
  visit(_: unknown) {
    return ++this.ran;
  }
  later(_: unknown) {
    return ++this.ran;
  }
  foreign(_: unknown) {
    return ++this.ran;
  }
  thenable(_: unknown) {
    return ++this.ran;
  }
  throws(_: unknown) {
    return ++this.ran;
  }
  asyncGuard() {
    return ++this.ran;
  }
  count() {
    return this.ran;
  }
}

const refused: readonly [method: string, argument: unknown, code: string][] = [
  ["order", "{", "MK_SCHEMA_ASYNC"],
  ["visit", "no url", "MK_SCHEMA_ASYNC"],
  ["later", "x", "MK_SCHEMA_ASYNC"],
  ["foreign", "x", "MK_SCHEMA_ASYNC"],
  ["thenable", "x", "MK_SCHEMA_ASYNC"],
  ["throws", "x", "MK_HANDLER_FAILED"],
  ["asyncGuard", "x", "MK_TURN_ASYNC"],
];

for (const [method, argument, code] of refused) {
  test(`a caller of ${method} gets ${code}, and the node goes on`, async () => {
    const node = new TestWorld().node("shop", appOf({ shop: Shop }));
    assert.equal(codeOf(node.call(`shop.${method}`, [argument])), code);
    await sleep(1);
    assert.deepEqual(node.call("shop.count"), { ok: true, value: 0 });
  });
}

test("what the same schemas accept arrives", () => {
  const node = new TestWorld().node("shop", appOf({ shop: Shop }));
  assert.deepEqual(node.call("shop.order", ["[1]"]), { ok: true, value: 1 });
  assert.deepEqual(node.call("shop.visit", ["https://localhost"]), { ok: true, value: 2 });
});

test("the message of a peer passes the same schemas", () => {
  const world = new TestWorld();
  const peer = world.node("peer", appOf({ relay: Relay }), ["shop"]);
  world.node("shop", appOf({ shop: Shop }));
  for (const url of ["http://localhost", "https://localhost"]) peer.call("relay.ask", ["shop/shop.visit", url]);
  world.pass(1_000);
  assert.deepEqual(peer.value("relay.answers"), ["MK_ARGUMENTS_INVALID", 1]);
});
