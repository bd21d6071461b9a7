/** Goal: the texts that released callers parse before they send a message again never change. Never edit an expected text. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "maceken";
import * as texts from "#maceken/service/refusal-texts.js";

const request = { service: "bank", method: "hold" };
const released: readonly [error: MaceKenError, code: string, text: string][] = [
  [texts.unknownService(request), "MK_SERVICE_UNKNOWN", "there is no service bank on this node"],
  [texts.unknownMethod(request), "MK_METHOD_UNKNOWN", "bank has no message hold"],
  [texts.refusedOrigin(request, "accepts nobody"), "MK_ORIGIN_REFUSED", "bank.hold accepts nobody"],
  [texts.unreadableArguments(request, "a value"), "MK_ARGUMENTS_INVALID", "the arguments of bank.hold contain a value"],
  [texts.tooManyArguments(request, 2, 3), "MK_ARGUMENTS_INVALID", "bank.hold takes 2 arguments, not 3"],
  [texts.invalidArgument(request, 1, "too small", []), "MK_ARGUMENTS_INVALID", "argument 2 of bank.hold: too small"],
  [
    texts.asyncSchema(request, 0),
    "MK_SCHEMA_ASYNC",
    "the schema of argument 1 of bank.hold returned a promise: it threw an error for this value, or validates asynchronously",
  ],
  [
    texts.withMessageName(new MaceKenError("MK_GUARD_WROTE", "a guard wrote"), "bank.hold"),
    "MK_GUARD_WROTE",
    "bank.hold did not run: a guard wrote",
  ],
];

for (const [error, code, text] of released)
  test(`"${text}" is made, and recognised only for its own message`, () => {
    assert.deepEqual([error.code, error.message, error.certainlyDidNotRun], [code, text, true]);
    assert.ok(texts.namesMessage(error, "bank.hold") && texts.namesMessage(error, "shop/bank.hold"));
    assert.ok(!texts.namesMessage(error, "ban.hold"));
    assert.equal(texts.namesMessage(error, "bank.hol"), code === "MK_SERVICE_UNKNOWN");
  });
