/**
 * Goal and method: those of orders.test.ts, with more and larger programs, and more runs of each. `MACEKEN_PROGRAMS=1000-2000` names
 * other seeds.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compare, Tally } from "./compare.ts";
import { drawFairProgram, drawProgram, stepKinds } from "./programs.ts";

const [first, end] = (process.env["MACEKEN_PROGRAMS"] ?? "38-188").split("-").map(Number) as [number, number];

test(`programs from the seeds ${first} to ${end - 1}`, { timeout: Infinity }, async (context) => {
  const tally = new Tally();
  for (let seed = first; seed < end; seed++)
    await compare(drawProgram(seed), seed, { mostStates: 300, kernelRuns: 15, simulations: 5 }, tally);
  context.diagnostic(String(tally));
  const unused = [...stepKinds, "keyed", "by a volatile field", "by restarted()"].filter(
    (each) => !tally.used.has(each),
  );
  // Drawn programs with `Promise.all` are mostly too large; orders.test.ts has one.
  if (end - first >= 100)
    assert.deepEqual(
      unused.filter((each) => each !== "effects"),
      [],
    );
});

test(`programs with several owners from the seeds ${first} to ${end - 1}`, { timeout: Infinity }, async (context) => {
  const tally = new Tally();
  for (let seed = first; seed < end; seed++)
    await compare(drawFairProgram(seed), seed, { mostStates: 300, kernelRuns: 5, simulations: 3 }, tally);
  context.diagnostic(String(tally));
  assert.ok(tally.programs > tally.tooLarge, String(tally));
});
