/**
 * Goal: state that a program keeps in WeakMaps and WeakSets of its own is durable if it was put there while its object was
 * constructed; everything else in them is a cache, which works as it does without MaceKen. Method: services with both run
 * through turns that fail, crashes and releases.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";
import { script } from "../lib/services.ts";

function started(source: string): TestNode {
  return new TestWorld().node("n", programVersion(source));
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
  class Till extends Service {
    static messages = { act: true, refuse: true, show: true };
    coins = [new Money(5), new Money(50)];
    act() { this.coins[0].add(1); this.coins[1].close(); this.coins.push(new Money(70)); return this.show(); }
    refuse() { this.coins[0].replace(9); this.coins[0].close(); this.coins[2].close(); throw new Rejection("no"); }
    show() { return this.coins.join(" "); }
  }
  exports.default = app({ version: 1 }).service("till", () => new Till());`;

test("entries made in a constructor are stored, undone and loaded, and so is their absence", () => {
  const node = started(money);
  const after = "6,true,false, 50,false,false, 70,true,true,much";
  assert.equal(node.value("till.show"), "5,true,false, 50,true,true,much");
  assert.equal(node.value("till.act"), after);
  assert.equal(node.call("till.refuse").ok, false);
  assert.equal(node.value("till.show"), after);
  node.restart();
  assert.equal(node.value("till.show"), after);
  assert.equal(node.call("till.refuse").ok, false);
  assert.equal(node.value("till.show"), after);
});

test("entries that a function makes for a constructor are state as well", () => {
  const node = started(`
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
  const node = started(money);
  const [coin] = node.service<{ coins: { replace(cents: number): void; cents: number }[] }>("till").coins;
  assert.throws(() => coin!.replace(1), { code: "MK_WRITE_OUTSIDE_TURN" });
  assert.equal(coin!.cents, 5);
});

test("a cache may hold anything, and be written at any time", () => {
  const node = started(`
    const sums = new WeakMap(), seen = new WeakSet();
    class Order {
      items = [1, 2];
      constructor() { this.first = this.sum()(); }
      sum() { if (!sums.has(this)) sums.set(this, () => this.items.length); return sums.get(this); }
    }
    class Shop extends Service {
      static messages = { look: true };
      order = new Order();
      look() { seen.add(this.order); sums.set(this.order, () => this.order.items.push(3)); return this.order.sum()(); }
    }
    exports.sum = (order) => { sums.delete(order); seen.add(order); return order.sum()(); };
    exports.default = app({ version: 1 }).service("shop", () => new Shop());`);
  assert.equal(node.value("shop.look"), 3);
  node.restart();
  assert.equal(node.value("shop.look"), 4);
});

test("a function in an entry is refused with a path that shows the table", () => {
  const node = started(`
    const parts = new WeakMap();
    class Lamp { constructor(on) { parts.set(this, { on }); } }
    class Shop extends Service {
      static messages = { buy: true };
      lamps = [];
      buy() { this.lamps.push(new Lamp(() => 1)); }
    }
    exports.default = app({ version: 1 }).service("shop", () => new Shop());`);
  const outcome = node.call("shop.buy");
  assert.equal(codeOf(outcome), "MK_VALUE_NOT_PERSISTENT");
  assert.match(
    (outcome as { error: Error }).error.message,
    /^shop\.lamps\[0\]\.<WeakMap parts>\.on is a function\. .* What a method adds later is a cache/,
  );
});
