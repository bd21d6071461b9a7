/** Goal: no call continues at a wrong place, and harmless edits start. Method: drawn methods and edits (run.ts); a few seeds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../../lib/seed.ts";
import { edits } from "./edits.ts";
import { runSeed } from "./run.ts";

const count = 5;

for (let seed = firstSeedOf(count); seed < firstSeedOf(count) + count; seed++)
  test(`seed ${seed}: ${edits[seed % edits.length]!.name}`, async () => {
    const { violation } = await runSeed(seed);
    assert.ok(violation === undefined, violation);
  });
