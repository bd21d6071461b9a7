/**
 * Goal: a value that parsed JSON can hold never ends the process, hangs a call or stops the next start, wherever a program or a caller gives it
 * to MaceKen. Each use gives a result, or an error with a code. Method: tables of uses, each tried with every value of values.ts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { scratchDirectory } from "../lib/scratch.ts";
import { settingUses, startUses, systemUses } from "./option-uses.ts";
import { clientUses, hookUses, turnUses } from "./program-uses.ts";
import { controlUses, dashboardUses, httpUses, remoteUses } from "./request-uses.ts";
import { problemsOf, problemsOfNode } from "./trial.ts";
import { fewTexts, jsonTexts } from "./values.ts";

const ofNode = { clientUses, turnUses, hookUses, httpUses, remoteUses, controlUses, dashboardUses };

for (const [name, uses] of Object.entries(ofNode)) {
  test(`a node in one piece survives ${name}`, async () => {
    assert.deepEqual(await problemsOfNode(uses, jsonTexts), []);
  });

  // Parts send each other these values, so the deepest matter too.
  const texts = { ...fewTexts, deep: jsonTexts["objects nested 10,000 deep"]!, long: jsonTexts["a very long string"]! };
  test(`a node in parts survives ${name}`, async () => {
    assert.deepEqual(await problemsOfNode(uses, texts, 2), []);
  });
}

test("a node starts and starts again with any option, or refuses it with a code", async () => {
  const root = scratchDirectory("values");
  assert.deepEqual(await problemsOf(startUses, root), []);
});

test("settings, effects and test systems accept any value, or refuse it with a code", async () => {
  assert.deepEqual(await problemsOf({ ...settingUses, ...systemUses }, undefined), []);
});
