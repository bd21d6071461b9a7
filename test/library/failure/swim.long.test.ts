/**
 * Goal: who does not come back is found by all that remain, nobody else is, and a wrong verdict is mended everywhere. Method: worlds in the
 * simulator, which knows who has departed; every order of turns among few nodes, with a mistake planted.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Service, type Messages } from "maceken";
import { check, violationInWords } from "maceken/check";
import {
  call,
  eventuallyAlways,
  simulate,
  world,
  type SimulateOptions,
  type WorldDefinition,
  type WorldOptions,
} from "maceken/sim";
import { Chord, foundersOf, Swim, type MemberNews, type SwimApi } from "maceken/services";
import { Relay } from "../../lib/services.ts";
import { TestWorld } from "../../lib/test-world.ts";
import {
  accuracy,
  agreement,
  alone,
  group,
  Load,
  namesOf,
  oneAtATime,
  present,
  swimOf,
  witnessed,
} from "./swim-world.ts";
import type { Witness } from "./witness.ts";

const effort = Number(process.env.MACEKEN_EFFORT ?? 1);

async function holds(definition: WorldDefinition, options: SimulateOptions) {
  const { violation, figures } = await simulate(definition, { shrink: false, ...options });
  assert.ok(violation === undefined, violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`);
  return figures;
}

test("who departs is found by all that remain; who crashes, sleeps or is cut off for a while is not", async () => {
  // News take longer among more nodes.
  const [nodes, goneAfterMs] = effort === 1 ? ([16, 8_000] as const) : ([200, 20_000] as const);
  const definition = group(nodes, { periodMs: 1_000, goneAfterMs }, [agreement, accuracy]);
  const { faults } = await holds(definition, {
    seeds: 1,
    seed: 8,
    faultyMs: 3_000,
    maxFaults: 30,
    faults: ["departure", "crash", "pause", "suspend", "partition", "slow link", "slow disk"],
    reference: false,
    audit: "off",
    connects: "when needed",
  });
  assert.ok(faults.departure! > 0 && faults.crash! > 0 && faults.partition! > 0, JSON.stringify(faults));
});

test("a verdict that was wrong is mended everywhere", async () => {
  const told: string[] = [];
  await holds(group(5, { periodMs: 200, goneAfterMs: 400 }, [agreement]), {
    seeds: effort,
    seed: 8,
    faultyMs: 6_000,
    maxFaults: 6,
    faults: ["pause", "partition", "crash"],
    onTrace: ({ what }) => void (/: back n/.test(what) && told.push(what)),
  });
  assert.ok(told.length > 0, "a wrong verdict fell");
});

test("a node that some cannot reach is not taken for gone: it hears of it through the others", async () => {
  const { faults } = await holds(group(4, { periodMs: 500, goneAfterMs: 6_000 }, [agreement, accuracy]), {
    seeds: 1,
    seed: 9,
    faultyMs: 60_000,
    maxFaults: 4,
    faults: ["one-way partition"],
    reference: false,
  });
  assert.equal(faults["one-way partition"], 3, "each for nine seconds or more");
});

test("who knows one member becomes known to all, and who leaves is gone at once", async () => {
  const names = namesOf(7);
  const knownTo = (name: string): string[] => (name === "n0" ? [] : [names[Math.floor(names.indexOf(name) / 2)]!]);
  const introduced = eventuallyAlways("each is told of whom it did not know", (view) => {
    const there = present(view);
    const isTold = (name: string, other: string): boolean =>
      view
        .service<Witness>(`${name}/witness`)!
        .told.some((what) => what === `joined ${other}` || what === `back ${other}`);
    return there.every((name) =>
      there.every((other) => other === name || knownTo(name).includes(other) || isTold(name, other)),
    );
  });
  const definition = world({
    nodes: Object.fromEntries(
      names.map((name) => [name, witnessed(() => new Swim({ periodMs: 1_000, known: knownTo(name) }))]),
    ),
    clients: {
      operator: [call<Swim>("n1/swim").leave(), call<Swim>("n2/swim").leave(), call<Swim>("n2/swim").join("n5")],
    },
    properties: [agreement, introduced],
  });
  await holds(definition, { seeds: effort, faultyMs: 3_000 });
});

test("the load of a node is the same in any group: one ping in a period, which tells of the one who sends it", async () => {
  for (const nodes of [4, 16]) {
    const load = new Load();
    const { simulatedMs } = await holds(group(nodes, { periodMs: 1_000 }, [load.counted]), {
      seeds: 1,
      faults: [],
      faultyMs: 100,
      reference: false,
      audit: "off",
    });
    const periods = simulatedMs / 1_000;
    assert.ok(load.pings > 0.9 * periods && load.pings <= periods + 1, `${load.pings} pings in ${periods} periods`);
    assert.ok(load.news < 1.1 * load.pings, `${load.news} news in ${load.pings} pings`);
  }
});

test("a ring of Chord that takes nobody for gone closes after a departure, because the detector says so", async () => {
  const names = namesOf(6);
  const founders = foundersOf(names);
  const node = app({ version: 1 })
    .service("swim", () => new Swim({ known: names, periodMs: 1_000, goneAfterMs: 5_000 }))
    .service("overlay", ({ swim }) => {
      const overlay = new Chord({
        founders,
        successors: 2,
        periodMs: 2_000,
        fingerMs: Infinity,
        goneAfterMs: Infinity,
      });
      swim.register(overlay);
      return overlay;
    });
  const closed = eventuallyAlways("each knows the next that is there", (view) => {
    const there = founders.filter((each) => view.service<Chord>(`${each.node}/overlay`) !== undefined);
    const wrong = there.find(
      (each, at) => view.service<Chord>(`${each.node}/overlay`)!.successor.key !== there[(at + 1) % there.length]!.key,
    );
    return wrong === undefined || `${wrong.node} does not`;
  });
  const definition = world({ nodes: Object.fromEntries(names.map((name) => [name, node])), properties: [closed] });
  const { faults } = await holds(definition, {
    seeds: 1,
    seed: 2,
    faultyMs: 3_000,
    maxFaults: 1,
    faults: ["departure"],
    reference: false,
  });
  assert.equal(faults.departure, 1);
});

test("a node to which there is no room to send anything is away like any other", () => {
  const test = new TestWorld();
  const ann = test.node(
    "ann",
    app({ version: 1 })
      .service("swim", () => new Swim({ known: pair, periodMs: 1_000, goneAfterMs: 3_000 }))
      .service("relay", () => new Relay()),
    ["ben"],
    { outboxQuotaBytes: 400 },
  );
  while (ann.call("relay.tell", ["ben/flood.pour"]).ok);
  assert.equal(ann.service<Swim>("swim").newsOf("ben")!.standing, "alive");
  test.pass(10_000);
  assert.ok(ann.service<Swim>("swim").isGone("ben"));
});

test("who is suspected again and again has answered each time", () => {
  /** Speaks SWIM, and says what it is told to say. */
  class Gossip extends Service {
    static readonly messages: Messages<Gossip> = { ping: true, suspect: true };
    ping(): readonly MemberNews[] {
      return [];
    }
    suspect(node: string, incarnation: number) {
      ref<SwimApi>("ann/swim").ping([{ node: ref<SwimApi>(`${node}/swim`), standing: "suspected", incarnation }], 3);
    }
  }
  const test = new TestWorld();
  const ann = test.node(
    "ann",
    app({ version: 1 }).service("swim", () => new Swim({ known: trio, periodMs: 1_000, goneAfterMs: 4_000 })),
    ["ben", "cem"],
  );
  const cem = test.node(
    "cem",
    app({ version: 1 }).service("swim", () => new Gossip()),
    ["ann"],
  );
  const swim = ann.service<Swim>("swim");
  for (let incarnation = 1; incarnation < 10; incarnation++) {
    cem.call("swim.suspect", ["ben", incarnation]);
    test.pass(1_500);
    assert.equal(swim.newsOf("ben")!.standing, "suspected");
  }
  test.pass(5_000);
  assert.ok(swim.isGone("ben"));
});

const pair = ["ann", "ben"];
const trio = [...pair, "cem"];

/** Verdicts fall at any time, all of them wrong: time is nothing but order here. `mostMessages` under way at once. */
function smallWorld(
  names: readonly string[],
  make: () => Swim,
  mostMessages = Infinity,
  clients: WorldOptions["clients"] = {},
): WorldDefinition {
  return world({
    nodes: Object.fromEntries(names.map((name) => [name, alone(make)])),
    properties: [oneAtATime, agreement],
    clients,
    constraint: (view) =>
      view.messages.length <= mostMessages && names.every((name) => swimOf(view, name)!.newsOf(name)!.incarnation <= 1),
  });
}

test("every order of turns of three nodes, one message after the other: whoever is taken for gone when, all are members in the end", async () => {
  const operator = [call<Swim>("ann/swim").declareGone("ben")];
  const { end, violation } = await check(
    smallWorld(trio, () => new Swim({ known: trio, periodMs: 1_000, goneAfterMs: 1_000 }), 1, { operator }),
  );
  assert.equal(end, "complete", violation && violationInWords(violation));
});

test("every order of turns of two nodes", async () => {
  const { end, violation } = await check(
    smallWorld(pair, () => new Swim({ known: pair, periodMs: 1_000, goneAfterMs: 1_000 })),
  );
  assert.equal(end, "complete", violation && violationInWords(violation));
});

/** Nobody hears what is said of himself. */
class Discreet extends Swim {
  override ping(news: readonly MemberNews[], members: number): readonly MemberNews[] {
    const without = (list: readonly MemberNews[], node: string) =>
      list.filter((each) => each.node.address !== `${node}/swim`);
    return without(super.ping(without(news, ref(this).address.split("/")[0]!), members), this.turn.sender.name!);
  }
}

test("nodes that cannot answer for themselves stay gone, and that is found", async () => {
  const { violation } = await check(
    smallWorld(pair, () => new Discreet({ known: pair, periodMs: 1_000, goneAfterMs: 1_000 }), 1),
  );
  assert.equal(violation?.property, agreement.name);
});
