/**
 * Goal: every member delivers every broadcast once, in its origin's order, whoever joins, departs or is away, and no payload goes anywhere
 * twice while all is well. Method: every order of turns of small worlds; larger ones in the simulator, with faults.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app } from "maceken";
import { check, violationInWords } from "maceken/check";
import { call, eventuallyAlways, simulate, world, type SimulateOptions, type WorldView } from "maceken/sim";
import { HyParView, meshOf, Plumtree } from "maceken/services";
import { areTree, gossipWorld, isConnected, members, type GossipWorldOptions } from "./gossip-world.ts";
import { Listener } from "./listener.ts";

const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);

const worlds: readonly (readonly [name: string, options: GossipWorldOptions, effort?: number])[] = [
  ["three members that broadcast at once", { nodes: 3, broadcasts: { 0: 1, 1: 1, 2: 1 }, announceMs: Infinity }],
  ["one message, and members that lose patience at any time", { nodes: 3, broadcasts: { 0: 1 } }],
  ["a join", { nodes: 3, founders: 2, joins: [[2, 0]], broadcasts: { 0: 1 } }],
  ["a departure", { nodes: 3, departures: [1], broadcasts: { 0: 1 } }],
  [
    "a join and a departure",
    { nodes: 3, founders: 2, joins: [[2, 0]], departures: [1], broadcasts: { 0: 1 }, isTree: false },
  ],
  [
    "two origins, and members that lose patience at any time",
    { nodes: 3, broadcasts: { 0: 1, 1: 1 }, isTree: false },
    2,
  ],
];

for (const [name, options, least = 1] of worlds) {
  test(`every order of ${name}`, { skip: effort < least }, async () => {
    const { end, violation } = await check(gossipWorld(options));
    assert.equal(end, "complete", violation && violationInWords(violation));
  });
}

test("without messages that are kept, who joins late has not heard them, and that is found", async () => {
  const { violation } = await check(
    gossipWorld({ nodes: 3, founders: 2, joins: [[2, 0]], broadcasts: { 0: 1 }, keep: 0 }),
  );
  assert.equal(violation?.property, "every member has every message");
});

test("a mesh is connected and symmetric, and the links to first neighbours are a tree that is not deep", () => {
  for (const count of [1, 2, 3, 4, 7, 1000]) {
    const names = Array.from({ length: count }, (_, at) => `n${at}`);
    const mesh = meshOf(names);
    assert.ok(isConnected(names, (name) => mesh.get(name)!.neighbours));
    for (const name of names)
      for (const other of mesh.get(name)!.neighbours)
        assert.ok(other !== name && mesh.get(other)!.neighbours.includes(name));
    const tree = new Map(names.map((name): [string, string[]] => [name, []]));
    for (const name of names) {
      const [first] = mesh.get(name)!.neighbours;
      if (first !== undefined) tree.set(name, [...tree.get(name)!, first]).set(first, [...tree.get(first)!, name]);
    }
    assert.ok(
      isConnected(names, (name) => tree.get(name)!),
      `${count}`,
    );
    assert.equal(
      new Set(names.flatMap((name) => tree.get(name)!.map((other) => [name, other].sort().join()))).size,
      count - 1,
    );
  }
});

interface Gossip {
  readonly nodes: number;
  readonly broadcasts: number;
  readonly joining?: number;
  readonly more?: (view: WorldView, names: readonly string[]) => boolean | string;
}

async function gossip({ nodes, broadcasts, joining = 0, more = () => true }: Gossip, options: SimulateOptions) {
  const names = Array.from({ length: nodes }, (_, at) => `n${at}`);
  const founders = meshOf(names.slice(0, nodes - joining));
  const node = app({ version: 1 })
    .service("members", () => new HyParView({ founders, periodMs: 5_000, goneAfterMs: 10_000 }))
    .service("tree", ({ members }) => new Plumtree({ membership: members, announceMs: 1_000 }))
    .service("listener", ({ tree }) => new Listener(tree));
  const said = Array.from({ length: broadcasts }, (_, at) => ({
    node: names[(at * 7919) % (nodes - joining)]!,
    message: `message ${at}`,
  }));
  const definition = world({
    nodes: Object.fromEntries(names.map((name) => [name, node])),
    clients: Object.fromEntries([
      ...said.map(
        ({ node, message }, at) => [`client ${at}`, [call<Listener>(`${node}/listener`).say(message)]] as const,
      ),
      ...names
        .slice(nodes - joining)
        .map((name, at) => [`join ${name}`, [call<HyParView>(`${name}/members`).join(names[at]!)]] as const),
    ]),
    properties: [
      eventuallyAlways("every member has every message once", (view) => {
        const all = said
          .map(({ message }) => message)
          .sort()
          .join();
        const wrong = members(view, names).find(
          (name) => [...view.service<Listener>(`${name}/listener`)!.heard.values()].flat().sort().join() !== all,
        );
        return wrong === undefined || `${wrong} has not`;
      }),
      eventuallyAlways("more", (view) => more(view, names)),
    ],
  });
  return simulate(definition, {
    seeds: 1,
    reference: false,
    audit: "off",
    shrink: false,
    connects: "when needed",
    ...options,
  });
}

test("a hundred members: no payload goes anywhere twice", async () => {
  const { violation } = await gossip(
    { nodes: 100, broadcasts: 5, more: (view, names) => areTree(view, names) || "the links are no tree" },
    { faults: [], disks: "none", faultyMs: 3_000 },
  );
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}`);
});

test("two hundred members, of which five join, while everything crashes", async () => {
  const { violation, figures } = await gossip(
    { nodes: 200, broadcasts: 5, joining: 5 },
    { seed: 3, maxFaults: 60, faultyMs: 10_000 },
  );
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}`);
  assert.ok(figures.crashes > 5, `${figures.crashes} crashes`);
});
