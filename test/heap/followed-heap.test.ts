/**
 * Goal: a heap that is loaded turn by turn can be read after each, with the values of `persistent` in their places, and goes on as if it had been
 * loaded at once. Method: random turns that store, move and lose values; now and then the follower is compared, pruned, or takes over. Prints its seed.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextRound } from "node:timers/promises";
import { persistent } from "#maceken/heap/classes/persistent.js";
import { collectGarbage } from "#maceken/node/process/engine-heap.js";
import { exactText } from "../lib/exact.ts";
import { generator, type Draw } from "../lib/random.ts";
import { HeapHarness } from "../lib/heap-harness.ts";
import { seed } from "../lib/seed.ts";

class Amount {
  readonly cents: number;
  constructor(cents: number) {
    this.cents = cents;
  }
}
persistent(Amount, { encode: ({ cents }) => cents, decode: (cents) => new Amount(cents) });

/** Never changes, and has other values and objects that do change. */
class List {
  readonly items: readonly unknown[];
  constructor(items: readonly unknown[]) {
    this.items = items;
  }
}
persistent(List, { encode: ({ items }) => items, decode: (items) => new List(items) });

class Account {
  total = new Amount(0);
  #last: unknown = undefined;
  note(last: unknown): void {
    this.#last = last;
  }
  get last(): unknown {
    return this.#last;
  }
}

/** A constant of the program, until a turn changes it. */
class Room {
  static readonly Main = new Room();
  guests = 0;
}

const world = () => ({
  accounts: Array.from({ length: 5 }, () => new Account()),
  byName: new Map<unknown, unknown>(),
  seen: new Set<unknown>(),
  list: [] as unknown[],
  one: undefined as unknown,
});
type World = ReturnType<typeof world>;

function change(state: World, random: Draw): void {
  const { accounts, byName, seen, list } = state;
  const account = accounts[random(accounts.length)]!;
  const keys = [...byName.keys()];
  const known = [account.total, state.one, list[random(list.length + 1)], keys[random(keys.length + 1)], account.last];
  const value = random(2) === 0 ? known[random(known.length)] : new Amount(random(1_000));
  const actions: (() => void)[] = [
    () => void (account.total = new Amount(account.total.cents + 1)),
    () => account.note(value),
    () => void (state.one = value),
    () => void (state.one = new List([value, account, new List([new Amount(1)])])),
    () => void byName.set(`name ${random(20)}`, value),
    () => void byName.set(value, account.total),
    () => void byName.delete(keys[random(keys.length + 1)]),
    () => void (state.one = Object.freeze({ value, both: Object.freeze([value, account]) })),
    () => void seen.add(value),
    () => void seen.delete([...seen][random(seen.size + 1)]),
    () => void list.push(value, state.one),
    () => void list.splice(random(list.length + 1), 3),
    () => void (accounts[random(accounts.length)] = new Account()),
  ];
  actions[random(actions.length)]!();
}

const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);

test("a heap that is followed has each value in its place, and can take over at any time", async (t) => {
  t.diagnostic(`seed ${seed}`);
  for (let round = 0; round < 5 * effort; round++) {
    const random = generator(seed + round);
    let harness = HeapHarness.planted(world());
    let follower = harness.follower();
    for (let turn = 0; turn < 300; turn++) {
      harness.turn((root) => change(root as World, random));
      const what = random(40);
      if (what < 10) follower.catchUp();
      if (what < 8) {
        assert.ok(follower.loader.show());
        follower.loader.completeEarly();
        assert.equal(exactText(follower.harness.root), exactText(harness.root), `round ${round}, turn ${turn}`);
      }
      if (what === 0) {
        // From now on, the log need not have what the state has lost.
        harness.recoveredFromSnapshot(1_000, () => {});
        follower.catchUp();
        await follower.loader.prune(() => nextRound(), collectGarbage);
      }
      if (what === 39) {
        const expected = exactText(harness.root);
        harness = follower.finish();
        assert.equal(exactText(harness.root), expected, `round ${round}, turn ${turn}, after taking over`);
        follower = harness.follower();
      }
    }
    assert.equal(exactText(harness.recovered().root), exactText(harness.root), `round ${round}, after a restart`);
  }
});

test("a constant that a turn has changed is read as the object that it has become", () => {
  const harness = HeapHarness.planted({ room: Room.Main, rooms: new Set([Room.Main]) });
  const follower = harness.follower();
  follower.catchUp();
  assert.ok(follower.loader.show());
  const { root } = follower.harness;
  assert.equal(root["room"], Room.Main);
  harness.turn((root) => void (root["room"] as Room).guests++);
  follower.catchUp();
  assert.ok(follower.loader.show());
  assert.notEqual(root["room"], Room.Main);
  assert.equal(exactText(root), exactText(harness.root));
  assert.equal(exactText(follower.finish().root), exactText(harness.root));
});

test("a value that cannot be decoded leaves the state unreadable, and is refused at the end", () => {
  let isBroken = false;
  class Fragile {}
  persistent(Fragile, {
    encode: () => 0,
    decode() {
      if (isBroken) throw new Error("no");
      return new Fragile();
    },
  });
  const harness = HeapHarness.planted({ at: 1 });
  const follower = harness.follower();
  follower.catchUp();
  assert.ok(follower.loader.show());
  harness.turn((root) => void (root["at"] = new Fragile()));
  isBroken = true;
  follower.catchUp();
  assert.equal(follower.loader.show(), false);
  assert.throws(() => follower.finish(), { code: "MK_CODEC_INVALID", message: /^at is .* threw Error: no/ });
});
