/** The comparison of the parameters that a function had with those that it has now. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app } from "maceken";
import { changeOfParameters, type ParameterChange, type ParameterRenames } from "#maceken/service/parameters.js";

/** `_` stands for a pattern or a minifier's name. */
function listOf(text: string): string[] {
  return text === "" ? [] : text.split(" ").map((name) => name.replace("_", ""));
}

const rows: [before: string, now: string, change: ParameterChange | undefined, renames?: ParameterRenames][] = [
  ["from to", "from to", undefined],
  ["from to", "from to note?", undefined],
  ["from to?", "from to", undefined],
  ["from to", "from ...", undefined],
  ["...", "from to", undefined],
  ["from to", "_ _", undefined],
  ["_ _", "to from", undefined],
  ["from to", "to from", "moved"],
  ["from to", "kind from to", "moved"],
  ["from to", "to", "moved"],
  ["_ to", "to _", "moved"],
  ["from to", "from to note", "added"],
  ["_ _", "_ _ _", "added"],
  ["", "note", "added"],
  ["from to", "from", "removed"],
  ["customer euros", "customer cents", "renamed"],
  ["constructor", "maker", "renamed"],
  ["customer euros", "payer euros", undefined, { customer: "payer" }],
  ["customer euros", "payer cents", "renamed", { customer: "payer" }],
  ["customer euros", "client euros", "renamed", { customer: "payer" }],
  ["customer euros", "customer euros", undefined, { customer: "payer" }],
  ["customer euros", "euros payer", "moved", { customer: "payer" }],
  ["from to", "to from", undefined, { from: "to", to: "from" }],
];

for (const [before, now, change, renames] of rows)
  test(`(${before}) to (${now}) with ${JSON.stringify(renames ?? {})}: ${change ?? "no difference"}`, () => {
    assert.equal(changeOfParameters(listOf(before), listOf(now), renames), change);
  });

test("only the parameters that have a stored argument count", () => {
  assert.equal(changeOfParameters(listOf("id a? b?"), listOf("id b? a?"), {}, 1), undefined);
  assert.equal(changeOfParameters(listOf("id a? b?"), listOf("id b? a?"), {}, 2), "moved");
  assert.equal(changeOfParameters(listOf("id a?"), listOf("id"), {}, 1), undefined);
});

test("an app refuses renames that are no table of names", () => {
  for (const charge of ["payer", null, { customer: null }])
    assert.throws(() => app({ version: 1, renamedParameters: { charge } as never }), { code: "MK_APP_INVALID" });
});
