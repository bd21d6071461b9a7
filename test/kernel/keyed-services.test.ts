/**
 * Goal: an app can have a service for each key, which exists from the first message that does something until it ends.
 * Method: simulated nodes that lose everything unsynced when they crash.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyOfName, nameOfKey } from "#maceken/base/service-key.js";
import { app, type Messages, peer, ref, Rejection, Service, watch } from "#maceken/index.js";
import { always, call, check, world as declare } from "#maceken/check/check.js";
import { simulate } from "#maceken/sim/sim.js";
import { codeOf, type TestNode, TestWorld } from "../lib/test-world.ts";
import { Random } from "../lib/random.ts";
import { appOf, script, Scripted } from "../lib/services.ts";

class Cart extends Service {
  static readonly messages: Messages<Cart> = {
    add: true,
    list: true,
    refuse: true,
    expire: true,
    finish: true,
    pass: true,
    who: true,
    wait: true,
    whenFull: { guard: (cart) => cart.items.length > 1, otherwise: "defer" },
    first: { guard: (cart) => cart.items.length as unknown as boolean, otherwise: "defer" },
  };
  static readonly aspects = [
    watch(
      (cart: Cart) => cart.items.length,
      (cart, before) => void cart.lengths.push(before),
    ),
  ];
  readonly key: string;
  readonly items: string[] = [];
  readonly lengths: number[] = [];
  restarts = 0;
  constructor(key: string) {
    super();
    this.key = key;
  }
  restarted(): void {
    this.restarts++;
  }
  upgraded(from: number): void {
    this.items.push(`since ${from}`);
  }
  add(item: string): number {
    return this.items.push(item);
  }
  list(): string[] {
    return [...this.items];
  }
  refuse(): void {
    this.items.push("never");
    throw new Rejection("no");
  }
  expire(): void {
    this.turn.schedule(this.end, "1 min");
  }
  finish(): string {
    this.end();
    return "bye";
  }
  pass(to: string, item: string): void {
    ref<Cart>("carts", to).add(item);
  }
  who(): string[] {
    return [this.key, this.turn.self.address, ref(this).address];
  }
  async wait(): Promise<number> {
    await this.turn.sleep("1 s");
    return this.items.length;
  }
  first(): string {
    return this.items[0]!;
  }
  whenFull(): string {
    return this.items.join();
  }
  private end(): void {
    this.turn.end();
  }
}

const carts = app({ version: 1 }).keyed("carts/:key", Cart, { wasUnnamed: true });

function start(): { readonly world: TestWorld; readonly node: TestNode; readonly keys: () => string[] } {
  const world = new TestWorld();
  const node = world.node("carts", carts);
  return { world, node, keys: () => [...node.kernel.state.keyed!.keys()] };
}

test("each key has a service of its own, which is there after a crash", () => {
  const { node } = start();
  assert.equal(node.value("ann.add", "apples"), 1);
  assert.equal(node.value("ann.add", "pears"), 2);
  assert.equal(node.value("bob.add", "plums"), 1);
  node.restart();
  assert.deepEqual(node.value("ann.list"), ["apples", "pears"]);
  assert.deepEqual(node.value("bob.list"), ["plums"]);
});

test("any text is a key, and has one address", () => {
  for (const [key, name] of Object.entries({
    "ann@example.org": "ann.-40example.org",
    tenant__42: "tenant__42",
    "a.b-c_d": "a.b-c_d",
    "": "0.--",
    日: "0.--.-u65e5",
    ".-40": "0.--.-2e-40",
  })) {
    assert.equal(nameOfKey(key), name);
    assert.equal(keyOfName(name), key);
  }
  const letters = [..."a0.-_%4 2e@é/😀u"];
  const random = new Random(1);
  for (let run = 0; run < 5_000; run++) {
    const text = Array.from({ length: random.below(9) }, () => letters[random.below(letters.length)]).join("");
    assert.equal(keyOfName(nameOfKey(text)!), text);
  }
  assert.equal(keyOfName("a.-61"), undefined, "this is how nobody writes aa");
  assert.equal(nameOfKey("x".repeat(513)), undefined);
  assert.throws(() => ref<Cart>("carts", "x".repeat(513)), { code: "MK_ADDRESS_INVALID" });
});

test("a service knows its key and its address, from its first message on", () => {
  const { node } = start();
  const address = "carts/ann.-40example.org";
  for (const _ of [1, 2]) {
    const request = node.test.world.request(node.node, { service: "ann@example.org", method: "who", args: [] });
    node.test.pass(50);
    assert.deepEqual(node.answerOf(request), { ok: true, value: ["ann@example.org", address, address] });
    node.value("ann@example.add", "something");
  }
});

test("what only reads, is refused or fails leaves no service behind", () => {
  const { node, keys } = start();
  assert.deepEqual(node.value("ann.list"), []);
  assert.deepEqual(node.call("ann.list", [], { key: "k" }), { ok: true, value: [] });
  assert.equal(codeOf(node.call("ann.refuse")), "rejection");
  assert.equal(codeOf(node.call("ann.nothing")), "MK_METHOD_UNKNOWN");
  assert.deepEqual(keys(), []);
  node.call("ann.expire");
  node.call("bob.pass", ["cy", "figs"]);
  assert.deepEqual(keys(), ["ann", "bob", "cy"], "a timer, a message and a write are all something");
});

const shops = appOf({ shop: Scripted });
const sell = script((_, key, item) => void ref<Cart>("carts", key).add(item));
const look = script((_, key) => ref<Cart>("carts", key).list());
const lookByName = script((_, name) => (peer("carts") as any)[name].list());

test("other nodes send to keys, exactly once over crashes of both", () => {
  const { world, node, keys } = start();
  const shop = world.node("shop", shops, ["carts"]);
  for (const item of ["a", "b", "c"]) {
    shop.call("shop.run", [sell, "ann@example.org", item]);
    node.restart();
    shop.restart();
  }
  world.pass(5_000);
  const asked = shop.ask("shop.run", [look, "ann@example.org"]);
  const empty = shop.ask("shop.run", [look, "bob"]);
  const wrong = shop.ask("shop.run", [lookByName, "a.-61"]);
  world.pass(5_000);
  assert.deepEqual(shop.answerOf(asked), { ok: true, value: ["a", "b", "c"] });
  assert.deepEqual(shop.answerOf(empty), { ok: true, value: [] });
  assert.equal(codeOf(shop.answerOf(wrong)!), "MK_SERVICE_UNKNOWN", "this is how no key is written");
  assert.deepEqual(keys(), ["ann.-40example.org"]);
});

test("a service ends with its turn, and its timers with it; the next message makes a new one", () => {
  const { world, node, keys } = start();
  node.call("ann.add", ["apples"]);
  node.call("ann.expire");
  assert.equal(node.value("ann.finish"), "bye");
  assert.deepEqual(keys(), []);
  node.restart();
  node.call("ann.add", ["pears"]);
  world.pass(2 * 60_000);
  assert.deepEqual(node.value("ann.list"), ["pears"]);
  assert.equal(node.kernel.state.timers.size, 0);
  node.call("ann.expire");
  world.pass(2 * 60_000);
  assert.deepEqual(keys(), [], "a timer ends it as well");
});

test("a call that waits in a service which has ended is answered", () => {
  const { world, node } = start();
  node.call("ann.add", ["apples"]);
  const waiting = node.ask("ann.wait");
  world.pass(10);
  node.call("ann.finish");
  world.pass(2_000);
  assert.deepEqual(node.answerOf(waiting), { ok: true, value: 1 });
});

test("a service learns of a restart when it is next used, once", () => {
  const { node } = start();
  const cart = () => node.kernel.state.keyed!.get("ann") as Cart;
  node.call("ann.add", ["apples"]);
  node.restart();
  assert.equal(cart().restarts, 0);
  node.call("ann.add", ["pears"]);
  node.call("ann.refuse");
  node.call("ann.add", ["plums"]);
  assert.equal(cart().restarts, 1);
  node.restart();
  node.call("ann.refuse");
  node.call("ann.list");
  assert.equal(cart().restarts, 2, "a refused message undoes it, and the next one does it");
  assert.deepEqual(cart().lengths, [0, 1, 2]);
});

test("guards can wait for what a later message does", () => {
  const { node } = start();
  const full = node.ask("ann.whenFull");
  node.call("ann.add", ["apples"]);
  node.restart();
  const again = node.ask("ann.whenFull");
  node.call("ann.add", ["pears"]);
  assert.equal(node.answerOf(full)?.ok ?? true, true);
  assert.deepEqual(node.answerOf(again), { ok: true, value: "apples,pears" });
});

test("a guard that returns a truthy value, as it may in JavaScript, releases the messages that it has deferred", () => {
  const { node } = start();
  const first = node.ask("ann.first");
  node.call("ann.add", ["apples"]);
  assert.deepEqual(node.answerOf(first), { ok: true, value: "apples" });
});

const mixed = (version: number, name = "all", removed: string[] = []) =>
  app({ version, removed })
    .keyed("carts/:key", Cart, { wasUnnamed: true })
    .service(name as "all", () => new Cart("named"));

test("named services beside keyed ones have their hooks and aspects once, and cannot end", () => {
  const node = new TestWorld().node("carts", mixed(1));
  const inner = (name: string) => (node.kernel.state.services.get(name) ?? node.kernel.state.keyed!.get(name)) as Cart;
  for (const _ of [1, 2]) for (const name of ["all", "ann"]) node.call(`${name}.add`, ["apples"]);
  node.restart();
  for (const name of ["all", "ann", "all"]) node.call(`${name}.add`, ["pears"]);
  assert.deepEqual([inner("all").key, inner("all").restarts, inner("all").lengths], ["named", 1, [0, 1, 2, 3]]);
  assert.deepEqual([inner("ann").key, inner("ann").restarts, inner("ann").lengths], ["ann", 1, [0, 1, 2]]);
  assert.equal(codeOf(node.call("all.finish")), "MK_SERVICE_INVALID");
  assert.deepEqual([...node.kernel.state.keyed!.keys()], ["ann"]);
});

test("an upgrade adds named services to keyed ones, but not with the name of a stored key, and removes them", () => {
  const { node } = start();
  node.call("ann.add", ["apples"]);
  assert.throws(() => node.restart({ app: mixed(2, "ann") }), {
    code: "MK_APP_INVALID",
    message: /names of stored keys: ann/,
    remedy: /another name/,
  });
  node.restart({ app: mixed(2) });
  node.call("all.add", ["pears"]);
  assert.deepEqual([node.value("all.list"), node.value("ann.list")], [["pears"], ["apples", "since 1"]]);
  assert.throws(() => node.restart({ app: mixed(3, "other") }), { code: "MK_SERVICE_REMOVED" });
  node.restart({ app: mixed(3, "other", ["all"]) });
  assert.deepEqual(node.value("all.list"), []);
});

test("an upgrade adds `keyed` to named services, and stored keys are never dropped", () => {
  const named = (version: number) => app({ version }).service("all", () => new Cart("named"));
  const node = new TestWorld().node("carts", named(1));
  node.call("all.add", ["pears"]);
  node.restart({ app: mixed(2) });
  node.call("ann.add", ["apples"]);
  node.restart();
  assert.deepEqual(node.value("ann.list"), ["apples"]);
  assert.throws(() => node.restart({ app: named(3) }), { code: "MK_APP_INVALID", remedy: /Keep `keyed`/ });
});

test("an app has one kind with `wasUnnamed`, and its data go on with the same kind of services", () => {
  assert.throws(() => carts.keyed("others/:key", Cart, { wasUnnamed: true }), { code: "MK_SERVICE_INVALID" });
  const { world, node } = start();
  const shop = world.node("shop", shops);
  world.pass(50);
  assert.throws(() => node.restart({ app: shops }), { code: "MK_APP_INVALID", message: /for each key/ });
  assert.throws(() => shop.restart({ app: carts }), { code: "MK_APP_INVALID", message: /names its services/ });
});

test("an upgrade reaches every service", () => {
  const { node } = start();
  for (const key of ["ann", "bob"]) node.call(`${key}.add`, ["apples"]);
  node.restart({ app: app({ version: 2 }).keyed("carts/:key", Cart, { wasUnnamed: true }) });
  for (const key of ["ann", "bob"]) assert.deepEqual(node.value(`${key}.list`), ["apples", "since 1"]);
});

test("the simulator and the model checker know them", async () => {
  const small = declare({
    nodes: { carts, shop: shops },
    clients: {
      a: [call<Scripted>("shop/shop").run(sell, "ann", "apples"), call<Scripted>("shop/shop").run(sell, "bob", "figs")],
      b: [call<Cart>("carts/ann").add("pears"), call<Cart>("carts/ann").finish()],
    },
    properties: [
      always(
        "nobody gets what is another's",
        (view) => view.service<Cart>("carts/bob")?.items.includes("pears") !== true,
      ),
      always("nothing comes twice", (view) => {
        const items = view.service<Cart>("carts/ann")?.items ?? [];
        return new Set(items).size === items.length;
      }),
    ],
  });
  const { violation, figures } = await simulate(small, { seeds: 30 });
  assert.equal(violation, undefined);
  assert.ok(figures.crashes > 10);
  const verdict = await check(small);
  assert.equal(verdict.violation, undefined);
  assert.ok(verdict.states > 20);
});
