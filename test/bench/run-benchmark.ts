/** Runs a benchmark as a process of its own, which must succeed, and returns what it has printed and saved. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Started } from "../lib/started.ts";

/** `command` is split at spaces, so paths belong into `more`. The results are saved in `folder`. */
export async function runBenchmark<Saved>(folder: string, command: string, ...more: string[]) {
  const file = join(folder, "results.json");
  const args = ["--import", "./scripts/register.mjs", ...command.split(" "), ...more, "--save", file];
  // Under a test runner, the nodes would audit every turn.
  const options = { cwd: new URL("../..", import.meta.url), env: { ...process.env, NODE_TEST_CONTEXT: undefined } };
  const { code, stdout, stderr } = await new Started(spawn(process.execPath, args, options)).ended;
  assert.equal(code, 0, stdout + stderr);
  return { stdout, saved: JSON.parse(readFileSync(file, "utf8")) as Saved };
}
