/**
 * Goal: a node whose log is in a database keeps every promise, whoever owns the log, and a former owner answers nothing. Method: whole nodes and
 * the code of production on two simulated servers. That these worlds find what they are for is shown by
 * `npm run campaign -- mutants --only fence,believed,lease,claim,answers-before`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "#maceken/sim/sim.js";
import { firstSeedOf } from "../lib/seed.ts";
import { onlyStandbys, replicated } from "./database/replicated-logs.ts";
import { tellers } from "./worlds.ts";

const seeds = 12;

test("F41: a node continues elsewhere with every durable turn, whatever happens to owners and servers", async (t) => {
  const counts: Record<string, number> = {};
  const options = { ...replicated(counts), seed: firstSeedOf(seeds), seeds, shrink: false };
  const { violation, figures } = await simulate(tellers(), options);
  assert.equal(violation && `seed ${violation.seed}: ${violation.property}: ${violation.what}`, undefined);
  t.diagnostic(JSON.stringify({ turns: figures.turns, crashes: figures.crashes, ...counts }));
  const nodes = 2 * seeds;
  assert.ok(counts["a log has a new owner"]! > 1.5 * nodes, "logs are taken over");
});

test("a standby takes over in less than two seconds when the owner is lost", async () => {
  const { violation } = await simulate(tellers(), {
    ...onlyStandbys({}),
    seed: firstSeedOf(3),
    seeds: 3,
    shrink: false,
  });
  assert.equal(violation && `seed ${violation.seed}: ${violation.property}: ${violation.what}`, undefined);
});

test("a seed does the same when it is run again", async () => {
  const [first, again] = [1, 2].map(() => simulate(tellers(5), { ...replicated(), seed: 3, seeds: 1 }));
  assert.equal((await first!).traceHash, (await again!).traceHash);
});
