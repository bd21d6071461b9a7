/**
 * Goal: a field that a new version of a program sets in a constructor has its value in stored objects, or its class and name are noted.
 * Method: two versions of a service and of a stored class follow each other on the same data, with every usual way to set a field, in
 * plain JavaScript and TypeScript, and as compilers write them. What the older version had stays as it was, also where it was deleted.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { stripTypes } from "#maceken/compile/text/strip-types.js";
import { acceptingLoss } from "../lib/accepted-loss.ts";
import { builds } from "../lib/builds.ts";
import { TestWorld, type TestNode } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";

interface Version {
  /** In the bodies of both classes. */
  readonly members?: string;
  /** In both constructors, which have the parameter `given`. */
  readonly statements?: string;
  /** Before the classes. */
  readonly before?: string;
  readonly base?: string;
}

function program({ members = "", statements = "", before = "", base = "" }: Version): string {
  return `
    const { app, Service } = require("maceken");
    ${before}
    class Order ${base} { ${members}
      constructor(given) { ${base === "" ? "" : "super();"} this.id = given; ${statements} }
    }
    class Shop extends Service { ${members}
      static messages = { shown: true, change: true, make: true };
      constructor(given) { super(); this.orders = [new Order(7)]; this.given = given; ${statements} }
      make() { this.orders.push(new Order(8)); }
      change(name, value) { for (const each of [this, ...this.orders]) if (value === "deleted") delete each[name]; else each[name] = value; }
      shown(name) { return [this, ...this.orders].map((each) => name in each ? each[name] : "missing"); }
    }
    exports.default = app({ version: 1 }).service("shop", () => new Shop(5));`;
}

/** Modules in which a class declares a field are certainly not the work of an old compiler. */
const declares = "class Other { declared = 1; }";

/** A node whose state `first` has stored. */
function born(first: string): TestNode {
  const node = new TestWorld().node("n", programVersion(first));
  node.value("shop.shown", "id");
  return node;
}

function notesOf({ node }: TestNode): string {
  return node.notes.map(({ message }) => message).join("\n");
}

const same: Record<string, Version & { readonly value: unknown }> = {
  "a literal": { statements: "this.revenue = 100;", value: 100 },
  "a text": { statements: "this.revenue = `a${1 + 1}`;", value: "a2" },
  "a constant of the module": { before: "const most = 10 * 10;", statements: "this.revenue = most;", value: 100 },
  "an empty list": { statements: "this.revenue = [];", value: [] },
  "a Map": { statements: "this.revenue = new Map([['a', 1]]);", value: new Map([["a", 1]]) },
  "a chain": { statements: "this.other = this.revenue = 0;", value: 0 },
  "Object.assign": { statements: "Object.assign(this, { revenue: 100 });", value: 100 },
  "Object.assign behind a parameter": { statements: "Object.assign(this, given, { revenue: 100 });", value: 100 },
  "an array pattern": { statements: "[this.revenue, this.other] = [100, given];", value: 100 },
  "an object pattern": { statements: "({ a: this.revenue } = { a: 100 });", value: 100 },
  "a variable that holds this": { statements: "const self = this; self.revenue = 100;", value: 100 },
  "a statement behind others": {
    statements: "const a = given * 2; if (a) this.id = a; this.revenue = 100;",
    value: 100,
  },
  "a declared field": { members: "revenue;", statements: "this.revenue = 100;", value: 100 },
};

for (const [how, version] of Object.entries(same))
  test(`stored objects get the value of a new field: ${how}`, () => {
    const node = born(program({ before: declares }));
    node.restart({ app: programVersion(program({ ...version, before: `${declares}${version.before ?? ""}` })) });
    assert.deepEqual(node.value("shop.shown", "revenue"), [version.value, version.value]);
    node.value("shop.change", "revenue", "deleted");
    node.restart();
    assert.deepEqual(node.value("shop.shown", "revenue"), ["missing", "missing"], "it is new only once");
  });

const different: Record<string, Version> = {
  "from a parameter": { statements: "this.revenue = given;" },
  "computed from one": { statements: "const a = given * 2; this.revenue = a;" },
  conditional: { statements: "if (given > 5) this.revenue = 100;" },
  "conditional in an expression": { statements: "given && (this.revenue = 100);" },
  "behind a return": { statements: "if (given > 5) return; this.revenue = 100;" },
  "changed later": { statements: "this.revenue = 100; if (given) this.revenue += given;" },
  "changed in a loop": { statements: "this.revenue = 100; [1].forEach((each) => { this.revenue += each; });" },
  "filled later": { statements: "this.revenue = []; this.revenue.push(given);" },
  "by a function": { before: "function fill(o) { o.revenue *= 2; }", statements: "this.revenue = 100; fill(this);" },
  "by a method": { members: "fill() { this.revenue = 100; }", statements: "this.fill();" },
  "by a base class's method": {
    before: "class Base { fill() { this.revenue = 1; } }",
    base: "extends Base",
    statements: "this.fill?.();",
  },
  "from a variable": { before: "let next = 1;", statements: "this.revenue = next++;" },
  "from the clock": { statements: "this.revenue = Date.now();" },
  "with defaults": { statements: "Object.assign(this, { revenue: 100 }, given);" },
  "in a pattern with a default": { statements: "({ revenue: this.revenue = 100 } = given);" },
  declared: { members: "revenue;", statements: "this.revenue = given;" },
};

for (const [how, version] of Object.entries(different))
  test(`a new field whose value may differ is named: ${how}`, () => {
    const node = born(program({ before: declares }));
    const app = programVersion(program({ ...version, before: `${declares}${version.before ?? ""}` }));
    if (how === "declared") acceptingLoss((acceptLoss) => node.restart({ app, acceptLoss }));
    else node.restart({ app });
    for (const value of node.value("shop.shown", "revenue") as unknown[])
      assert.ok(value === "missing" || value === undefined, String(value));
    assert.match(notesOf(node), /Order\.revenue is undefined in 1 stored object.*upgraded/);
    const count = notesOf(node).length;
    node.restart();
    assert.doesNotMatch(notesOf(node).slice(count), /revenue/);
  });

test("a base class may set the field", () => {
  const node = born(program({ before: `${declares} class Base {}`, base: "extends Base" }));
  const before = `${declares} class Base { constructor() { this.revenue = 100; } }`;
  node.restart({ app: programVersion(program({ before, base: "extends Base" })) });
  assert.deepEqual(node.value("shop.shown", "revenue"), ["missing", 100]);
});

test("what the older version had stays untouched: other values, undefined, deleted", () => {
  for (const before of ["", declares]) {
    const first = program({ before, statements: "this.revenue = 100;" });
    for (const value of [7, undefined, null, "deleted"]) {
      const node = born(first);
      node.value("shop.change", "revenue", value);
      node.restart({ app: programVersion(program({ before, statements: "this.revenue = 200; this.added = 1;" })) });
      const kept = value === "deleted" ? "missing" : value;
      assert.deepEqual(node.value("shop.shown", "revenue"), [kept, kept]);
      assert.deepEqual(node.value("shop.shown", "added"), [1, 1]);
    }
  }
});

const lowered = builds.find(({ name }) => name === "esbuild es2021")!.compile;
for (const [how, compile] of Object.entries({ "as written": (text: string) => text, "by esbuild": lowered }))
  test(`an initialiser in the next version is the remedy, ${how}`, () => {
    const version = (parts: Version) => programVersion(compile(program(parts)));
    const members = "kept = 1;";
    const node = born(compile(program({ members })));
    node.restart({ app: version({ members, statements: "this.revenue = given;" }) });
    node.value("shop.make");
    assert.match(notesOf(node), /Order\.revenue is undefined/);
    node.restart();
    node.restart({ app: version({ members: `${members} revenue = 100;` }) });
    assert.deepEqual(node.value("shop.shown", "revenue"), [100, 100, 8]);
  });

test("in TypeScript: declared fields, and parameter properties", () => {
  const version = (fields: string, parameters: string, statements: string): string =>
    stripTypes(
      `import { app, Service } from "maceken";
      class Shop extends Service { ${fields}
        static messages = { shown: true };
        constructor(${parameters}) { super(); ${statements} }
        shown(): unknown { return [(this as any).revenue, (this as any).owner]; }
      }
      exports.default = app({ version: 1 }).service("shop", () => new Shop());`.replace(
        /^import.*$/m,
        'const { app, Service } = require("maceken");',
      ),
      "shop.ts",
      "commonjs",
    ).code;
  const node = born(version("kept = 1;", "", ""));
  const app = programVersion(version("kept = 1; revenue: number;", 'private owner = "ann"', "this.revenue = 100;"));
  const { message } = acceptingLoss((acceptLoss) => node.restart({ app, acceptLoss }));
  assert.match(message, /: Shop has gained owner, which only a constructor sets/);
  assert.deepEqual(node.value("shop.shown"), [100, undefined]);
  assert.match(notesOf(node), /Shop\.owner is undefined/);
});

for (const { name, compile, isMinified } of builds.filter((build) => !build.isMinified))
  test(`${name}: stored objects get the value of a field that the constructor sets`, () => {
    assert.ok(!isMinified);
    const node = born(compile(program({ members: "kept = 1;" })));
    const second = program({ members: "kept = 1;", statements: "this.revenue = 100;" });
    node.restart({ app: programVersion(compile(second)) });
    assert.deepEqual(node.value("shop.shown", "revenue"), [100, 100]);
  });
