/**
 * Goal: a deployment that certainly harms stored data is refused, one that likely does gets a warning, and harmless edits and restarts get
 * neither. Method: versions of a program given as text run one after the other on a simulated node.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MaceKenError } from "#maceken/index.js";
import { programVersion } from "../lib/program-version.ts";
import { TestWorld, type TestNode } from "../lib/test-world.ts";

interface Version {
  readonly bank: string;
  /** Other classes, and `effects`. */
  readonly before?: string;
  readonly version?: number;
  readonly isKeyed?: boolean;
}

function appOf(given: string | Version): ReturnType<typeof programVersion> {
  const { bank, before = "", version = 1, isKeyed = false } = typeof given === "string" ? { bank: given } : given;
  return programVersion(`const { volatile } = require("maceken"); ${before}
    class Bank extends Service { ${bank} }
    exports.default = app({ version: ${version} })${isKeyed ? `.keyed("banks/:key", Bank, { wasUnnamed: true })` : `.service("bank", () => new Bank())`}
      .outside(typeof effects === "undefined" ? {} : effects);`);
}

function begin(first: string | Version): TestNode {
  const test = new TestWorld();
  const a = test.node("a", appOf(first));
  test.pass(10);
  return a;
}

/** Returns the warnings of the start. */
function deploy(a: TestNode, next: string | Version): string[] {
  a.node.notes.length = 0;
  a.restart({ app: appOf(next) });
  const isOther = (message: string): boolean => /^shop\/bank#|dead letters? waits?|^the (effect|process)/.test(message);
  return a.node.notes
    .filter(({ level, message }) => level === "warn" && !isOther(message))
    .map(({ message }) => message);
}

function assertWarns(warnings: readonly string[], expected: RegExp | undefined): void {
  if (expected === undefined) return assert.deepEqual(warnings, []);
  assert.equal(warnings.length, 1, warnings.join("\n"));
  assert.match(warnings[0]!, expected);
}

describe("A stored field that hides a member", () => {
  const inItems = (item: string, bank = "", version = 1): Version => ({
    before: `class Base { get inherited() { return 0; } } class Item ${item}`,
    bank: `items = [new Item()]; ${bank}`,
    version,
  });
  const many = (item: string): Version => ({
    before: `class Item { ${item} }`,
    bank: "items = Array.from({ length: 1200 }, () => new Item());",
  });
  const refused: readonly (readonly [string, ...(string | Version)[], RegExp])[] = [
    ["a getter", "sum = 1;", "#sum = 0; get sum() { return this.#sum; }", /Bank\.sum hides the getter/],
    ["a setter", "sum = 1;", "set sum(value) {}", /hides the setter/],
    ["a method", "sum = 1;", "sum() {}", /hides the method/],
    [
      "after `upgraded` has only copied it",
      "sum = 1;",
      { version: 2, bank: "#sum = 0; get sum() { return this.#sum; } upgraded() { this.#sum = this.sum; }" },
      /Bank\.sum/,
    ],
    ["that a constructor had set", "constructor() { super(); this.sum = Math.random(); }", "sum() {}", /Bank\.sum/],
    ["that an earlier version has removed", "sum = 1;", "", "other = 1;", "other = 1; sum() {}", /Bank\.sum/],
    ["of a new base class", inItems("{ inherited = 1; }"), inItems("extends Base {}"), /Item\.inherited/],
    ["in many objects that get a uniform field", many("n = 1;"), many("#n = 0; get n() {}"), /Item\.n/],
  ];
  for (const [title, ...rest] of refused)
    it(`refuses the start: ${title}`, () => {
      const [first, ...versions] = rest.slice(0, -1) as (string | Version)[];
      const a = begin(first!);
      for (const version of versions.slice(0, -1)) deploy(a, version);
      const records = a.node.durable.length;
      const expected = { code: "MK_FIELD_HIDES_MEMBER", message: rest.at(-1), remedy: /renamedFields/ };
      assert.throws(() => deploy(a, versions.at(-1)!), expected);
      assert.equal(a.node.durable.length, records);
    });

  it("refuses the start of keyed services", () => {
    const a = begin({ isKeyed: true, bank: "static messages = { add: true }; sum = 0; add() { this.sum++; }" });
    a.call("ann.add");
    assert.throws(() => deploy(a, { isKeyed: true, bank: "sum() {}" }), { code: "MK_FIELD_HIDES_MEMBER" });
  });

  const passing: readonly (readonly [string, string | Version, string | Version])[] = [
    ["`upgraded` deletes it", "sum = 1;", { version: 2, bank: "sum() {} upgraded() { delete this.sum; }" }],
    [
      "`upgraded` replaces the objects",
      inItems("{ n = 1; }"),
      inItems("{ n() {} }", "upgraded() { this.items = []; }", 2),
    ],
    ["the class deletes it", "sum = 1;", "static renamedFields = { sum: null }; sum() {}"],
    ["new objects have the field too", inItems("{ inherited = 1; }"), inItems("extends Base { inherited = 1; }")],
    ["it is volatile now", "sum = 1;", "sum = volatile(() => () => 2);"],
  ];
  for (const [title, first, next] of passing)
    it(`is no problem if ${title}`, () => {
      const a = begin(first);
      assert.deepEqual([deploy(a, next), deploy(a, next)], [[], []]);
    });

  it("only gets a warning if the code that ran last had it so already", () => {
    const bank = "static messages = { put: true }; put(data) { Object.assign(this, data); } sum() {}";
    const a = begin(bank);
    a.call("bank.put", [{ sum: 1, toString: 2 }]);
    assertWarns(deploy(a, bank), /Bank\.sum hides the method/);
    assertWarns(deploy(a, { version: 2, bank: `${bank} other = 1;` }), /Bank\.sum hides the method/);
    assertWarns(deploy(a, { version: 2, bank: `${bank} other = 1; static renamedFields = { sum: null };` }), undefined);
  });
});

describe("Fields", () => {
  const upgraded = (bank: string): Version => ({ version: 2, bank });
  const item = (body: string): Version => ({ before: `class Item { ${body} }`, bank: "item = new Item(7);" });
  const replaced = /has lost #?last and gained #?next: .*renamedFields/;
  const cases: readonly (readonly [string, string | Version, string | Version, RegExp?])[] = [
    ["one gone, another new", "last = 0;", "next = 0;", replaced],
    ["the same with a higher version", "last = 1;", upgraded("next = 0; upgraded() {}"), replaced],
    ["the same, private", "#last = 1;", "#next = 0;", replaced],
    ["the same in another class", item("last = 1;"), item("next = 0;"), /^Item has lost/],
    [
      "the same in a constructor",
      item("constructor(n) { this.last = n; }"),
      item("constructor(n) { this.next = n; }"),
      replaced,
    ],
    [
      "the same, and `upgraded` sets a third",
      "last = 1;",
      upgraded("next = 0; at = 0; upgraded() { this.at = 1; }"),
      replaced,
    ],
    ["only gone", "last = 1;", ""],
    ["only new", "", "next = 1;"],
    ["taken over by the initialiser", "last = 1;", "next = this.last * 2;"],
    [
      "taken over by `upgraded`",
      "last = [1];",
      upgraded("next = new Set(); upgraded() { this.next.add(this.last[0]); }"),
    ],
    ["deleted by `upgraded`", "last = 1;", upgraded("next = 0; upgraded() { delete this.last; }")],
    ["deleted by the class", "#last = 1;", `static renamedFields = { "#last": null }; next = 0;`],
    [
      "an array becomes a Map",
      "ids = [];",
      "ids = new Map();",
      /Bank\.ids is initialised with a Map now, .* keep an array/,
    ],
    [
      "a Map becomes a record",
      "#ids = new Map();",
      "#ids = {};",
      /#ids is initialised with a record now, .* keep a Map/,
    ],
    ["a record becomes a Set", item("ids = { a: 1 };"), item("ids = new Set([1]);"), /^Item\.ids .* a Set/],
    [
      "a Set becomes an array and is renamed",
      "a = new Set();",
      `static renamedFields = { a: "b" }; b = [];`,
      /Bank\.b .* keep a Set/,
    ],
    ["a number becomes an arrow", "sum = 1;", "sum = () => 1;", /a function now, .* keep a number/],
    [
      "a collection that `upgraded` converts",
      "ids = [1];",
      upgraded("ids = new Set(); upgraded() { this.ids = new Set(this.ids); }"),
    ],
    ["a field of several types", "v = {}; born() { this.v = []; }", "v = {}; other = [];"],
  ];
  for (const [title, first, next, expected] of cases)
    it(`${title}: ${expected === undefined ? "no warning" : "one warning"}, and none at the next restart`, () => {
      const a = begin(first);
      assertWarns(deploy(a, next), expected);
      assert.deepEqual(deploy(a, next), []);
    });
});

describe("Stored work", () => {
  /** How each kind of work comes to have the arguments 1 and 2 for `run`. */
  const methods: Readonly<Record<string, (run: string) => string>> = {
    "a timer": (run) =>
      `static messages = { go: true }; go() { this.turn.schedule(this.run, 1e9, 1, 2); } run(${run}) {}`,
    "a timer, periodic and private": (run) =>
      `static messages = { go: true }; go() { this.turn.every(this.#run, 1e9, 1, 2); } async #run(${run}) { await this.turn.sleep(1); }`,
    "a deferred message": (run) =>
      `static messages = { go: true, run: { guard: () => false, otherwise: "defer" } }; go() { ref(this).run(1, 2); } run(${run}) {}`,
    "a dead letter": (run) =>
      `static messages = { go: true, run: true }; go() { ref(this).run(1, 2); } run(${run}) { throw new Error("no"); }`,
  };
  const effectOf = (effect: string): Version => ({
    before: `const effects = { run: ${effect} };`,
    bank: `static messages = { go: true }; go() { this.turn.outside("run", 1, 2); }`,
  });
  const kinds: Readonly<Record<string, (run: string) => string | Version>> = {
    ...methods,
    "a timer, of a key": (run) => ({ isKeyed: true, bank: methods["a timer, periodic and private"]!(run) }),
    "a dead letter, of `send`": (run) =>
      `static messages = { go: true }; go() { this.turn.send(this.run, 1, 2); } run(${run}) { throw new Error("no"); }`,
    "a held call": (run) =>
      `static messages = { go: true, run: { failure: "hold" } }; go() { ref(this).run(1, 2); } run(${run}) { throw new Error("no"); }`,
    "a failed effect": (run) => effectOf(`effect(async (context, ${run}) => {})`),
    "a callback": (run) =>
      `static messages = { go: true }; go() { this.turn.when(this.turn.event(), this.run, 1, 2); } run(outcome, ${run}) {}`,
    "a waiting effect": (run) => effectOf(`effect(async (context, ${run}) => {})`),
    "a waiting effect, plain": (run) => effectOf(`async ([${run}], context) => {}`),
  };
  const edits: readonly (readonly [string, RegExp?])[] = [
    ["who, sum, currency", /run, which now needs \d: \(.*who, sum, currency\)/],
    ["who", /run, which now takes \d/],
    ["sum, who", /changed from \(.*who, sum\) to \(.*sum, who\)/],
    ["who, currency = 'EUR', sum = 0", /changed from/],
    ["who, sum, currency = f(',', [1, 2])"],
    ["who, ...rest"],
    ["name, { cents }"],
  ];
  for (const [kind, version] of Object.entries(kinds))
    it(`${kind}: gets a warning if its parameters no longer fit`, () => {
      for (const [parameters, expected] of edits) {
        const a = begin(version("who, sum"));
        a.test.world.perform = () =>
          kind === "a failed effect" ? { ok: false, error: new MaceKenError("MK_OUTSIDE_FAILED", "no") } : undefined;
        a.call("bank.go");
        a.test.pass(/dead|held/.test(kind) ? 600_000 : 10);
        const warnings = deploy(a, version(parameters));
        assertWarns(warnings, expected);
        if (expected !== undefined) assert.ok(warnings[0]!.startsWith(`${kind.split(",")[0]} has`), warnings[0]);
        assert.deepEqual(deploy(a, version(parameters)), []);
      }
    });

  it("gets no warning if `upgraded` replaces it", () => {
    const a = begin("timer = this.turn.schedule(this.run, 1e9, 1, 2); run(who, sum) {}");
    const bank = `timer; run(sum, who, at) {}
      upgraded() { this.timer.cancel(); this.timer = this.turn.schedule(this.run, 1e9, 2, 1, 0); }`;
    assert.deepEqual(deploy(a, { version: 2, bank }), []);
  });

  it("gets no warning for arguments that a schema supplies, or that were left out before", () => {
    const schema = `const any = { "~standard": { validate: (value = 0) => ({ value }) } };`;
    const version = (args: string, run: string): Version => ({
      before: schema,
      bank: `static messages = { go: true, run: { args: [${args}], guard: () => false, otherwise: "defer" } };
        go() { ref(this).run(1); this.turn.schedule(this.tick, 1e9); this.turn.when(this.turn.event(), this.done); }
        run(${run}) {} tick(at) {} done() {}`,
    });
    const a = begin(version("any", "who"));
    a.call("bank.go");
    a.test.pass(10);
    assert.deepEqual(deploy(a, version("any, any", "who, sum")), []);
  });
});
