/**
 * Goal: instances of classes that are written without `class` persist like any others, unless nothing would find their class again. Method: modules in the
 * styles of older libraries are compiled and evaluated, and their objects used, undone and recovered.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { HeapHarness } from "../lib/heap-harness.ts";

function load(source: string, classPath: string): any {
  const { code } = compileModule({ code: source, filename: "library.cjs", format: "commonjs", classPath });
  const module = { exports: {} };
  new Function("module", "exports", code)(module, module.exports);
  return module.exports;
}

const styles: Record<string, string> = {
  "a function with methods": `
    function Stack() { this.items = []; }
    Stack.prototype.push = function (item) { this.items.push(item); return this.items.length; };
    exports.make = () => new Stack();`,
  "a prototype that is replaced": `
    function Stack() { this.items = []; }
    Stack.prototype = { constructor: Stack, push(item) { this.items.push(item); return this.items.length; } };
    exports.make = () => new Stack();`,
  "a class as TypeScript writes it for ES5, with an heir": `
    var extend = function (heir, base) { function Empty() { this.constructor = heir; } Empty.prototype = base.prototype; heir.prototype = new Empty(); };
    var Base = (function () { function Base() { this.items = []; } Base.prototype.push = function (item) { this.items.push(item); return this.items.length; }; return Base; }());
    var Stack = (function (_super) { extend(Stack, _super); function Stack() { return _super.call(this) || this; } Stack.prototype.none = function () {}; return Stack; }(Base));
    exports.make = () => new Stack();`,
  "a universal module": `
    (function (root, factory) { module.exports = factory(); })(this, function () {
      var Stack = function Stack() { this.items = []; };
      Stack.prototype.push = function (item) { return this.items.push(item); };
      return { make: () => new Stack() };
    });`,
  "objects made from one": `
    const StackProto = Object.assign(Object.create({ none() {} }), { push(item) { return this.items.push(item); } });
    exports.make = () => Object.assign(Object.create(StackProto), { items: [] });`,
};

describe("instances of constructor functions", () => {
  for (const [style, source] of Object.entries(styles)) {
    it(`persist: ${style}`, () => {
      const { make } = load(source, `library-${Object.keys(styles).indexOf(style)}/stack`);
      let harness = HeapHarness.planted({ stack: make(), other: make() });
      for (let count = 1; count < 4; count++) {
        harness.turn((root: any) => assert.equal(root.stack.push(count), count));
        harness.undone((root: any) => void root.stack.push("undone"));
        harness = count === 2 ? harness.recoveredFromSnapshot(1, () => {}) : harness.recovered();
      }
      const { stack, other } = harness.root as any;
      assert.deepEqual([...stack.items], [1, 2, 3]);
      assert.equal(Object.getPrototypeOf(stack), Object.getPrototypeOf(make()));
      assert.deepEqual([...other.items], []);
    });
  }

  it("are refused if the function that makes the class may run several times", () => {
    const { clone } = load(
      "function clone() { function Price() {} Price.prototype.add = function () {}; return Price; } exports.clone = clone;",
      "prices/price",
    );
    const Price = clone();
    assert.throws(() => HeapHarness.planted({ price: new Price() }), {
      message: /price is an instance of Price, a class the heap does not know/,
    });
  });

  it("may keep the result of a method in a hidden property, which is made again after a restart", () => {
    const { make } = load(
      `const hash = Symbol.for("library/hash");
      function Text(text) { this.text = text; }
      Text.prototype[hash] = function () { const found = this.text.length; Object.defineProperty(this, hash, { value: () => found }); return found; };
      exports.make = (text) => new Text(text);`,
      "hashed/text",
    );
    const hashOf = (value: any): number => value[Symbol.for("library/hash")]();
    const hashed = make("two");
    assert.equal(hashOf(hashed), 3);
    const harness = HeapHarness.planted({ hashed, other: make("four") });
    assert.equal(hashOf(harness.root["other"]), 4);
    harness.turn((root: any) => void (root.other.text = "other"));
    harness.undone((root: any) => void (root.other.text = "undone"));
    const { root } = harness.recovered();
    assert.deepEqual([hashOf(root["hashed"]), hashOf(root["other"])], [3, 5]);
  });
});
