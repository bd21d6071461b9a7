/** Goal: SIGKILL during sweeps and merges, and an upgrade, lose nothing of keys that sleep. Method: a short run of the campaign in sleep-run.ts. */
import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { seed } from "../lib/seed.ts";
import { runWithSleepers } from "./sleep-run.ts";

test("a node with more keys than its heap holds loses nothing in kills and an upgrade", async (context) => {
  const options = { seed, accounts: 40_000, heapMiB: 80, loadMs: 40_000, killEveryMs: 5_000, parent: tmpdir() };
  const { violations, ...figures } = await runWithSleepers(options);
  context.diagnostic(`seed ${seed}: ${JSON.stringify(figures)}`);
  assert.deepEqual(violations, []);
  assert.equal(figures.overloads, 0);
  assert.ok(figures.kills > 0);
});

for (const [keys, accounts, heapMiB] of [
  ["sleep", 30_000, 80],
  ["are awake", 5_000, 512],
] as const)
  test(`with a spare, keys that ${keys} lose nothing in kills, a poison message and an upgrade`, async (context) => {
    const options = { seed, accounts, heapMiB, loadMs: 60_000, maxRate: 1_000, killEveryMs: 4_000, parent: tmpdir() };
    const { violations, ...figures } = await runWithSleepers({ ...options, hasSpare: true });
    context.diagnostic(`seed ${seed}: ${JSON.stringify(figures)}`);
    assert.deepEqual(violations, []);
    assert.ok(figures.promotions > 1);
  });
