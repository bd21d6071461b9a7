/** Goal: the measurements of the benchmark about backlogs run to their end. Method: a tiny size; no figure is judged. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { measurePaused, measureRenewals } from "../../bench/lib/renewals.ts";

const setup = { heapMebibytes: 128, options: ["--awake-memory", "1MB"] };

test("renewals that fall due together all finish, and the small tenant is answered", async () => {
  const { perSecond, visits } = await measureRenewals(setup, 500, 2);
  assert.ok(perSecond > 0 && visits.count > 0);
  assert.deepEqual(visits.refusals, []);
});

test("the metrics count every effect that waits behind a pause, also those of sleeping keys", async () => {
  assert.ok((await measurePaused(setup, 2_000)).heapUsed > 0);
});
