/**
 * Goal: whatever is killed, stopped, refused or slow in a deployment, no part changes before all were tried, and the node comes to rest
 * in one version, by itself or by the remedy that it names. Method: every order of the events, with the real tables. orders.long.test.ts
 * allows more faults.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { deploymentRules } from "#maceken/cluster/rules/deployment-rules.js";
import { directoryWorld } from "./directory.ts";
import { machinesWorld, stuckWorld } from "./machines.ts";
import { search } from "./search.ts";

for (const old of ["current", "none"] as const)
  test(`a directory, with two faults; the old parent: ${old}`, () => {
    assert.ok(search(directoryWorld(2, old, 2)) > 20);
  });

test("an old and a new machine, with one fault", () => {
  assert.ok(search(machinesWorld(1, 1, 1)) > 100);
});

test("while a deployment is stuck, each part runs that some machine has the code for", () => {
  assert.ok(search(stuckWorld(1)) > 20);
});

for (const [reason, action, expected] of [
  ["a first turn is still under way", "commit", /a part changes before all were tried/],
  [
    "no part is paused before all have tried the new version on a copy",
    "open",
    /a part is paused while another one loads/,
  ],
  ["no part is paused while effects are finishing", "open", /a part is paused while effects are finishing/],
  ["the part follows on its own, so that one that refuses holds up no other", "wait", /never comes to rest/],
] as const)
  test(`the search finds a wrong row: ${reason}`, (t) => {
    const row = deploymentRules.find((each) => each.reason === reason)!;
    const right = row.action;
    t.after(() => Object.assign(row, { action: right }));
    Object.assign(row, { action });
    assert.throws(() => search(directoryWorld(2, "current", 1)), expected);
  });
