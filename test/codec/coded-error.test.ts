/**
 * Goal: an error with a code that is newer than the first release can be read by that release, and comes back whole where the code is known. Method: codes
 * planted into the table; what the release's own nodes make of them is in test/compatibility/nodes.long.test.ts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { errorCodes, type ErrorCode } from "#maceken/base/error-codes.js";
import { MaceKenError } from "#maceken/base/error.js";
import { Rejection } from "#maceken/base/rejection.js";
import { releasedCodes } from "#maceken/codec/coded-error.js";
import { minMessageLimitBytes } from "#maceken/protocol/frame.js";
import {
  copyArguments,
  encodeArguments,
  failurePayload,
  outcomePayload,
  shortError,
} from "#maceken/turn/state/payload.js";
import { lastRelease } from "../fixtures/releases.ts";

const table = errorCodes as Record<string, { remedy: string; retriable: boolean; didNotRun: boolean }>;

test("the last release knows the codes that messages may name", () => {
  const known = lastRelease().surface();
  assert.deepEqual(
    [...releasedCodes].filter((code) => !known.includes(code)),
    [],
  );
});

test("a newer code travels behind one of the release, wherever in a message, and comes back", (t) => {
  for (const retriable of [false, true])
    for (const didNotRun of [false, true]) {
      const code = `MK_NEWER_${retriable}_${didNotRun}`.toUpperCase() as ErrorCode;
      table[code] = { remedy: "Wait.", retriable, didNotRun };
      t.after(() => delete table[code]);
      const error = new MaceKenError(code, "it: happened", { details: { at: 1 } });
      const args = [{ error }, new Rejection("no", { why: error })];

      const bytes = Buffer.from(encodeArguments(args, "x")).toString("latin1");
      const standIn = [...releasedCodes].find((each) => bytes.includes(each));
      assert.deepEqual([table[standIn!]!.retriable, table[standIn!]!.didNotRun], [retriable, didNotRun]);

      const [first, second] = copyArguments(args, "x") as [{ error: MaceKenError }, Rejection<{ why: MaceKenError }>];
      for (const copy of [first.error, second.details.why]) {
        assert.deepEqual(
          [copy.code, copy.message, copy.remedy, copy.retriable, copy.certainlyDidNotRun, copy.details],
          [code, "it: happened", "Wait.", retriable, didNotRun, { at: 1 }],
        );
      }
    }
});

test("words that only look like a newer code stay words", () => {
  for (const message of ["MK_PARKED: it says", "MK_NOBODY_KNOWS: it", "MK_", "", ": ", "constructor: x"]) {
    const [copy] = copyArguments([new MaceKenError("MK_HANDLER_FAILED", message)], "x") as [MaceKenError];
    assert.deepEqual([copy.code, copy.message], ["MK_HANDLER_FAILED", message]);
  }
});

test("a shortened error fits into the shortest message that a node may take, whatever its code", (t) => {
  table["MK_NEWER_AND_RATHER_LONG_NAME"] = { remedy: "", retriable: false, didNotRun: false };
  t.after(() => delete table["MK_NEWER_AND_RATHER_LONG_NAME"]);
  for (const code of Object.keys(errorCodes) as ErrorCode[]) {
    const error = shortError(new MaceKenError(code, "…".repeat(1000)));
    const lengths = [
      outcomePayload(2 ** 52, { ok: false, error }, "x").length,
      failurePayload("…".repeat(20), error).length,
    ];
    assert.ok(Math.max(...lengths) <= minMessageLimitBytes, `${code}: ${lengths.join(" and ")} bytes`);
  }
});
