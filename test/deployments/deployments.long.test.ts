/**
 * Goal: versions that are deployed while an app is used fail no request, also bad ones, and the books are right afterwards. Method: a sample of
 * `npm run campaign -- deployments`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { deployMany } from "./run.ts";

test("a version that dies at its first turn and one that is taken back fail no request of the marketplace", {
  skip: process.platform === "win32",
}, async (context) => {
  const faults = new Map([
    [0, "dies at its first turn"],
    [1, "upgrades wrongly"],
  ] as const);
  const { violations, requests, longestMs, folder } = await deployMany({ versions: 2, faults, seed: 1 });
  context.diagnostic(`${requests} requests, none longer than ${Math.round(longestMs)} ms`);
  assert.deepEqual(violations, [], folder);
});
