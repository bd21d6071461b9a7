/**
 * Goal and method: a sample of `npm run campaign -- await:fuzz`, in a process of its own, because natively rejected promises that nobody awaits are errors to the
 * test runner. MACEKEN_EFFORT=20 looks longer.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { seed } from "../lib/seed.ts";
import { compare } from "./compare-program.ts";
import { randomProgram } from "./random-program.ts";

const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);
const programs = effort > 1 ? 12 * effort : 4;

test(`${programs} random programs do the same natively and in turns`, (t) => {
  const options = ["--programs", String(programs), "--seed", String(seed)];
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ["--import", "./scripts/register.mjs", "test/async/await-fuzz.ts", ...options],
    { cwd: repository, encoding: "utf8" },
  );
  t.diagnostic(stdout.split("\n")[0]!);
  assert.equal(status, 0, stdout + stderr);
  assert.match(stdout, /PASS/);
});

test("a block with `await using` closes its resource after an edit, also if an inner one was never entered", async () => {
  assert.equal(await compare(randomProgram(1541104936 + 653), "edit"), undefined);
});
