/**
 * Goal: a field that is new in a release has its initial value in stored objects also where a compiler has turned fields into
 * assignments, and otherwise only where a constructor always gives it the same one. Method: small services go through a release that adds
 * to their constructors.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { builds } from "../lib/builds.ts";
import { codeOf, TestWorld } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";
import { script } from "../lib/services.ts";

/** The keys and values of an order that was stored by `first`, after a start with `second`. */
function upgraded(first: string, second: string): unknown {
  const program = (order: string): string => `
    const later = {};
    ${order}
    exports.default = app({ version: 1 }).service("shop", () => new Scripted(new Order(7)));`;
  const show = script(({ kept }) => Object.entries(kept));
  const drop = script(({ kept }) => delete kept.dropped);
  const node = new TestWorld().node("n", programVersion(program(first)));
  node.value("shop.run", drop);
  node.restart({ app: programVersion(program(second)) });
  const shown = node.value("shop.run", show);
  node.restart();
  assert.deepEqual(node.value("shop.run", show), shown, "once is enough");
  return shown;
}

const first = "class Order { constructor(id) { this.id = id; this.dropped = 1; } }";

test("assignments at the beginning of a constructor are initial values, unless they need something from inside", () => {
  const second = `class Order {
    constructor(id) {
      this.id = id; this.dropped = 1; this.double = id * 2; this.list = [1]; this.length = this.list.length;
      const tax = 3;
      this.tax = tax; this.late = 4;
    }
  }`;
  assert.deepEqual(upgraded(first, second), [
    ["id", 7],
    ["list", [1]],
    ["length", 1],
    ["late", 4],
  ]);
});

test("where the compiler keeps declarations, the program itself has written them: they must be the same for all objects", () => {
  const second =
    "class Order { constructor(id) { this.id = id; this.total = 0; this.at = Date.now(); } } class Other { declared = 1; }";
  assert.deepEqual(upgraded(first, second), [
    ["id", 7],
    ["total", 0],
  ]);
});

test("a call with an object and a name makes a field only if it defines a property", () => {
  const second = `
    function on(object, event, value) { later[event] = [object, value]; }
    function define(object, key, value) {
      return Object.defineProperty(object, key, { value, enumerable: true, configurable: true, writable: true });
    }
    class Order { constructor(id) { on(this, "change", 1); define(this, "defined", 2); this.id = id; } }`;
  assert.deepEqual(upgraded(first, second), [
    ["id", 7],
    ["defined", 2],
  ]);
});

const counter = (fields: string, shown: string): string => `
  const { app, Service } = require("maceken");
  class Other { #item = 1; get() { return this.#item; } }
  class Counter extends Service {
    static messages = { show: true };
    ${fields}
    show() { return ${shown}; }
  }
  exports.default = app({ version: 1 }).service("counter", () => new Counter());`;

for (const name of ["esbuild es2021", "SWC es2021", "Oxc es2021"]) {
  const { compile } = builds.find((build) => build.name === name)!;

  test(`${name}: fields that differ only in digits are found by their order, and their number may not change`, () => {
    const fields = "#item = 5; #item2 = [6];";
    const node = new TestWorld().node("n", programVersion(compile(counter(fields, "0"))));
    node.value("counter.show");
    const another = `class Another { #item = 1; #item2 = 2; get() { return this.#item + this.#item2; } }`;
    node.restart({
      app: programVersion(compile(another + counter("#item = 0; #item2 = 0;", "[this.#item, this.#item2]"))),
    });
    assert.deepEqual(node.value("counter.show"), [5, [6]]);
    const more = programVersion(compile(counter(`${fields} #item3 = 7;`, "[this.#item, this.#item2, this.#item3]")));
    assert.throws(() => node.restart({ app: more }), { code: "MK_CLASS_AMBIGUOUS", message: /Counter.*#item/ });
  });
}

test("a value that looks like the entry of a compiler is a value", () => {
  const fields = "#a = { get: true }; #b = { writable: true, value: 1 }; #c = { set: 1, get: 2 };";
  for (const { compile, isMinified } of builds) {
    if (isMinified) continue;
    const node = new TestWorld().node("n", programVersion(compile(counter(fields, "[this.#a, this.#b, this.#c]"))));
    node.value("counter.show");
    node.restart();
    assert.deepEqual(node.value("counter.show"), [{ get: true }, { writable: true, value: 1 }, { set: 1, get: 2 }]);
  }
});

test("a refused turn leaves the fields as they were", () => {
  const { compile } = builds.find(({ name }) => name === "SWC es2021")!;
  const shown = "(this.#a++, this.#b = () => 1, 0)";
  const node = new TestWorld().node(
    "n",
    programVersion(compile(counter("#a = 1; #b = 2; get a() { return this.#a; }", shown))),
  );
  assert.equal(codeOf(node.call("counter.show")), "MK_VALUE_NOT_PERSISTENT");
  assert.equal(node.service<{ a: number }>("counter").a, 1);
});
