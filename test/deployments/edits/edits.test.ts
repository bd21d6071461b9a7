/** Goal: no call continues at a wrong place, and harmless edits start. Method: drawn methods and edits (run.ts); each edit once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { edits } from "./edits.ts";
import { runSeed } from "./run.ts";

for (let seed = 0; seed < edits.length; seed++)
  test(`seed ${seed}: ${edits[seed % edits.length]!.name}`, async () => {
    const { violation } = await runSeed(seed);
    assert.ok(violation === undefined, violation);
  });
