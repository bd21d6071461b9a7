/**
 * Goal: faults in the kernel, its protocol, its turns and its log do not go unnoticed. Method: each of the seeded faults is put into a copy of the
 * built code and must be found by crash points, or in worlds with replicated logs, parts or sleeping keys. What is drawn by lot has one seed, with which all of them are
 * found (`npm run campaign -- mutants` draws another). The code as it is must not be found wrong in the same way, with the seed of all tests: whatever that
 * finds is wrong.
 */
import assert from "node:assert/strict";
import { describe } from "node:test";
import { seed } from "../lib/seed.ts";
import { testInOneShard } from "../lib/shard.ts";
import { findFirst, hunt } from "./hunting.ts";
import { mutants } from "./mutants.ts";

const huntingSeed = 1;

testInOneShard("the code without a fault is not found wrong", async () => {
  const least = 100;
  const hunted = await hunt(undefined, { ms: Infinity, points: least }, seed);
  for (const [detector, { found, what, runs, points }] of Object.entries(hunted)) {
    assert.ok(!found, `${detector}: ${what}`);
    assert.ok(points + runs >= least, `${detector} has made ${runs} runs`);
  }
});

describe("planted faults", { concurrency: 2 }, () => {
  for (const mutant of mutants)
    testInOneShard(`found: ${mutant.name}, ${mutant.why} (${mutant.invariant})`, async () => {
      const found = await findFirst(mutant, { ms: Infinity, points: 60_000 }, huntingSeed);
      assert.ok(found !== undefined, "it survives");
      const what = found.what.slice(0, 160).replaceAll("\n", " ");
      // These errors show that the mutant uses a name that the code no longer has.
      assert.doesNotMatch(what, /SyntaxError|ReferenceError|TypeError/);
      console.log(
        `# ${mutant.name}: ${found.by}, ${found.runs} runs, ${found.points} crashes, ${(found.ms / 1000).toFixed(1)} s: ${what}`,
      );
    });
});
