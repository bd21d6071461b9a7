/**
 * Goal: the benchmarks that depend on the product template, and on how a part is started, still give figures. Method: each command at a
 * tiny size, where no figure is held against a target.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../bench/lib/harness.ts";
import type { PartsResults } from "../../bench/lib/parts-table.ts";
import type { SavedReadings } from "../../bench/lib/readings.ts";
import { Started } from "../lib/started.ts";

const [folder] = temporaryFolder(tmpdir());

async function resultsOf(command: string, ...more: string[]) {
  const file = join(folder, "results.json");
  const args = ["--import", "./scripts/register.mjs", ...command.split(" "), ...more, "--save", file];
  // Under a test runner, the nodes would audit every turn.
  const options = { cwd: new URL("../..", import.meta.url), env: { ...process.env, NODE_TEST_CONTEXT: undefined } };
  const { code, stdout, stderr } = await new Started(spawn(process.execPath, args, options)).ended;
  assert.equal(code, 0, stdout + stderr);
  return JSON.parse(readFileSync(file, "utf8"));
}

test("the benchmark of logins starts the template's server", async () => {
  const { readings }: SavedReadings = await resultsOf("bench/login/main.ts --users 200 --restart-users 10 --rounds 1");
  assert.equal(readings.filter(({ value }) => value > 0).length, 8);
});

test("the benchmark of parts counts syncs under each load", { skip: process.platform !== "linux" }, async () => {
  const { rows }: PartsResults = await resultsOf("bench/parts.ts --runs 1 --ms 1000 --data", folder);
  assert.equal(rows.filter(({ runs }) => runs[0]!.syncsPerTurn > 0).length, 12);
});
