/**
 * Goal: any number of kills in one batch of an erasure or a rebuild is only a delay, while a list function that really ends the process
 * is named and parked. Method: a simulated node that dies in the middle of a batch, and starts again by itself.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, list, type Messages, ref, Service } from "#maceken/index.js";
import { Lists } from "#maceken/lists/lists.js";
import { TestWorld } from "../lib/test-world.ts";

/** The sample of a start takes every second key of so many, so only a rebuild runs the function for the odd ones. */
const size = 2_000;
const kills = 12;

let edition = 1;
let isDying = false;
let endsProcess: (id: number) => boolean;

function rowOf(id: number): number {
  isDying ||= endsProcess(id);
  return id;
}

class Shop extends Service {
  static readonly messages: Messages<Shop> = { fill: true, leave: true, count: { readOnly: true } };
  constructor(_name: string) {
    super();
  }
  fill() {
    for (let id = 0; id < size; id++) void ref(Good, "a", `${id}`.padStart(4, "0")).make(id);
  }
  leave() {
    this.turn.erase();
  }
  count() {
    return Good.lists.own(edition).count();
  }
}

class Good extends Service {
  static readonly messages: Messages<Good> = { make: true };
  static readonly lists = { own: list((good: Good) => ({ group: [edition], row: rowOf(good.id) })) };
  id = -1;
  constructor(_shop: string, _id: string) {
    super();
  }
  make(id: number) {
    this.id = id;
  }
}

function filledShop() {
  edition = 1;
  endsProcess = () => false;
  const world = new TestWorld();
  const died = { count: 0 };
  world.world.isDying = () => isDying;
  world.world.afterStep = (node) => {
    if (!isDying) return;
    isDying = false;
    died.count++;
    world.world.crash(node, "all");
  };
  const node = world.node("mall", app({ version: 1 }).keyed("shops/:shop", Shop).keyed("shops/:shop/goods/:id", Good));
  world.pass(50);
  const call = (method: string) => {
    const request = world.world.request(node.node, { service: "shops.--a", method, args: [] });
    world.pass(1_000);
    return node.answerOf(request);
  };
  call("fill");
  assert.deepEqual(call("count"), { ok: true, value: size });
  return { world, node, died, call };
}

test("kills in the same batch of an erasure only delay it", (t) => {
  const { world, node, died, call } = filledShop();
  const { remove } = Lists.prototype;
  t.mock.method(Lists.prototype, "remove", function (this: Lists, ...args: Parameters<Lists["remove"]>) {
    isDying ||= args[1].endsWith("1500") && died.count < kills;
    return remove.apply(this, args);
  });
  // A step with one turn makes sure that the erasing turn itself is not lost.
  Object.assign(node.node.options, { limits: { turnsPerStep: 1 } });
  node.restart();
  call("leave");
  world.pass(10_000);
  const { state } = node.kernel;
  assert.deepEqual([state.dead.size, state.keyed!.size, state.erasing], [0, 0, undefined]);
  assert.equal(died.count, kills);
});

test("kills in the same batch of a rebuild only delay it", () => {
  const { world, node, died, call } = filledShop();
  edition = 2;
  endsProcess = (id) => died.count < kills && id === 2 * died.count + 1;
  node.restart();
  world.pass(10_000);
  assert.equal(node.kernel.state.dead.size, 0);
  assert.equal(died.count, kills);
  assert.deepEqual(call("count"), { ok: true, value: size });
});

for (const remedy of ["a restart", "dead retry"])
  test(`a list function that ends the process for one key is named and parked, and ${remedy} continues the rebuild`, () => {
    const { world, node, died, call } = filledShop();
    edition = 2;
    endsProcess = (id) => id === 251;
    node.restart();
    world.pass(10_000);
    assert.equal(died.count, 5);
    const letters = [...node.kernel.state.dead.values()].map(({ error }) => error);
    assert.equal(letters.length, 1);
    assert.match(letters[0]!, /ended 5 times while #keys\.rebuild ran .*the list goods\.own/);
    assert.doesNotMatch(letters[0]!, /0251/, "an erasure would not find the name of the key there");
    const notes = node.node.notes.map(({ message }) => message).join("\n");
    assert.match(notes, /while the function of the list goods\.own for shops\/a\/goods\/0251 ran .*5 of 5 times/);

    endsProcess = () => false;
    const [id] = node.kernel.state.dead.keys();
    if (remedy === "a restart") node.restart();
    else world.world.operate(node.node, { kind: "retryDeadLetter", id: id! });
    world.pass(10_000);
    assert.deepEqual(call("count"), { ok: true, value: size });
  });
