/**
 * Goal: sleep, crashes and parts are invisible to a program. Method: a fixed sample of generated programs runs on all twins.
 * `npm run campaign -- programs:twin` tries new seeds.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeedOf } from "../../lib/seed.ts";
import { drawProgram } from "./draw.ts";
import { runTwins } from "./run.ts";

const seeds = 2 * Number(process.env["MACEKEN_EFFORT"] ?? 1);
const first = firstSeedOf(seeds);
const last = first + seeds - 1;

test(`the twins of the seeds ${first} to ${last} agree with each other and with the model`, async () => {
  for (let seed = first; seed <= last; seed++) {
    const { violations } = await runTwins(drawProgram(seed));
    assert.deepEqual(violations, [], `npm run campaign -- programs:twin --seed ${seed} --seeds 1`);
  }
});

test("the twins differ in how often a key is restarted, so they do sleep and crash", async () => {
  const kill = { atMs: 0, machine: 0, operations: 0, losesPower: false };
  const request = { op: "request", to: "b/items/1", via: "make", body: [{ op: "restless" }] } as const;
  const { violations, observations } = await runTwins({
    seed: 1,
    watched: [],
    history: [request, { ...request, kill }],
  });
  const restarts = Array.from(observations.values(), (all) => all.find(({ what }) => what.includes("restarts"))!.lines);
  assert.deepEqual(violations, []);
  assert.deepEqual(
    restarts.map(([count]) => count !== "0"),
    [false, true, true, true],
  );
});

test("the second run of a turn does not wait for the disk, if the first one has used volatile fields", async () => {
  const { violations } = await runTwins({
    seed: 4301,
    watched: [],
    history: [
      { op: "request", to: "b", via: "make", body: [] },
      { op: "request", to: "b/tasks/2", via: "make", body: [] },
      { op: "audit" },
      { op: "request", to: "b", via: "later", body: [], other: [] },
      { op: "request", to: "b/items/3", via: "make", body: [] },
      {
        op: "request",
        to: "b",
        via: "later",
        body: [],
        other: [
          {
            op: "hold",
            n: 5,
            body: [
              {
                op: "make",
                to: "/tasks/2",
                body: [{ op: "make", to: "back", body: [{ op: "freeze" }, { op: "refuse" }] }],
              },
            ],
          },
        ],
      },
    ],
  });
  assert.deepEqual(violations, []);
});

test("a job does not go on if the turn that resolves its event also erases its key or its owner", async () => {
  const erase = { op: "erase" } as const;
  const history = [erase, { op: "make", to: "", body: [erase] } as const].flatMap((last) => [
    { op: "request", to: "b/items/1", via: "make", body: [{ op: "job", n: 0 }] } as const,
    { op: "request", to: "b/items/1", via: "make", body: [{ op: "release" }, last] } as const,
  ]);
  const { violations } = await runTwins({ seed: 5269, watched: [], history });
  assert.deepEqual(violations, []);
});
