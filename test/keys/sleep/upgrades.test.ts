/**
 * Goal: an upgrade does to a sleeping key what it does to one that is awake, however many versions the key sleeps through.
 * Method: versions of a program run twice, with all keys awake and all asleep, and the runs are compared.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { at, back, day, logsFrom, losing, orderName, type Version, VersionedNode } from "./versions.ts";

const ids = ["a", "b"];

/** Runs the versions without touching a key, lets their work end, and returns all that a user would notice. */
function run(versions: readonly (string | Version)[], sleeps: boolean) {
  const [first, ...later] = versions;
  const shop = new VersionedNode(first!, sleeps);
  for (const id of ids) shop.node.ask(`${orderName(id)}.make`, [], { key: id });
  shop.node.settle();
  const starts = later.map((version) => {
    if (sleeps) assert.equal(shop.state.keyed!.size, 0, "all keys sleep");
    const error = shop.deploy(version);
    const warnings = [...shop.notes("warn"), ...shop.notes("error")]
      .filter((message) => !/dead letters?\b/.test(message))
      .map((message) => message.replace(/(in )?\d+ (stored |sleeping )?(object|key)s?/, "N"));
    // The log still has the objects of keys that have fallen asleep, and a start also counts those.
    return error?.code ?? [...new Set(warnings)];
  });
  const read = ids.map((id) => shop.call(id, "show"));
  shop.node.pass(0.9 * day);
  const answers = ids.map((id) => shop.node.call(`${orderName(id)}.make`, [], { key: id }));
  const used = ids.map((id) => shop.call(id, "use"));
  shop.node.restart();
  assert.deepEqual([ids.map((id) => shop.call(id, "use")), shop.state.sleep?.pass], [used, undefined]);
  const letters = Array.from(shop.state.dead.values(), ({ error, key }) => `${key} ${error}`).sort();
  return { starts, read, answers, used, letters };
}

/** `expected` matches the result of the run with sleepers, as JSON, so that both runs cannot be wrong alike. */
function compare(
  cases: readonly (readonly [title: string, expected: RegExp, ...versions: (string | Version)[]])[],
): void {
  for (const [title, expected, ...versions] of cases)
    it(title, () => {
      const asleep = run(versions, true);
      assert.deepEqual(asleep, run(versions, false));
      assert.match(JSON.stringify(asleep), expected);
    });
}

const sharedItem = (body: string): Version => ({
  before: `class Item { ${body} } const items = [new Item()];`,
  order: "item = items[0];",
});

it("one refusal lists the losses in the heap and in sleeping keys", () => {
  const version = (order: string, desk: string): Version => ({
    order,
    before: `class Desk extends Service { ${desk} }`,
    declares: `.keyed("orders/:id", Order).service("desk", () => new Desk())`,
  });
  const shop = new VersionedNode(version("#a = 1;", "#b = 1;"), true);
  shop.call("a", "make");
  shop.node.settle();
  assert.match(shop.deploy(version("", ""))!.message, /Desk has lost #b.*Order has lost #a/);
  assert.equal(shop.deploy({ ...version("", ""), acceptsLoss: true }), undefined);
});

it("a sleeping key's private field that it has yet to get can be deleted", () => {
  const shop = new VersionedNode("", true);
  shop.call("a", "make");
  shop.node.settle();
  for (const order of ["#a = 1;", 'static renamedFields = { "#a": null }; b = 1;'])
    assert.equal(shop.deploy(order), undefined);
});

it("a start upgrades and checks the objects that sleeping keys share", () => {
  const shop = new VersionedNode(sharedItem("a = 1;"), false);
  shop.call("a", "make");
  shop.sleeps = true;
  shop.call("b", "make");
  shop.node.settle();
  assert.deepEqual([shop.state.keyed!.size, shop.state.sleep!.shared!.objects.size], [0, 1]);
  assert.equal(shop.deploy("item = null;")?.code, "MK_CLASS_MISSING");
  assert.equal(shop.deploy(sharedItem("a = 2; b = [this.a];")), undefined);
  assert.deepEqual(shop.call("a", "show").item, { a: 1, b: [1] });
});

const item = (body: string, order = "", version = 1): Version => ({
  before: `class Item { ${body} }`,
  order: `item = new Item(7); ${order}`,
  version,
});

it("a volatile field that would fail a start fails the waking of its key too", () => {
  const shop = new VersionedNode("since = volatile(() => this.turn.now());", true);
  shop.call("a", "make");
  shop.node.settle();
  for (const method of ["show", "use"]) {
    const outcome = shop.node.ask(`${orderName("a")}.${method}`);
    shop.node.settle();
    assert.match(outcome()!.error!.message, /orders\/a cannot wake: the function of a volatile field threw .*no turn/);
  }
  assert.equal(shop.deploy("since = volatile(() => 7);"), undefined);
  assert.equal(shop.call("a", "use").since, 7);
});

describe("Fields", () => {
  compare([
    ["a new one keeps the value of the version that added it", /"plan":"old"/, "", `plan = "old";`, `plan = "new";`],
    ["also a private one", /"hidden":\[1\]/, "", "#a = 1;", "#a = 2; hidden() { return [this.#a]; }"],
    [
      "each key gets its own collection",
      /"tags":\["b"\]/,
      "",
      "tags = [];",
      at(2, "tags = []; upgraded() { this.tags.push(this.id); }"),
    ],
    ["a new one has an object with one property", /"o":\{"a":1\}/, "", "o = { a: 1 };"],
    ["a new one has an array of holes", /"h":\[null,null\]/, "", "h = new Array(2);"],
    ["a new one is renamed", /"b":1\}/, "", "a = 1;", `static renamedFields = { a: "b" }; b = 2;`, "b = 3;"],
    ["a new one is removed, and read", /"log":\[1\]/, "", "a = 1;", "", at(2, "upgraded() { this.log.push(this.a); }")],
    ["a new one is replaced", /"b":\[1\]\}/, "", "a = 1;", "static renamedFields = { a: null }; b = [this.a];"],
    ["an initialiser reads the key", /"twice":4/, "n = 2;", "n = 2; twice = this.n * 2;", "n = 2; twice = 0;"],
    [
      "an initialiser sets a timer",
      /"rang"/,
      "",
      `t = this.turn.schedule(this.ring, 1000); ring() { this.log.push("rang"); }`,
    ],
    ["the entry of a rename goes again", /"b":5/, "a = 5;", `static renamedFields = { a: "b" }; b = 0;`, "b = 0;"],
    [
      "a private one is dropped and comes back",
      /"hidden":2/,
      "#a = 1;",
      losing(""),
      "#a = 2; hidden() { return this.#a; }",
    ],
    [
      "a private one is renamed",
      /"starts":\["MK_UPGRADE_FAILED"\].*"hidden":1/,
      "#a = 1; hidden() { return this.#a; }",
      "#b = 0;",
    ],
    ["a private one of a nested object goes", /MK_UPGRADE_FAILED/, item("#a = 1;"), item("")],
    [
      "a dropped one refuses no later start",
      /values are dropped[^\]]*\],\[\],\[\]\]/,
      "#a = 1;",
      losing(""),
      "",
      "b = 1;",
    ],
    ["one of a nested object seems renamed", /MK_UPGRADE_FAILED/, item("a = 1;"), item("b = 0;")],
    ["a declared one has no initialiser", /MK_UPGRADE_FAILED/, item(""), item("x; constructor(x) { this.x = x; }")],
    [
      "and `upgraded` sets it",
      /"x":5/,
      item(""),
      item("x; constructor(x) { this.x = x; }", "upgraded() { this.item.x = 5; }", 2),
    ],
    [
      "a constructor sets a constant",
      /"x":1/,
      item(""),
      item("constructor() { this.x = 1; }"),
      item("y = 2; constructor() { this.x = 1; }"),
    ],
    [
      "only a constructor sets it",
      /Item\.x is undefined/,
      item(""),
      item("constructor(x) { this.x = x; }"),
      item("constructor(x) { this.x = x; }"),
      item("constructor() { this.x = 3; }"),
    ],
    ["it becomes volatile and stored again", /"n":3/, "n = 1;", "n = volatile(() => 2);", "n = 3;"],
    ["a wrong entry of `renamedFields`", /MK_UPGRADE_FAILED/, "a = 1;", `static renamedFields = { a: "typo" }; b = 0;`],
    ["one seems renamed", /\[\["Order has lost a and gained b[^\]]*\],\[\]\]/, "a = 1;", losing("b = 0;"), "b = 0;"],
    ["one goes, and another comes later", /"starts":\[\[\],\[\]\]/, "a = 1;", "", "b = 0;"],
    ["`upgraded` carries it over", /"starts":\[\[\]\]/, "a = 1;", at(2, "b = 0; upgraded() { this.b = this.a; }")],
    ["another collection", /initialised with a Map now/, "ids = [];", losing("ids = new Map();"), "ids = new Map();"],
    [
      "also in a field that was new",
      /\[\],\["Order.ids is initialised with a Map/,
      "",
      "ids = [];",
      losing("ids = new Map();"),
    ],
    [
      "a new one seems renamed",
      /\[\],\["Order has lost a and gained b/,
      "",
      "a = 1;",
      losing("b = 0;"),
      "b = 0; c = 1;",
    ],
    [
      "`upgraded` converts it",
      /"starts":\[\[\]\]/,
      "ids = [1];",
      at(2, "ids = new Set(); upgraded() { this.ids = new Set(this.ids); }"),
    ],
    ["one hides a method", /MK_FIELD_HIDES_MEMBER/, "sum = 1;", "sum() {}"],
    ["also versions later", /\[\],"MK_FIELD_HIDES_MEMBER"/, "sum = 1;", "", "sum() {}"],
    ["also if it was new", /\[\],"MK_FIELD_HIDES_MEMBER"/, "", "sum = 1;", "sum() {}"],
    ["also after `upgraded`", /MK_FIELD_HIDES_MEMBER/, item("n = 1;"), item("n() {}", "upgraded() {}", 2)],
    ["unless that deletes it", /"starts":\[\[\]\]/, "sum = 1;", at(2, "sum() {} upgraded() { delete this.sum; }")],
    ["or the class does", /"starts":\[\[\]\]/, "sum = 1;", "static renamedFields = { sum: null }; sum() {}"],
  ]);
});

describe("Classes and kinds", () => {
  const money = (decode: string): Version => ({
    before: `class Money { constructor(n) { this.n = n; } } ${decode && `persistent(Money, { encode: (m) => m.n, decode: ${decode} });`}`,
    order: "price = new Money(3);",
  });
  const state = (members: string): Version => ({
    before: `class State { ${members} constructor(name) { this.name = name; } }`,
    order: "state = State.open;",
  });
  const declaring = (declares: string, version = 2): Version => ({ declares, version });
  const unnamed = `.keyed("others/:id", Order, { wasUnnamed: true })`;
  compare([
    ["a class is gone", /MK_CLASS_MISSING/, item(""), "item;"],
    [
      "`upgraded` drops its objects first",
      /"starts":\[\[\],\[\]\]/,
      item(""),
      item("", "upgraded() { this.item = 0; }", 2),
      at(3, "item;"),
    ],
    [
      "a class is renamed",
      /"item":\{"n":1\}/,
      item("n = 1;"),
      { before: `class Line { static persistentName = "Item"; n = 2; }`, order: "item;" },
    ],
    ["a codec is gone", /MK_CLASS_MISSING/, money("(n) => new Money(n)"), money("")],
    [
      "a constant changes",
      /has changed since it was stored.*"name":"new"/,
      state(`static open = new State("old");`),
      state(`static open = new State("new");`),
    ],
    ["a constant is gone", /MK_CLASS_MISSING/, state(`static open = new State("old");`), state("")],
    ["a kind is gone", /MK_APP_INVALID/, "", declaring(`.keyed("others/:id", Order)`)],
    [
      "a kind gets an owner",
      /MK_APP_INVALID/,
      "",
      declaring(`.keyed("shops/:shop", Base).keyed("shops/:shop/orders/:id", Order)`),
    ],
    ["a parameter is renamed", /"starts":\[\[\]\]/, "", declaring(`.keyed("orders/:number", Order)`)],
    ["all keys are gone", /MK_APP_INVALID/, "", declaring(`.service("idle", () => new Idle())`)],
  ]);

  it("keys without a kind keep their names ", () => {
    const shop = new VersionedNode(declaring(unnamed, 1), true);
    shop.node.call("ann.make");
    assert.equal(shop.state.keyed!.size, 0);
    assert.match(
      shop.deploy(declaring(`${unnamed}.service("ann", () => new Idle())`))!.message,
      /names of stored keys: ann/,
    );
    assert.match(shop.deploy(declaring(`.keyed("orders/:id", Order)`))!.message, /keys without a kind, such as ann/);
    const named = { ...declaring(`.keyed("orders/:id", Order, { wasUnnamed: true })`), order: logsFrom };
    assert.equal(shop.deploy(named), undefined);
    assert.deepEqual(shop.node.call("ann.show"), { id: "ann", log: [1] });
  });
});

describe("`upgraded`", () => {
  const named = `this.turn.every(this.ring, { periodMs: ${0.6 * day}, name: "bell" });`;
  const ring = `ring() { this.log.push("rang"); }`;
  compare([
    ["runs once for each version", /"log":\[1,2\]/, "", at(2, logsFrom), at(2, logsFrom), at(3, logsFrom)],
    ["gets the version before, also if that had none", /"log":\[2\]/, "", at(2, ""), at(3, logsFrom)],
    ["does not run without a new version", /"log":\[\]/, "", at(2, ""), at(2, logsFrom)],
    [
      "starts timers and calls",
      /"log":\["rang","woke"\]/,
      "",
      at(
        2,
        `${ring} upgraded() { this.turn.schedule(this.ring, 1000); void this.nap(); } async nap() { await this.turn.sleep(2000); this.log.push("woke"); }`,
      ),
    ],
    [
      "finds a timer by its name",
      /"log":\["rang"\]/,
      `${ring} go() { ${named} }`,
      at(2, `${ring} upgraded() { ${named} }`),
    ],
    ["ends its key", /MK_NO_SUCH_KEY/, "", at(2, "upgraded() { this.turn.end(); }")],
    [
      "settles an event",
      /"answers":\["done"/,
      "e; async go() { this.e = this.turn.event(); return await this.e; }",
      at(
        2,
        `e; async go() { this.e = this.turn.event(); return await this.e; } upgraded() { this.e.resolve("done"); this.e = 0; }`,
      ),
    ],
    [
      "is refused after a take-back",
      /MK_UPGRADE_REPEATED.*"log":\[1\]/,
      "",
      at(2, logsFrom),
      back(1, ""),
      at(2, logsFrom),
    ],
    [
      "runs again after a take-back if the operator allows it",
      /"log":\[1,1\]/,
      "",
      at(2, logsFrom),
      back(1, ""),
      at(2, logsFrom, { repeatUpgrade: "2100-01-01T00:00:00.000Z" }),
    ],
    ["a take-back keeps new fields", /"a":1/, "", at(2, "a = 1;"), back(1, ""), at(3, "a = 2;")],
    [
      "a take-back needs the old fields",
      /MK_VERSION_LOWER/,
      "#a = 1;",
      at(2, "", { acceptsLoss: true }),
      back(1, "#a = 1;"),
    ],
    [
      "but not those that keys have yet to get",
      /"starts":\[\[\],\[\],\["taken back[^\]]*\]\]/,
      "",
      "a = 1;",
      at(2, "a = 1; b = 2;"),
      back(1, "a = 1;"),
    ],
  ]);
});

describe("Stored work", () => {
  const nap = (body: string): string => `async go() { const n = 4; await this.turn.sleep(${day / 2}); ${body} }`;
  const v1 = nap("return n;");
  const gone = "async go() { await this.turn.send(this.use); }";
  const letters = { options: `missingMethods: "dead-letters"` };
  const timer = (ring: string): string => `t; go() { this.t = this.turn.schedule(this.ring, 1000, 1, 2); } ${ring}`;
  const callback = (ring: string): string => `go() { this.turn.when(this.turn.event(), this.ring, 1, 2); } ${ring}`;
  compare([
    ["a call goes on in new text", /"answers":\[12,12\]/, v1, nap("return n * 2;"), nap("return n * 3;")],
    ["its await is gone", /MK_FRAMES_OUTDATED/, v1, gone],
    [
      "it lacks a variable",
      /MK_FRAMES_OUTDATED/,
      v1.replace("4", `"x".repeat(500)`).replace("return n", "return 1"),
      v1,
    ],
    [
      "a method continues it",
      /"answers":\[40,40\]/,
      v1,
      `${gone} static resume = { "go#1": "rest" }; async rest({ n }, slept) { await slept; return n * 10; }`,
      `${gone} async rest({ n }, slept) { await slept; return n * 10; }`,
    ],
    [
      "it becomes a dead letter",
      /"answers":\["MK_PARKED".*the code of Order\.go/,
      v1,
      at(2, gone, letters),
      at(3, gone),
    ],
    ["a timer's method is gone", /MK_METHOD_MISSING/, timer("ring(a, b) {}"), timer("")],
    ["the timer becomes a dead letter", /of a timer does not exist/, timer("ring(a, b) {}"), at(2, timer(""), letters)],
    ["a callback is gone", /MK_METHOD_MISSING/, callback("ring(o, a, b) {}"), callback("")],
    [
      "the callback becomes a dead letter",
      /the callback \S+ of/,
      callback("ring(o, a, b) {}"),
      at(2, callback(""), letters),
    ],
    [
      "a timer's parameters change",
      /\[\["a timer has 2 stored[^\]]*\],\[\]\]/,
      timer("ring(a, b) {}"),
      losing(timer("ring(b, a) {}")),
      timer("ring(b, a) {}"),
    ],
    [
      "a callback's parameters change",
      /a callback has 3 stored/,
      callback("ring(o, a, b) {}"),
      losing(callback("ring(o, a, b, c) {}")),
    ],
    [
      "`upgraded` cancels such a timer",
      /"starts":\[\[\]\]/,
      timer("ring(a, b) {}"),
      at(2, timer("ring(b, a) {} upgraded() { this.t.cancel(); }")),
    ],
  ]);
});
