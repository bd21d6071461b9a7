/**
 * Goal: Pastry's leaf sets become right whoever joins, departs or is wrongly taken for gone, and each key has one node that is responsible.
 * Method: every order of turns of small rings; larger ones in the simulator, with crashes and with nodes that never come back, against a
 * sorted list. MACEKEN_EFFORT=10 explores larger rings, and plants a mistake.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app } from "maceken";
import { check, violationInWords, type WorldDefinition } from "maceken/check";
import { call, eventuallyAlways, simulate, world, type SimulateOptions } from "maceken/sim";
import {
  foundersOf,
  Pastry,
  type Acquaintances,
  type OverlayApi,
  type PastryApi,
  type PastryOptions,
  type Place,
} from "maceken/services";
import { NarrowPastry, pastryWorld, wrongLeaves } from "./pastry-world.ts";
import { pastryKind, ringWorld, summary } from "./ring-world.ts";

const isThorough = Number(process.env["MACEKEN_EFFORT"] ?? 1) >= 10;
const periodic = { periodMs: 1_000 };

async function holds(definition: WorldDefinition) {
  const { end, violation } = await check(definition);
  assert.equal(end, "complete", violation && violationInWords(violation));
}

test("every order of two joins next to each other, and of a lookup between them", () =>
  holds(
    pastryWorld({
      nodes: 4,
      founders: [0, 3],
      joins: [
        [1, 0],
        [2, 0],
      ],
      lookups: [[3, 1]],
    }),
  ));

test("every order of a join and a departure, with neighbours that are asked again and again", () =>
  holds(pastryWorld({ nodes: 3, founders: [0, 2], joins: [[1, 0]], departures: [0], options: periodic, asking: 1 })));

test("nodes that take each other for gone, all at once, come together again", () =>
  holds(
    pastryWorld({
      nodes: 3,
      founders: [0, 1, 2],
      verdicts: [
        [0, 1],
        [0, 2],
        [1, 0],
        [2, 0],
      ],
    }),
  ));

test("a node joins and stays, even if every answer may come after it was given up", () =>
  holds(pastryWorld({ nodes: 2, founders: [0], joins: [[1, 0]], options: { goneAfterMs: 1_000 }, messages: 2 })));

test("nodes that know one neighbour each come to know all", () =>
  holds(
    pastryWorld({
      make: (options) => new NarrowPastry(options),
      nodes: 3,
      founders: [0, 1, 2],
      options: periodic,
      asking: 1,
    }),
  ));

test("without asking again, a departure at the wrong time is never noticed, and the checker finds it", async () => {
  const { violation } = await check(
    pastryWorld({
      nodes: 3,
      founders: [0],
      joins: [
        [1, 0],
        [2, 0],
      ],
      departures: [1],
    }),
  );
  assert.equal(violation?.property, "one member is responsible for each key");
});

test("larger rings, in every order", { skip: !isThorough }, async () => {
  await holds(
    pastryWorld({ nodes: 4, founders: [0, 1, 2, 3], departures: [1], options: { ...periodic, side: 1 }, asking: 1 }),
  );
  await holds(
    pastryWorld({
      nodes: 5,
      founders: [0, 4],
      joins: [
        [1, 0],
        [2, 4],
        [3, 0],
      ],
    }),
  );
  await holds(
    pastryWorld({
      nodes: 3,
      founders: [0],
      joins: [
        [1, 0],
        [2, 0],
      ],
      departures: [1],
      options: periodic,
      asking: 2,
    }),
  );
});

test("two hundred nodes, of which ten join: every lookup ends with the right node, whatever crashes, after about log16 N hops", async () => {
  const { definition, hops } = ringWorld(pastryKind({ goneAfterMs: Infinity }), {
    nodes: 200,
    founders: 190,
    lookups: 100,
    clients: 50,
  });
  const { violation, figures } = await simulate(definition, {
    seeds: 1,
    seed: 7,
    maxFaults: 60,
    faultyMs: 12_000,
    reference: false,
    audit: "off",
    shrink: false,
    connects: "when needed",
  });
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}`);
  assert.ok(figures.crashes > 5, `${figures.crashes} crashes`);
  const { mean, p99 } = summary(hops);
  assert.ok(mean < Math.log2(200) / 4 + 0.5 && p99 <= 4, `${mean} ${p99}`);
});

/** Two nodes join, and nobody waits for long. */
async function simulateRing(make: (options: PastryOptions) => Pastry, options: SimulateOptions) {
  const names = Array.from({ length: 12 }, (_, at) => `n${at}`);
  const founders = foundersOf(names.slice(2));
  const side = 3;
  const definition = world({
    nodes: Object.fromEntries(
      names.map((name) => [
        name,
        app({ version: 1 }).service("overlay", () =>
          make({ founders, side, periodMs: 1_000, tableMs: 4_000, goneAfterMs: 3_000 }),
        ),
      ]),
    ),
    clients: Object.fromEntries(
      names.slice(0, 2).map((name, at) => [`join ${name}`, [call<OverlayApi>(`${name}/overlay`).join(names[2 + at]!)]]),
    ),
    properties: [
      eventuallyAlways("leaf sets become right", (view) => wrongLeaves(view, side) ?? true),
      eventuallyAlways("who knows a node that is there has joined", (view) =>
        [0, 1].every(
          (at) =>
            (view.service<Pastry>(`${names[at]!}/overlay`)?.isMember ?? true) ||
            view.service(`${names[2 + at]!}/overlay`) === undefined,
        ),
      ),
    ],
  });
  return simulate(definition, {
    faultyMs: 15_000,
    settleMs: 60_000,
    reference: false,
    audit: "off",
    shrink: false,
    connects: "when needed",
    ...options,
  });
}

test("nodes that vanish, and partitions that last longer than anybody waits: who is left comes together again", async () => {
  const {
    violation,
    figures: { faults },
  } = await simulateRing((options) => new Pastry(options), {
    seeds: 2,
    faults: ["partition", "departure"],
    maxFaults: 8,
  });
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`);
  assert.ok(faults.partition! > 1 && faults.departure! > 0, JSON.stringify(faults));
});

/** Believes what it is told of nodes that have not spoken for themselves. */
class CredulousPastry extends Pastry {
  protected override answered(kind: string, place: Place<PastryApi>, answer: unknown) {
    for (const each of (answer as Acquaintances | undefined)?.leaves ?? []) this.leaves.add(each);
    super.answered(kind, place, answer);
  }
}

test("nodes that believe what they are told hand one that has vanished around for ever, and that is found", {
  skip: !isThorough,
}, async () => {
  const { violation } = await simulateRing((options) => new CredulousPastry(options), {
    seeds: 3,
    faults: ["departure"],
    maxFaults: 3,
  });
  assert.equal(violation?.property, "leaf sets become right");
});
