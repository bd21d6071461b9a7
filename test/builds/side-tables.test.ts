/**
 * Goal: state that a program keeps in WeakMaps and WeakSets of its own is durable if it was put there while its object was
 * constructed; everything else in them is a cache, which works as it does without MaceKen. Method: services with both run
 * through turns that fail, crashes and releases.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Rejection } from "#maceken/index.js";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";
import { programExports } from "../lib/program-version.ts";
import { script, type Scripted } from "../lib/services.ts";

/** A node that runs the program, and what that exports. */
function started(source: string): Record<string, any> & { readonly node: TestNode } {
  const exported = programExports(source);
  return { ...exported, node: new TestWorld().node("n", exported["default"]) };
}

const money = `
  const slots = new WeakMap(), open = new WeakSet(), notes = new WeakMap();
  class Money {
    constructor(cents) { slots.set(this, { cents }); open.add(this); if (cents > 10) notes.set(this, "much"); }
    get cents() { return slots.get(this).cents; }
    add(cents) { slots.get(this).cents += cents; }
    replace(cents) { slots.set(this, { cents }); }
    close() { open.delete(this); notes.delete(this); }
    toString() { return [this.cents, open.has(this), notes.has(this), notes.get(this)].join(); }
  }
  exports.Money = Money;
  exports.default = app({ version: 1 }).service("till", () => new Scripted([new Money(5), new Money(50)]));`;

test("entries made in a constructor are stored, undone and loaded, and so is their absence", () => {
  const { node, Money } = started(money);
  const show = script(({ kept }) => kept.join(" "));
  const act = script(({ kept }) => {
    kept[0].add(1);
    kept[1].close();
    kept.push(new Money(70));
    return kept.join(" ");
  });
  const refuse = script(({ kept }) => {
    kept[0].replace(9);
    for (const at of [0, 2]) kept[at].close();
    throw new Rejection("no");
  });
  const after = "6,true,false, 50,false,false, 70,true,true,much";
  assert.equal(node.value("till.run", show), "5,true,false, 50,true,true,much");
  assert.equal(node.value("till.run", act), after);
  assert.equal(codeOf(node.call("till.run", [refuse])), "rejection");
  assert.equal(node.value("till.run", show), after);
  node.restart();
  assert.equal(node.value("till.run", show), after);
  assert.equal(codeOf(node.call("till.run", [refuse])), "rejection");
  assert.equal(node.value("till.run", show), after);
});

test("entries that a function makes for a constructor are state as well", () => {
  const { node } = started(`
    const slots = new WeakMap(), sums = new WeakMap(), create = Symbol.for("create");
    globalThis[create] ||= function (container) { slots.set(container, Object.create(null)); };
    const CreateSlots = globalThis[create];
    function setUp(value, cents) { check(cents); CreateSlots(value); slots.get(value).cents = cents; }
    function check(cents) { if (cents < 0) throw new RangeError(); }
    function sum(value) { if (!sums.has(value)) sums.set(value, () => slots.get(value).cents); return sums.get(value)(); }
    class Money {
      constructor(cents) { setUp(this, cents); sum(this); }
      get cents() { return sum(this); }
    }
    exports.default = app({ version: 1 }).service("till", () => new Scripted(new Money(5)));`);
  const cents = script(({ kept }) => kept.cents);
  assert.equal(node.value("till.run", cents), 5);
  node.restart();
  assert.equal(node.value("till.run", cents), 5);
});

test("a write to such an entry outside of a turn is refused", () => {
  const [coin] = started(money).node.service<Scripted<any[]>>("till").kept;
  assert.throws(() => coin.replace(1), { code: "MK_WRITE_OUTSIDE_TURN" });
  assert.equal(coin.cents, 5);
});

test("a cache may hold anything, and be written at any time", () => {
  const { node, change } = started(`
    const sums = new WeakMap(), seen = new WeakSet();
    class Order {
      items = [1, 2];
      constructor() { this.first = this.sum()(); }
      sum() { if (!sums.has(this)) sums.set(this, () => this.items.length); return sums.get(this); }
    }
    exports.change = (order) => { seen.add(order); sums.set(order, () => order.items.push(3)); return order.sum()(); };
    exports.default = app({ version: 1 }).service("shop", () => new Scripted(new Order()));`);
  const look = script(({ kept }) => change(kept));
  assert.equal(node.value("shop.run", look), 3);
  node.restart();
  assert.equal(node.value("shop.run", look), 4);
});

test("a function in an entry is refused with a path that shows the table", () => {
  const { node, Lamp } = started(`
    const parts = new WeakMap();
    class Lamp { constructor(on) { parts.set(this, { on }); } }
    exports.Lamp = Lamp;
    exports.default = app({ version: 1 }).service("shop", () => new Scripted([]));`);
  const outcome = node.call("shop.run", [script(({ kept }) => kept.push(new Lamp(() => 1)))]);
  assert.equal(codeOf(outcome), "MK_VALUE_NOT_PERSISTENT");
  assert.match(
    (outcome as { error: Error }).error.message,
    /^shop\.kept\[0\]\.<WeakMap parts>\.on is a function\. .* What a method adds later is a cache/,
  );
});
