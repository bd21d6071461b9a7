/**
 * Goal: whatever a schema or a guard does with an argument, the caller gets an error and the node goes on. Method: schemas that throw, answer
 * later or come from another realm. The runner fails a test in whose time a rejection finds no handler.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { runInNewContext } from "node:vm";
import { z } from "zod";
import { codeOf, TestWorld } from "../lib/test-world.ts";
import { appOf, declaring, Recorder, Relay } from "../lib/services.ts";

const answering = (validate: (value: unknown) => unknown) =>
  ({ "~standard": { version: 1, vendor: "test", validate } }) as never;

/** What some libraries have for a promise. */
// biome-ignore lint/suspicious/noThenProperty: that is what is tried here.
const thenable = Object.defineProperty({}, "then", {
  value: (_: unknown, reject: (error: Error) => void) => reject(new Error("late")),
});

const json = { args: [z.string().transform((text) => JSON.parse(text) as unknown)] };
const secureUrl = { args: [z.string().refine((text) => new URL(text).protocol === "https:")] };
const throwAtOnce = (): never => {
  throw new Error("at once");
};

/** An app whose message `put` is declared so. */
const shop = (put: object) => appOf({ shop: declaring(Recorder, { messages: { put, count: true } }) });

const refused: readonly [what: string, declared: object, argument: unknown, code: string][] = [
  ["a transform that throws", json, "{", "MK_SCHEMA_ASYNC"],
  ["a refinement that throws", secureUrl, "no url", "MK_SCHEMA_ASYNC"],
  ["an async refinement", { args: [z.string().refine(async () => true)] }, "x", "MK_SCHEMA_ASYNC"],
  [
    "a promise of another realm",
    { args: [answering(() => runInNewContext("Promise.reject(new Error('elsewhere'))"))] },
    "x",
    "MK_SCHEMA_ASYNC",
  ],
  ["a thenable", { args: [answering(() => thenable)] }, "x", "MK_SCHEMA_ASYNC"],
  ["a schema that throws", { args: [answering(throwAtOnce)] }, "x", "MK_HANDLER_FAILED"],
  ["an async guard", { guard: async () => Promise.reject(new Error("no")) }, "x", "MK_TURN_ASYNC"],
];

for (const [what, declared, argument, code] of refused) {
  test(`${what} gives its caller ${code}, and the node goes on`, async () => {
    const node = new TestWorld().node("shop", shop(declared));
    assert.equal(codeOf(node.call("shop.put", [argument])), code);
    await sleep(1);
    assert.deepEqual(node.call("shop.count"), { ok: true, value: 0 });
  });
}

test("what the same schemas accept arrives", () => {
  for (const [declared, argument] of [
    [json, "[1]"],
    [secureUrl, "https://localhost"],
  ] as const)
    assert.deepEqual(new TestWorld().node("shop", shop(declared)).call("shop.put", [argument]), { ok: true, value: 1 });
});

test("the message of a peer passes the same schemas", () => {
  const world = new TestWorld();
  const peer = world.node("peer", appOf({ relay: Relay }), ["shop"]);
  world.node("shop", shop(secureUrl));
  for (const url of ["http://localhost", "https://localhost"]) peer.call("relay.ask", ["shop/shop.put", url]);
  world.pass(1_000);
  assert.deepEqual(peer.value("relay.answers"), ["MK_ARGUMENTS_INVALID", 1]);
});

test("the message names each invalid property, up to five", () => {
  const reasonsOf = (schema: z.ZodType, argument: unknown) =>
    new TestWorld()
      .node("shop", shop({ args: [schema] }))
      .call("shop.put", [argument])
      .error?.message.replace("argument 1 of shop.put: ", "");
  const number = z.number("no number");
  const row = z.object({ "E-Mail": z.email("no address"), fees: z.array(z.object({ cents: number })) });
  assert.equal(reasonsOf(number, "x"), "no number");
  assert.equal(
    reasonsOf(row, { "E-Mail": "", fees: [{ cents: 1 }, {}] }),
    '"E-Mail": no address; "fees.1.cents": no number',
  );
  assert.match(reasonsOf(z.array(number), [..."abcdefg"])!, /^"0": .*; "4": no number; and 2 more$/);
  assert.equal(
    reasonsOf(z.record(z.string(), number), { ["\n".repeat(5_000)]: "x" }),
    `"${"\\n".repeat(100)}…": no number`,
  );
});
