/**
 * Goal: machines without a coordinator spread the parts of a node fairly, move few of them, and then stay calm. Method: the plan as a
 * table and for random rows; then machines in virtual time that act on late rows (placement-world.ts).
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { place } from "#maceken/cluster/rules/placement.js";
import type { MachineState } from "#maceken/node/discovery/machines-table.js";
import fc from "../lib/fast-check.ts";
import { Random } from "../lib/random.ts";
import { PlacementWorld } from "./placement-world.ts";

const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);
const idle = { version: 1, owns: [], follows: [], starts: [], isLeaving: false, takesBack: false };
const all = [0, 1, 2, 3];

// The machines a, b and c; then the targets and standbys of four parts, and the versions that were noted.
const cases: [string, Partial<MachineState>[], string, string, number[]?][] = [
  ["the first machine gets all parts", [{}], "aaaa", "----"],
  ["a fair placement stays", [{ owns: [0, 3] }, { owns: [1, 2] }], "abba", "baab"],
  ["parts move to where they are loaded", [{ owns: all }, { follows: [1], starts: [2] }], "abba", "b--b"],
  ["what is left over stays where it is", [{ owns: [0] }, { owns: [1] }, { owns: [2, 3] }], "abcc", "...."],
  [
    "a part without an owner goes to its standby",
    [
      { owns: [0], follows: [3] },
      { owns: [1], follows: [2] },
    ],
    "abba",
    "....",
  ],
  ["a machine that leaves gets nothing", [{ owns: all, isLeaving: true }, {}], "bbbb", "----"],
  ["the last machine has no successor", [{ owns: all, isLeaving: true }], "----", "----"],
  ["all parts go to the highest version", [{ owns: all }, { follows: [0] }, { version: 2 }], "cccc", "b---"],
  [
    "no part goes to a lower version",
    [{ owns: [0, 1], version: 2, isLeaving: true }, { owns: [2, 3] }],
    "--bb",
    "----",
  ],
  ["nor after its owner is lost", [{ owns: [2, 3] }], "--aa", "----", [2, 2, 1, 1]],
  ["unless it is taken back", [{ owns: [2, 3] }, { takesBack: true }], "bb..", "--..", [2, 2, 1, 1]],
  ["a crash does not begin a deployment", [{ owns: [1, 2, 3] }, { version: 2 }], "bbbb", "a---", [1, 1, 1, 1]],
  ["nor does it continue one", [{ owns: [2, 3] }, { owns: [1], version: 2 }], "bbbb", "a---", [1, 2, 1, 1]],
];
for (const [title, rows, targets, standbys, versions = []] of cases)
  test(title, () => {
    const machines = rows.map((row, at) => ({ ...idle, id: "abc"[at]!, ...row }));
    const parts = place(4, machines, new Map(versions.entries()));
    assert.match(parts.map(({ target }) => target?.id ?? "-").join(""), new RegExp(targets));
    assert.match(parts.map(({ standby }) => standby?.id ?? "-").join(""), new RegExp(standbys));
  });

test("whatever the rows say, the plan is fair, lowers no version, and does not depend on their order", async () => {
  const row = fc.record({
    id: fc.string(),
    version: fc.integer({ min: 1, max: 2 }),
    isLeaving: fc.boolean(),
    states: fc.array(fc.nat(4), { minLength: 16, maxLength: 16 }),
  });
  const rows = fc.uniqueArray(row, { selector: ({ id }) => id, maxLength: 7 });
  await fc.assert(
    fc.property(fc.constantFrom(2, 4, 16), rows, (count, drawn) => {
      const machines = drawn.map(({ states, ...rest }): MachineState => {
        const having = (state: number): number[] => states.flatMap((each, index) => (each === state ? [index] : []));
        return { ...idle, ...rest, owns: having(0), follows: having(1), starts: having(2) };
      });
      const parts = place(count, machines, new Map());
      assert.deepEqual(place(count, machines.toReversed(), new Map()), parts);
      const staying = machines.filter(({ isLeaving }) => !isLeaving);
      const top = Math.max(...staying.map(({ version }) => version));
      for (const { target, standby, version = 1 } of parts) {
        assert.equal(target?.version, version <= top ? top : undefined);
        if (standby !== undefined) assert.ok(standby !== target && !standby.isLeaving && standby.version >= version);
      }
      const newest = staying.filter(({ version }) => version === top);
      const shares = newest.map((each) => parts.filter(({ target }) => target === each).length);
      assert.ok(Math.max(...shares) - Math.min(...shares) <= 1, String(shares));
    }),
    { numRuns: 300 * effort },
  );
});

/** Lets the world come to rest, and returns how many parts have moved since the last call. */
function settle(world: PlacementWorld): PlacementWorld["counts"] {
  world.run(35 + 4 * world.logs.length);
  const { counts } = world;
  world.reset();
  world.run(10);
  assert.deepEqual([world.counts.starts, world.counts.stops], [0, 0], "nothing flaps");
  const machines = [...world.parents].map((each) => world.stateOf(each));
  const top = Math.max(...machines.map(({ version }) => version));
  const newest = machines.filter(({ version }) => version === top);
  const shares = newest.map(({ owns }) => owns.length);
  assert.ok(Math.max(...shares) - Math.min(...shares) <= 1, `fair: ${shares}`);
  for (const index of world.logs.keys()) {
    assert.equal(newest.filter(({ owns }) => owns.includes(index)).length, 1, "an owner");
    assert.equal(machines.filter(({ follows }) => follows.includes(index)).length, newest.length > 1 ? 1 : 0);
  }
  return counts;
}

function inWorlds(title: string, story: (world: PlacementWorld, count: number, random: Random) => void): void {
  test(title, () => {
    for (let seed = 0; seed < 3 * effort; seed++) {
      const random = new Random(seed);
      const count = [8, 2, 16][seed % 3]!;
      try {
        story(new PlacementWorld(count, () => random.fraction()), count, random);
      } catch (cause) {
        throw new Error(`seed ${seed}`, { cause });
      }
    }
  });
}

inWorlds(
  "a machine that joins gets its share, one that leaves gives its own, and nothing else moves",
  (world, count) => {
    world.join();
    settle(world);
    for (let machines = 2; machines <= 4; machines++) {
      world.join();
      const { moves, longestGapMs, mostGaps } = settle(world);
      assert.equal(moves, Math.floor(count / machines));
      assert.ok(
        longestGapMs <= 100 && mostGaps < machines,
        "the standby is ready, and each machine moves one at a time",
      );
    }
    for (const parent of [...world.parents].slice(1)) {
      const { owns } = world.stateOf(parent);
      parent.isLeaving = true;
      const { moves, longestGapMs } = settle(world);
      assert.equal(moves, owns.length);
      assert.ok(longestGapMs <= 100 && !world.parents.has(parent));
    }
  },
);

inWorlds("standbys take the parts of a lost machine, and an outage of the database moves nothing", (world) => {
  const [lost] = [world.join(), world.join(), world.join()];
  settle(world);
  world.isDatabaseAway = true;
  world.run(100);
  world.isDatabaseAway = false;
  assert.deepEqual(Object.values(settle(world)), [0, 0, 0, 0, 0]);
  world.kill(lost);
  assert.ok(settle(world).longestGapMs <= 1_100);
});

inWorlds("a deployment whose only new machine dies waits for another one, or is taken back", (world, _, random) => {
  world.join();
  world.join();
  settle(world);
  const newer = world.join(2);
  while (world.stateOf(newer).owns.length === 0) world.run(0.05);
  world.kill(newer);
  world.run(30);
  for (const { owner, version } of world.logs) assert.ok(version === 2 ? owner === undefined : version === 1);
  const version = random.from([1, 2]);
  // It has tried all parts, and noted what it found.
  for (const [index, log] of world.logs.entries()) world.versions.set(index, log.version!);
  world.join(version, version === 1);
  settle(world);
  assert.ok(world.logs.every((log) => log.version === version));
});

inWorlds("the machines come to rest after anything", (world, _, random) => {
  let version = 1;
  for (let round = 0; round < 2; round++) {
    for (let event = 0; event < 8; event++) {
      const some = world.parents.size === 0 ? undefined : random.from([...world.parents]);
      if (some === undefined || random.chance(50)) world.join(random.chance(20) ? ++version : version);
      else if (random.chance(40)) world.kill(some);
      else some.isLeaving = true;
      world.run(random.below(6));
    }
    world.join(version);
    settle(world);
  }
});
