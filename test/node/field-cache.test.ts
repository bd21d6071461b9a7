/** Goal: a live answer that is made field by field equals one that is made at once, and costs what has changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FieldCache } from "#maceken/node/live/field-cache.js";
import type { AnswerOf, LiveAnswer } from "#maceken/node/live/live-answer.js";
import fc from "../lib/fast-check.ts";

let serialised = 0;
const answerOf: AnswerOf = (outcome) => {
  const body = JSON.stringify(outcome.value) ?? "null";
  serialised += body.length;
  return { status: 200, headers: [], body };
};

function follow(hasRoom = true): (value: unknown) => LiveAnswer {
  const cache = new FieldCache(answerOf, () => hasRoom);
  let answer: LiveAnswer | undefined;
  return (value) => (answer = cache.answer(cache, { ok: true, value: structuredClone(value) }, answer));
}

test("text and version depend only on the value", async () => {
  const long = "x".repeat(1_100);
  const small = fc.constantFrom<unknown>(0, "0", null, undefined, new Date(1), new Date(2), [], {}, [0], { 0: 0 });
  const large = fc
    .tuple(small, small, fc.boolean())
    .map(([a, b, isFirst]) => (isFirst ? { a, long, b } : { b, long, a }));
  const value = fc.oneof(
    fc.dictionary(fc.constantFrom("a", "b", "7"), fc.oneof(small, large), { noNullPrototype: true }),
    small,
  );
  await fc.assert(
    fc.property(fc.array(value, { minLength: 5 }), (values) => {
      const next = follow();
      const texts = new Map<string, string>();
      for (const each of values) {
        const { text, version } = next(each);
        assert.deepEqual([text, version], [JSON.stringify(each) ?? "null", follow()(each).version]);
        assert.equal(texts.get(version) ?? text, text);
        texts.set(version, text);
      }
    }),
  );
});

test("a large field that stays is not serialised again, as long as there is memory to keep it", () => {
  const messages = Array.from({ length: 20 }, (_, id) => ({ id, text: "word ".repeat(80) }));
  const costs = [true, false].map((hasRoom) => {
    const next = follow(hasRoom);
    for (const answer of ["", "a"]) next({ messages, answer });
    serialised = 0;
    next({ messages, answer: "ab" });
    return serialised;
  });
  assert.ok(costs[0]! < 20 && costs[1]! > 8_000, String(costs));
});
