/** The key-value store of eight processes keeps what it was given while they are killed. Starting them takes ten seconds of a processor: only with MACEKEN_EFFORT. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { seed } from "../lib/seed.ts";

const isLong = Number(process.env["MACEKEN_EFFORT"] ?? 1) > 1;

test("every answer is right while processes are killed", { skip: !isLong && "only with MACEKEN_EFFORT" }, async () => {
  const child = spawn(
    process.execPath,
    [
      "--import",
      "maceken/register",
      "examples/kv/main.ts",
      "--seconds",
      "5",
      "--gap-ms",
      "500",
      "--seed",
      String(seed),
    ],
    { cwd: repository, stdio: ["ignore", "pipe", "inherit"] },
  );
  let output = "";
  child.stdout.on("data", (text: Buffer) => (output += String(text)));
  const code = await new Promise((resolve) => child.on("exit", resolve));
  assert.equal(code, 0, output);
  assert.match(output, /^kv: PASS seed \d+$/m);
});
