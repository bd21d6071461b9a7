/**
 * Goal: what was put is got, wherever it is asked, whoever joins and departs, and what was removed stays removed. Method: every order of turns
 * of small worlds, in which nodes learn of each other at any time; larger ones over real overlays in the simulator, against a plain Map.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check, violationInWords } from "maceken/check";
import { app } from "maceken";
import { call, linearizable, simulate, world, type SimulateOptions } from "maceken/sim";
import { Chord, Dht, foundersOf, type HashTable } from "maceken/services";
import { dhtWorld, type DhtWorldOptions } from "./dht-world.ts";
import { tableWorld, type MakeOverlay, type TableWorldOptions } from "./table-world.ts";

const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);

const worlds: Record<string, DhtWorldOptions> = {
  "a node joins": {
    nodes: "xa",
    founders: "a",
    told: [["x: xa"], ["a: xa"]],
    writes: ["a"],
    reads: ["x", "a"],
    replicas: 2,
  },
  "the owner says farewell": {
    nodes: "abc",
    founders: "abc",
    told: [["a: bc"], ["b: bc"], ["c: bc"]],
    writes: ["a"],
    reads: ["b"],
    replicas: 2,
  },
  "a node takes the owner for gone, and takes it back": {
    nodes: "ab",
    founders: "ab",
    told: [["b: b", "b: ab"]],
    writes: ["a"],
    reads: ["b"],
    replicas: 2,
    leaseMs: 0,
  },
};

for (const [name, options] of Object.entries(worlds)) {
  test(`every order of turns while ${name}`, async () => {
    const { end, violation } = await check(dhtWorld(options));
    assert.equal(end, "complete", violation && violationInWords(violation));
  });
}

/** The copy takes the owner for gone, which goes on, and learns later that it was wrong. */
const wrongVerdict: DhtWorldOptions = {
  nodes: "ab",
  founders: "ab",
  told: [["b: b"]],
  writes: ["a", "b"],
  reads: ["a"],
  replicas: 2,
  leaseMs: 0,
};

test("an owner that was taken for gone reads nothing that is not true any more, if it asks its copies", async () => {
  const { end, violation } = await check(dhtWorld(wrongVerdict));
  assert.equal(end, "complete", violation && violationInWords(violation));
});

test("if it never asks, that is found", async () => {
  const { violation } = await check(dhtWorld({ ...wrongVerdict, leaseMs: Number.POSITIVE_INFINITY }));
  assert.match(violation === undefined ? "holds" : violationInWords(violation), /read 1, but write 2 was over before/);
});

const overlays: Record<string, MakeOverlay> = {
  Chord: (founders) => new Chord({ founders, periodMs: 2_000, fingerMs: 2_000, goneAfterMs: 10_000 }),
};

async function holds(make: MakeOverlay, options: TableWorldOptions, simulated: SimulateOptions) {
  const { violation, figures } = await simulate(tableWorld(make, options), {
    reference: false,
    audit: "off",
    shrink: false,
    connects: "when needed",
    seeds: effort,
    ...simulated,
  });
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`);
  return figures;
}

for (const [name, make] of Object.entries(overlays)) {
  test(`over ${name}, nodes join and say farewell while others crash: every answer is a plain Map's`, async () => {
    const { crashes } = await holds(
      make,
      { nodes: 12, joining: 2, departing: 1, clients: 5, callsEach: 10, dht: { partitions: 24 } },
      { seed: 3, maxFaults: 20, faults: ["crash", "power loss", "reset"], faultyMs: 8_000 },
    );
    assert.ok(crashes > 0);
  });

  test(`over ${name}, the same with 150 nodes`, { skip: effort === 1 && "only with MACEKEN_EFFORT" }, async () => {
    const { crashes } = await holds(
      make,
      { nodes: 150, joining: 5, departing: 5, clients: 60, callsEach: 10, dht: { partitions: 600 } },
      { seeds: 1, seed: 7, maxFaults: 100, faultyMs: 20_000 },
    );
    assert.ok(crashes > 5);
  });

  test(`over ${name}, two nodes vanish: nothing that was answered is lost`, async () => {
    const { faults } = await holds(
      make,
      {
        nodes: 12,
        clients: 5,
        callsEach: 12,
        mayVanish: true,
        dht: { partitions: 24, leaseMs: 3_000, retryMs: 5_000 },
      },
      { seed: 2, maxFaults: 2, faults: ["departure"], faultyMs: 5_000 },
    );
    assert.ok(faults.departure! > 0);
  });
}

test("clients that write and read the same keys at once are answered as by one Map, whatever crashes", async () => {
  const names = ["a", "b", "c", "d", "e"];
  const node = app({ version: 1 })
    .service("overlay", () => new Chord({ founders: foundersOf(names) }))
    .service("table", ({ overlay }) => new Dht(overlay, { partitions: 4 }));
  const calls = (client: number) =>
    Array.from({ length: 12 }, (_, at) => {
      const table = call<HashTable>(`${names[(client + at) % names.length]!}/table`);
      const key = `key ${at % 2}`;
      return at % 3 === 0 ? table.put(key, client * 100 + at) : at % 7 === 1 ? table.remove(key) : table.get(key);
    });
  const { violation } = await simulate(
    world({
      nodes: Object.fromEntries(names.map((name) => [name, node])),
      clients: { ann: calls(0), ben: calls(1), eve: calls(2) },
      properties: [
        linearizable("it is like one Map", {
          start: () => new Map<string, unknown>(),
          calls: {
            put: (map, key, value) => void map.set(key, value),
            remove: (map, key) => void map.delete(key),
            get: (map, key) => map.get(key),
          },
          part: (key) => key,
        }),
      ],
    }),
    { seeds: 5 * effort, faults: ["crash", "partition"], faultyMs: 300, reference: false, audit: "off" },
  );
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`);
});

test("nodes that take each other for the owner, because two neighbours have lost their data, do not pass a request on for ever", async () => {
  const names = Array.from({ length: 8 }, (_, at) => `n${at}`);
  const founders = foundersOf(names);
  const node = app({ version: 1 })
    .service("overlay", () => new Chord({ founders }))
    .service("store", ({ overlay }) => new Dht(overlay, { partitions: 16 }));
  const at = (place: number) => call<Dht>(`${names[place % names.length]!}/store`);
  const clients = Object.fromEntries(
    Array.from({ length: 40 }, (_, value) => [
      `client ${value}`,
      [at(value * 3).put(`key ${value}`, value), at(value * 5 + 1).get(`key ${value}`)],
    ]),
  );
  const schedule = founders
    .slice(1, 3)
    .map(({ node: lost }) => ({ kind: "lost disk", node: lost, atMs: 30_000, downMs: 1_000 }) as const);
  const { figures } = await simulate(world({ nodes: Object.fromEntries(names.map((name) => [name, node])), clients }), {
    seed: 1,
    seeds: 1,
    faults: [],
    schedule,
    faultyMs: 60_000,
    settleMs: 1_000,
    reference: false,
    audit: "off",
    shrink: false,
    connects: "when needed",
  });
  assert.ok(figures.turns < 5_000, `${figures.turns} turns for 80 requests`);
});
