/** Sleep sets pass over transitions, never over states: random worlds have as many states with them as without. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref } from "#maceken/index.js";
import { call, check, eventuallyAlways, world } from "#maceken/check/check.js";
import { seededChance } from "#maceken/sim/time/choices.js";
import { seed } from "../lib/seed.ts";
import { script, Scripted } from "../lib/services.ts";

/** What a message makes its node do: each part is a send to a node, a timer, a message to itself, or a step of a counter. */
interface Part {
  readonly kind: "send" | "timer" | "self" | "count" | "ask";
  readonly to: string;
  readonly next: Plan;
}
type Plan = readonly Part[];

const act: number = script((self, plan: Plan) => {
  for (const { kind, to, next } of plan) {
    if (kind === "send") ref<Scripted>(`${to}/actor`).run(act, next);
    else if (kind === "ask") self.turn.when(ref<Scripted>(`${to}/actor`).run(act, next), self.onOutcome, answered);
    else if (kind === "timer") self.turn.schedule(self.run, next.length * 10 + 1, act, next);
    else if (kind === "self") self.turn.send(self.run, act, next);
    else self.kept = (self.kept * 2 + 1) % 7;
  }
});
const answered = script((self) => (self.kept = (self.kept + 3) % 7));
const actorApp = app({ version: 1 }).service("actor", () => new Scripted(0));
const names = ["a", "b", "c"];

function randomPlan(chance: (options: number) => number, depth: number): Plan {
  const kinds = depth === 0 ? (["count"] as const) : (["send", "timer", "self", "count", "ask"] as const);
  return Array.from({ length: 1 + chance(depth > 1 ? 3 : 2) }, () => ({
    kind: kinds[chance(kinds.length)]!,
    to: names[chance(3)]!,
    next: depth === 0 ? [] : randomPlan(chance, depth - 1),
  }));
}

test(`random worlds have as many states with sleep sets as without, seed ${seed}`, async (t) => {
  const sums = { states: 0, all: 0, awake: 0 };
  for (let number = 0; number < 12; number++) {
    const chance = seededChance(seed + number);
    const clients = Object.fromEntries(
      ["x", "y"].map((client) => [
        client,
        [
          call<Scripted>(`${names[chance(3)]!}/actor`).run(act, randomPlan(chance, 2)),
          call<Scripted>(`${names[chance(3)]!}/actor`).run(act, randomPlan(chance, 1)),
        ],
      ]),
    );
    const nodes = { a: actorApp, b: actorApp, c: actorApp };
    const bounds = { maxStates: 30_000 };
    const awake = await check(
      world({ nodes, clients, properties: [eventuallyAlways("anything", () => true)] }),
      bounds,
    );
    if (awake.end !== "complete") continue;
    const asleep = await check(world({ nodes, clients }), bounds);
    assert.deepEqual(
      [asleep.states, asleep.depth, asleep.end],
      [awake.states, awake.depth, "complete"],
      `world ${number}`,
    );
    assert.ok(asleep.transitions <= awake.transitions);
    sums.states += awake.states;
    sums.all += awake.transitions;
    sums.awake += asleep.transitions;
  }
  t.diagnostic(`${sums.states} states, ${sums.all} transitions, ${sums.awake} of them made`);
  assert.ok(sums.states > 2_000 && sums.awake < sums.all);
});
