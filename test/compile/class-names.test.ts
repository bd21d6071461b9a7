/**
 * Goal: a class is stored under the name that its source gives it, whatever compiler the program went through, so that builds can
 * take over each other's data, and no class gets another one's objects because a compiler counts its variables anew.
 * Method: the usual compilers build a module with each way to write a class; then two releases of a service follow each other.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { builds } from "../lib/builds.ts";
import { TestWorld } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";

/** The names under which a module registers its classes. */
function namesIn(code: string, classPath = "shop/stdin"): string[] {
  const compiled = compileModule({ code, filename: "shop.cjs", format: "commonjs", classPath }).code;
  return [...compiled.matchAll(/\(this,"shop\/\w+#([^"]+)"/g)].map((found) => found[1]!).sort();
}

const source = `
  export class Declared { static first = new Declared(); static all = new Set([this.first]); }
  export class Counted { static #count = 0; #id = ++Counted.#count; static { this.name; } get id() { return this.#id; } }
  export const Held = class { static next = 1; };
  export const Secret = class { #a = 1; get a() { return this.#a; } };
  let Assigned: unknown; Assigned = class { static next = 1; }; export { Assigned };
  export const named = class Own { static next = Own.name; };
  export const parts = { Part: class { static next = 1; } };
  export class Holder { static Inner = class { static next = 1; }; }
  export const mixin = (base: new () => object) => class extends base { static next = 1; id = 2; };
  export const pair = [class { static next = 1; }, class { static next = 2; }];
  export default class { static next = 1; }`;
const names =
  "Assigned Counted Declared Held Holder Inner Own Part Secret default mixin.anonymous pair.anonymous1of2 pair.anonymous2of2";

describe("classes have the names of their source, built with", () => {
  for (const { name, compile } of builds)
    test(name, () => {
      // esbuild removes the names of class expressions if it needs a variable for the class.
      const expected = /^esbuild es202[01]/.test(name) ? names.replace("Own", "named") : names;
      assert.deepEqual(namesIn(compile(source)), expected.split(" ").sort());
    });
});

test("names that somebody wrote are taken as they are", () => {
  const written =
    "class _Base {} const _local = class {}; class Order_default {} const a = { _b: class {} }; class _a {}";
  assert.deepEqual(namesIn(written), ["Order_default", "_Base", "_a", "_b", "_local"]);
});

const shop = (classes: string, stored: string): string => `
  import { app, Service } from "maceken";
  ${classes}
  class Shop extends Service {
    static messages = { add: true, show: true };
    goods: object[] = [];
    add() { this.goods.push(${stored}); }
    show() { return this.goods.map((each) => String(each)); }
  }
  export default app({ version: 1 }).service("shop", () => new Shop());`;
const goods = (name: string): string => `
  const ${name} = class { static sold = 0; #price = 1; toString() { return "${name} " + this.#price; } };`;

describe("objects keep their classes when others come and go, built with", () => {
  for (const { name, compile } of builds.filter((build) => /ES2017|es20(?:17|21)/.test(build.name)))
    test(name, () => {
      const first = shop(goods("Pen") + goods("Book") + goods("Lamp"), "new Book(), new Lamp()");
      const node = new TestWorld().node("n", programVersion(compile(first)));
      node.value("shop.add");
      const second = shop(goods("Table") + goods("Chair") + goods("Lamp") + goods("Book"), "new Table(), new Chair()");
      node.restart({ app: programVersion(compile(second)) });
      node.value("shop.add");
      node.restart();
      assert.deepEqual(node.value("shop.show"), ["Book 1", "Lamp 1", "Table 1", "Chair 1"]);
      assert.throws(() => node.restart({ app: programVersion(compile(shop(goods("Table") + goods("Lamp"), "0"))) }), {
        code: "MK_CLASS_MISSING",
      });
    });
});

test("objects of classes without names are missing, and not exchanged, when there is another such class", () => {
  const { compile } = builds[0]!;
  const version = (kinds: string): unknown =>
    programVersion(compile(shop(`const kinds = [${kinds}];`, "new (kinds.at(-1)!)()")));
  const kind = (name: string): string => `class { toString() { return "${name}"; } }`;
  const node = new TestWorld().node("n", version(kind("pen")));
  node.value("shop.add");
  node.restart({ app: version(kind("blue pen")) });
  assert.deepEqual(node.value("shop.show"), ["blue pen"]);
  assert.throws(() => node.restart({ app: version(`${kind("book")}, ${kind("pen")}`) }), { code: "MK_CLASS_MISSING" });
});
