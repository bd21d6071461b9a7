/**
 * Goal: faults in the kernel, its protocol, its turns and its log do not go unnoticed. Method: each of the seeded faults is put into a copy of the
 * built code and must be found by crash points, or in worlds with replicated logs, parts or sleeping keys. What is drawn by lot has one seed, with which all of them are
 * found (`npm run mutants` draws another). The code as it is must not be found wrong in the same way, with another seed each day: whatever that
 * finds is wrong.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { today } from "../lib/of-the-day.ts";
import { findFirst, hunt } from "./hunting.ts";
import { mutants } from "./mutants.ts";

const seed = 1;

test("the code without a fault is not found wrong", async () => {
  console.log(`# again: MACEKEN_DAY=${today}, which is the seed`);
  const least = 100;
  const hunted = await hunt(undefined, { ms: Infinity, points: least }, today);
  for (const [detector, { found, what, runs, points }] of Object.entries(hunted)) {
    assert.ok(!found, `${detector}: ${what}`);
    assert.ok(points + runs >= least, `${detector} has made ${runs} runs`);
  }
});

describe("planted faults", { concurrency: 2 }, () => {
  for (const mutant of mutants)
    test(`found: ${mutant.name}, ${mutant.why} (${mutant.invariant})`, async () => {
      const found = await findFirst(mutant, { ms: Infinity, points: 60_000 }, seed);
      assert.ok(found !== undefined, "it survives");
      console.log(
        `# ${mutant.name}: ${found.by}, ${found.runs} runs, ${found.points} crashes, ${(found.ms / 1000).toFixed(1)} s: ${found.what.slice(0, 160).replaceAll("\n", " ")}`,
      );
    });
});
