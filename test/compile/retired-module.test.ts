/**
 * Goal: code of a retired module reaches private members and classes of today's, in every form in which a program writes it. Method: two modules with classes of the
 * same names, the older one retired, whose methods are called on objects of the newer.
 */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { classOf, resolveClass } from "#maceken/heap/classes/class-registry.js";
import { retireClasses } from "#maceken/heap/loading/retired-classes.js";
import { installRuntime } from "#maceken/async/install.js";
import { builds } from "../lib/builds.ts";

installRuntime();

function load(classPath: string, code: string, isRetired = false): Record<string, any> {
  const module = { exports: {} };
  const compiled = compileModule({ code, filename: "m.cjs", format: "commonjs", classPath, isRetired }).code;
  new Function("module", "require", compiled)(module, createRequire(import.meta.url));
  return module.exports;
}

test("private members and classes are today's", () => {
  const now = load(
    "retired-test/bank",
    `
    class Entry { constructor(n) { this.n = n; } static one = 1; }
    class Bank { #total = 5; #other = "x"; #double(n) { return n * 2; } total() { return this.#total; } }
    module.exports = { Entry, Bank };`,
  );
  const old = load(
    "retired-test/bank.v1",
    `
    class Entry { constructor(n) { this.old = n; } static one = 2; }
    class Bank {
      #total = 0; #gone = 1; static #count = 7;
      #double(n) { return n * 3; }
      all(bank = this) {
        const made = new Entry(1);
        bank.#total += 2;
        bank . #total++;
        [bank.#total] = [bank.#total * 10];
        return [bank?.#total, bank.#double(4), #total in bank, #total in {}, made instanceof Entry, made.n, Entry.one, Bank.#count];
      }
      missing() { return this.#gone; }
      onlyOld() { return new Only().next(); }
      inner() { const self = this; return new (class { #total = "own"; text() { return this.#total + self.#double(1); } })().text(); }
    }
    class Only { #n = 3; next() { return ++this.#n; } }
    module.exports = { Entry, Bank, Only };`,
    true,
  );
  retireClasses("retired-test/bank.v1");
  const bank = new now["Bank"]();
  const { all, missing, inner, onlyOld } = old["Bank"].prototype;
  assert.deepEqual(all.call(bank), [80, 8, true, false, true, 1, 1, 7]);
  assert.equal(bank.total(), 80);
  assert.throws(() => missing.call(bank), { code: "MK_FRAMES_OUTDATED", message: /#gone/ });
  assert.equal(inner.call(bank), "own2");
  assert.equal(onlyOld.call(bank), 4);
  assert.equal(classOf(old["Only"])!.name, "retired-test/bank.v1#Only");
  assert.equal(resolveClass("retired-test/bank#Only"), classOf(old["Only"]));
});

for (const name of ["tsc ES2021, fields assigned", "SWC es2021", "esbuild es2021", "Oxc es2021"])
  test(`so are private members in WeakMaps, as ${name} makes them`, () => {
    const { compile } = builds.find((build) => build.name === name)!;
    const path = `retired-${name.replace(/\W/g, "-")}/bank`;
    const bank = (members: string): string => `
      class Bank { ${members} total() { return this.#total; } }
      module.exports = { Bank };`;
    const now = load(
      path,
      compile(bank("#other = 1; #total = 5; #double(n) { return n * 2; } twice() { return this.#double(1); }")),
    );
    const all =
      "all() { this.#total += 2; this.#total++; return [this.#total, this.#double(4), #total in this, #total in {}]; }";
    const old = load(`${path}.v1`, compile(bank(`#total = 0; #double(n) { return n * 3; } ${all}`)), true);
    retireClasses(`${path}.v1`);
    const account = new now["Bank"]();
    assert.deepEqual(old["Bank"].prototype.all.call(account), [8, 12, true, false]);
    assert.equal(account.total(), 8);
  });
test("also in a package whose name has a scope", () => {
  const now = load("@scope/shop/bank", "class Bank { #total = 5; } module.exports = Bank;");
  const Old = load(
    "@scope/shop/bank.v1",
    "class Bank { #total = 0; total() { return this.#total; } } module.exports = Bank;",
    true,
  ) as unknown as { prototype: { total(): number } };
  retireClasses("@scope/shop/bank.v1");
  assert.equal(Old.prototype.total.call(new (now as never as new () => { total(): number })()), 5);
});
