/** Goal: no call continues at a wrong place, and harmless edits start. Method: drawn methods and edits (run.ts); more seeds, with several edits in one commit. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { edits } from "./edits.ts";
import { runSeed } from "./run.ts";

for (let seed = edits.length; seed < 9 * edits.length; seed++)
  test(`seed ${seed}: ${edits[seed % edits.length]!.name}`, async () => {
    const { violation } = await runSeed(seed);
    assert.ok(violation === undefined, violation);
  });
