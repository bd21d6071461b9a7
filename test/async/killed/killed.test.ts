/**
 * Goal: a handler of thirty awaits ends as if nothing had been, though its process is killed with SIGKILL again and again on the way, and each call that it makes happens once.
 * Method: a real process that kills itself when the log holds one more step of the handler; every fifth step here, each with MACEKEN_EFFORT=5.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { scratchDirectory } from "../../lib/scratch.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);
const script = join(root, "test/async/killed/node.ts");

interface Ended {
  readonly signal: string | null;
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A run takes a second of the processor: the limit is for one that hangs, on a machine that does much else. */
function runNode(data: string, steps: number): Ended {
  const args = ["--import", "maceken/register", script, JSON.stringify({ data, steps })];
  return spawnSync(process.execPath, args, { cwd: root, encoding: "utf8", timeout: 400_000 });
}

function answerOf({ signal, status, stdout, stderr }: Ended): {
  readonly outcome: { readonly value: string[] };
  readonly asked: number;
} {
  assert.deepEqual({ signal, status }, { signal: null, status: 0 }, `${signal ?? status}: ${stderr}`);
  return JSON.parse(stdout);
}

test("a handler of thirty awaits survives a SIGKILL after each", (t) => {
  const directory = scratchDirectory("killed");
  const expected = answerOf(runNode(join(directory, "undisturbed"), 0));
  assert.deepEqual([expected.outcome.value.length, expected.asked], [31, 18]);
  const next = () => runNode(join(directory, "killed"), Math.max(1, Math.round(5 / effort)));
  let kills = 0;
  let ended = next();
  for (; ended.signal === "SIGKILL"; ended = next()) kills++;
  assert.deepEqual(answerOf(ended), expected);
  assert.ok(kills >= 5, `${kills} kills`);
  t.diagnostic(`${kills} kills`);
});
