/**
 * Goal: after any one damage to an archive or a backup, a restore gives exactly the state of its turn, or both the check and the
 * restore name the damage. Method: a small sample of drawn-damage.long.test.ts.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Folder } from "../lib/harness.ts";
import { Random } from "../lib/random.ts";
import { seed } from "../lib/seed.ts";
import { DamageTrials, filesIn } from "./damage-trials.ts";
import { drawHistory } from "./drawn-history.ts";

test("a restore is exact, or the check and the restore name the damage", async () => {
  const folder = new Folder();
  const random = new Random(seed);
  const archive = join(folder.path, "archive");
  const start = folder.start.bind(folder);
  const history = await drawHistory(random, { directory: folder.path, start, folder, archive, runs: 1, parts: 1 });
  const trials = new DamageTrials(folder, history, random);
  for (const [what, count] of [
    ["archive", 6],
    ["backup", 4],
  ] as const) {
    const files = filesIn(join(folder.path, what));
    // The files depend on timing, so a small sample may hit only bytes that no restore needs.
    let named = 0;
    for (let round = 0; round < 5 && named === 0; round++) ({ named } = await trials.run(what, files, count));
    assert.ok(named > 0, what);
  }
});
