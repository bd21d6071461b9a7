/**
 * Goal: nothing is stored under names that a minifier has chosen, and nobody who writes short names is taken for a minifier.
 * Method: services are minified by esbuild in different ways and run in a simulated world.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { transformSync, type TransformOptions } from "esbuild";
import type { MaceKenError } from "#maceken/base/error.js";
import { TestWorld } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";

const program = (shop: string): string => `
  import { app, Service } from "maceken";
  ${shop}
  export default app({ version: 1 }).service("shop", () => new Shop());`;

const publicFields = program(`
  class Order { total = 0; pay(amount: number) { this.total += amount; return this.total; } }
  class Shop extends Service {
    static readonly messages = { pay: true };
    order = new Order();
    pay(amount: number) { return this.order.pay(amount); }
  }`);
const privateFields = program(`
  class Shop extends Service {
    static readonly messages = { pay: true };
    static readonly persistentName = "Shop";
    #total = 0;
    pay(amount: number) { this.#total += amount; return this.#total; }
  }`);

function start(source: string, options: TransformOptions): () => unknown {
  const { code } = transformSync(source, { loader: "ts", format: "cjs", target: "es2022", ...options });
  return () => {
    const module = `const module = { exports: {} };\n${code}\nexports.default = module.exports.default;`;
    const node = new TestWorld().node("n", programVersion(module));
    node.value("shop.pay", 2);
    node.restart();
    return node.value("shop.pay", 3);
  };
}

function refusal(names: string): (error: MaceKenError) => boolean {
  return ({ code, message, remedy }) => {
    assert.equal(code, "MK_VALUE_NOT_PERSISTENT");
    assert.match(message, new RegExp(names));
    assert.match(remedy, /source map/);
    return true;
  };
}

describe("without a source map", () => {
  test("a class whose name was minified is refused before anything is stored", () => {
    assert.throws(start(publicFields, { minify: true }), refusal("give its name to others"));
  });

  test("a class that says its name is not, unless it has minified private fields", () => {
    const named = publicFields.replace(/class (\w+).*\{$|class Order \{/gm, (line) =>
      line.includes("Order") ? `${line} static persistentName = "Order";` : `${line} static persistentName = "Shop";`,
    );
    assert.equal(start(named, { minify: true })(), 5);
    assert.throws(start(privateFields, { minify: true }), refusal(String.raw`private members \(#\w\)`));
  });

  test("esbuild's keepNames is enough for classes without private fields", () => {
    assert.equal(start(publicFields, { minify: true, keepNames: true })(), 5);
    assert.throws(start(privateFields, { minify: true, keepNames: true }), refusal("private members"));
  });
});

describe("short names that somebody wrote are taken as they are", () => {
  const short = program(`
    class A { #a = 0; b(c: number) { this.#a += c; return this.#a; } }
    class Shop extends Service { static readonly messages = { pay: true }; a = new A(); pay(c: number) { return this.a.b(c); } }`);
  for (const [how, options] of Object.entries({
    "in code that is not minified": {},
    "in code without blanks": { minifyWhitespace: true },
    "in code that is shorter, but has its names": { minifyWhitespace: true, minifySyntax: true },
  }))
    test(how, () => assert.equal(start(short, options)(), 5));
});
