/**
 * Goal: what clients or its own work make grow does not end a node with a small heap, nor its next start. Method: samples of growth.ts and own-work.ts, of which `npm run campaign -- memory`
 * does all; and what JSON weighs, beside what it takes.
 */
import assert from "node:assert/strict";
import { isTooHeavy } from "#maceken/node/http/json-arguments.js";
import { testInOneShard } from "../lib/shard.ts";
import { grow, growths } from "./growth.ts";
import { ownWorks, work } from "./own-work.ts";

for (const name of ["answers of a megabyte that are kept for keys", "the state, in small objects"]) {
  testInOneShard(`a heap of 128 MB outlives ${name}`, async () => {
    const growth = growths.find((each) => each.name === name)!;
    console.log(`# ${await grow({ ...growth, most: Math.min(growth.most, 500) })}`);
  });
}

for (const growth of growths.filter(({ burst }) => burst === true))
  testInOneShard(`a heap of 128 MB outlives ${growth.name}`, async () => {
    await grow(growth);
  });

for (const own of ownWorks)
  testInOneShard(`a heap of 128 MB outlives its own work, and the node starts in it again: ${own.name}`, async () => {
    console.log(`# ${await work(own)}`);
  });

testInOneShard("a body is too heavy when its values would take more than there is, however few bytes say them", () => {
  const weigh = (value: unknown): number => {
    const body = Buffer.from(JSON.stringify(value));
    let least = 0;
    for (let step = 2 ** 30; step >= 1; step /= 2) if (isTooHeavy(body, least + step)) least += step;
    return least;
  };
  const count = 10_000;
  for (const [what, value, leastBytes] of [
    ["objects", Array.from({ length: count }, () => ({})), 56 * count],
    ["lists", Array.from({ length: count }, () => []), 16 * count],
    ["numbers", Array.from({ length: count }, (_, i) => i), 8 * count],
    ["text", "x".repeat(count), count],
    ["text that looks like objects", '{"\\,'.repeat(count), 4 * count],
  ] as const)
    assert.ok(weigh(value) >= leastBytes && weigh(value) < 3 * leastBytes + 1_000, `${what}: ${weigh(value)}`);
  assert.equal(isTooHeavy(Buffer.from("[]"), 46), false);
});
