/** Goal: the checker's verdict on a deployment is true. Method: drawn pairs of versions, and real kernels (judge.ts). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../../lib/seed.ts";
import { judgePair } from "./judge.ts";
import { drawPair } from "./pairs.ts";

const count = 40;
const first = firstSeedOf(count);

test(`real kernels agree with the verdicts on ${count} pairs of versions from seed ${first}`, async (context) => {
  const verdicts = new Set<string>();
  for (let seed = first; seed < first + count; seed++)
    await context.test(`seed ${seed}`, async () => void verdicts.add(await judgePair(drawPair(seed))));
  assert.ok(verdicts.has("holds") && verdicts.size > 1, [...verdicts].join());
});
