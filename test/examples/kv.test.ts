/** The key-value store of eight processes keeps what it was given while they are killed. Starting them takes ten seconds of a processor: only with MACEKEN_EFFORT. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { startProgram } from "../lib/processes.ts";
import { seed } from "../lib/seed.ts";

const isLong = Number(process.env["MACEKEN_EFFORT"] ?? 1) > 1;

test("every answer is right while processes are killed", { skip: !isLong && "only with MACEKEN_EFFORT" }, async () => {
  const program = ["--import", "maceken/register", "examples/kv/main.ts"];
  const options = ["--seconds", "5", "--gap-ms", "500", "--seed", `${seed}`];
  const { code, stdout, stderr } = await startProgram([...program, ...options], { cwd: repository }).ended;
  const output = stdout + stderr;
  assert.equal(code, 0, output);
  assert.match(output, /^kv: PASS seed \d+$/m);
});
