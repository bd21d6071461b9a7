/** Goal and method: those of json-values.long.test.ts, with a few values and the uses that a program's own code has. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { settingUses } from "./option-uses.ts";
import { clientUses, turnUses } from "./program-uses.ts";
import { problemsOf, problemsOfNode } from "./trial.ts";
import { fewTexts } from "./values.ts";

test("clients and handlers get a result or an error with a code, and the node starts again", async () => {
  assert.deepEqual(await problemsOfNode({ ...clientUses, ...turnUses }, fewTexts), []);
});

test("settings and the options of effects are accepted, or refused with a code", async () => {
  assert.deepEqual(await problemsOf(settingUses, undefined), []);
});

test("an error without a code is found", async () => {
  const problems = await problemsOf({ planted: (value) => String(value) }, undefined, fewTexts);
  assert.match(problems.join("\n"), /^planted, with an own toString: no code: [^\n]+$/);
});
