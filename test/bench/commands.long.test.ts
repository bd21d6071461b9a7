/**
 * Goal: the benchmarks that depend on the product template, and on how a part is started, still give figures. Method: each command at a
 * tiny size, where no figure is held against a target.
 */
import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { temporaryFolder } from "../../bench/lib/harness.ts";
import type { PartsResults } from "../../bench/lib/parts-table.ts";
import type { SavedReadings } from "../../bench/lib/readings.ts";
import { runBenchmark } from "./run-benchmark.ts";

const [folder] = temporaryFolder(tmpdir());

test("the benchmark of logins starts the template's server", async () => {
  const { saved } = await runBenchmark<SavedReadings>(
    folder,
    "bench/login/main.ts --users 200 --restart-users 10 --rounds 1",
  );
  assert.equal(saved.readings.filter(({ value }) => value > 0).length, 8);
});

test("the benchmark of parts counts syncs under each load", { skip: process.platform !== "linux" }, async () => {
  const { saved } = await runBenchmark<PartsResults>(folder, "bench/parts.ts --runs 1 --ms 1000 --data", folder);
  assert.equal(saved.rows.filter(({ runs }) => runs[0]!.syncsPerTurn > 0).length, 12);
});
