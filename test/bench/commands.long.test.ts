/**
 * Goal: the benchmarks of the product template and of workflows still give figures. Method: each command at a
 * tiny size, where no figure is held against a limit.
 */
import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { temporaryFolder } from "../../bench/lib/harness.ts";
import type { SavedReadings } from "../../bench/lib/readings.ts";
import { runBenchmark } from "./run-benchmark.ts";

const [folder] = temporaryFolder(tmpdir());
const skip = process.platform !== "linux";

test("the benchmark of logins starts the template's server", { skip }, async () => {
  const { saved } = await runBenchmark<SavedReadings>(
    folder,
    "bench/login/main.ts --users 200 --restart-users 10 --rounds 1",
  );
  assert.equal(saved.readings.filter(({ value }) => value > 0).length, 9);
});

test("each workflow gives the right answers and counts, with and without a history", { skip }, async () => {
  const { saved } = await runBenchmark<SavedReadings>(folder, "bench/workflows.ts --starts 1 --rounds 1 --warm 103");
  assert.equal(saved.readings.filter(({ value }) => value > 0).length, 9);
});
