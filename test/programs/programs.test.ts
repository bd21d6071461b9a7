/** Goal: no repaired fault returns. Method: the shrunk programs that have found faults, and one generated program. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { drawProgram } from "./draw.ts";
import { found } from "./found.ts";
import { formatProgram } from "./program.ts";
import { runProgram } from "./run.ts";
import { shrink, simplerPrograms } from "./shrink.ts";

for (const [title, program] of Object.entries(found))
  test(title, async () => {
    const { violations } = await runProgram(program);
    assert.deepEqual(violations, [], `npm run campaign -- programs --program '${formatProgram(program)}'`);
  });

test("a message runs at once although the waking of its key fills the write buffer", async () => {
  const { violations, flushes } = await runProgram({
    seed: 1052,
    parts: 1,
    sleep: "idle",
    holds: false,
    nightMs: 15_000,
    limits: { awakeBytes: 5_000, pinnedBytes: 8_000 },
    born: [],
    history: [
      { op: "upgrade", isClean: false },
      { op: "backlog", of: "messages", isShort: false },
    ],
    effects: {},
    recordsKeys: true,
  });
  assert.deepEqual(violations, []);
  assert.ok(flushes < 100, `a key that wakes and falls asleep in turn causes over 1,000 flushes: ${flushes}`);
});

test("a program takes the same course each time", async () => {
  const [first, second] = [await runProgram(drawProgram(1)), await runProgram(drawProgram(1))];
  assert.ok(first.ledger.entries.length > 50);
  assert.deepEqual(first.violations, []);
  assert.deepEqual(second.ledger.entries, first.ledger.entries);
});

test("shrinking leaves only what a failure needs", async () => {
  const fails = async (program: object) => /op:"sleep"/.test(formatProgram(program));
  let seed = 1;
  while (!(await fails(drawProgram(seed)))) seed++;
  const short = await shrink(drawProgram(seed), simplerPrograms, fails);
  assert.deepEqual([short.parts, short.sleep, short.limits, short.history.length], [1, "never", {}, 1]);
  assert.equal(formatProgram(short).match(/op:"sleep"/g)!.length, 1);
});
