/**
 * Goal: a deployment that would lose or misread stored data is refused, one that may do so gets a warning, and harmless edits and restarts get
 * neither. Method: versions of a program given as text run one after the other on a simulated node.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { transformSync } from "esbuild";
import { MaceKenError } from "#maceken/index.js";
import { acceptingLoss, wordsIn } from "../lib/accepted-loss.ts";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";
import { programVersion } from "../lib/program-version.ts";
import { TestWorld, type TestNode } from "../lib/test-world.ts";

interface Version {
  readonly bank: string;
  /** Other classes, and `effects`. */
  readonly before?: string;
  readonly version?: number;
  readonly isKeyed?: boolean;
  readonly options?: string;
  /** Changes the compiled code. */
  readonly compiled?: (code: string) => string;
}

function appOf(given: string | Version): ReturnType<typeof programVersion> {
  const {
    bank,
    before = "",
    version = 1,
    isKeyed = false,
    options = "",
    compiled,
  } = typeof given === "string" ? { bank: given } : given;
  return programVersion(
    `const { volatile } = require("maceken"); ${before}
    class Bank extends Service { ${bank} }
    exports.default = app({ version: ${version}, ${options} })${isKeyed ? `.keyed("banks/:key", Bank, { wasUnnamed: true })` : `.service("bank", () => new Bank())`}
      .outside(typeof effects === "undefined" ? {} : effects);`,
    compiled,
  );
}

function begin(first: string | Version): TestNode {
  const test = new TestWorld();
  const a = test.node("a", appOf(first));
  test.pass(10);
  return a;
}

/** Returns the warnings of the start. */
function deploy(a: TestNode, next: string | Version, acceptLoss?: string): string[] {
  a.node.notes.length = 0;
  a.restart({ app: appOf(next), acceptLoss });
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

function refusalOf(...start: Parameters<typeof deploy>): MaceKenError {
  try {
    deploy(...start);
  } catch (error) {
    return error as MaceKenError;
  }
  assert.fail("the start was not refused");
}

/** The start is refused and writes nothing. With the option that it names, it warns of the same. Returns the refusal. */
function assertRefused(a: TestNode, next: string | Version, expected: RegExp): MaceKenError {
  const records = a.node.durable.length;
  return acceptingLoss((acceptLoss) => {
    assert.equal(a.node.durable.length, records);
    assert.match(deploy(a, next, acceptLoss).join("\n"), expected);
  });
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
  const many = (body: string): Version => ({
    before: `class Item { ${body} }`,
    bank: "items = Array.from({ length: 1200 }, () => new Item());",
  });
  const go = "static messages = { go: true }; go() { this.isUsed = true; }";
  const replaced = /has lost last and gained next: .*renamedFields/;
  const cases: readonly (readonly [string, string | Version, string | Version, RegExp?])[] = [
    ["one gone, another new", "last = 0;", "next = 0;", replaced],
    ["the same with a higher version", "last = 1;", upgraded("next = 0; upgraded() {}"), replaced],
    ["the same, private", "#last = 1;", "#next = 0;", /lost #last, .* = \{ "#last": "#next" \}/],
    ["a private one is gone", "#last = 1;", "", /lost #last, .* = \{ "#last": null \}/],
    [
      "the same, and `upgraded` sets a new one",
      "#last = 1;",
      upgraded("n = 0; upgraded() { this.n = 1; }"),
      /lost #last/,
    ],
    ["the same in a key", { isKeyed: true, bank: `#last = 1; ${go}` }, { isKeyed: true, bank: go }, /lost #last/],
    ["the same in many objects", many("#last = 1;"), many("added = 1;"), /Item has lost #last/],
    ["a public one is replaced in many objects", many("last = 1;"), many("next = 0;"), replaced],
    ["a private one becomes volatile", "#last = 1;", "#last = volatile(() => 1);"],
    [
      "the objects that lose one are gone",
      item("#last = 1;"),
      { ...item(""), version: 2, bank: "item = null; upgraded() { this.item = null; }" },
    ],
    [
      "only a constructor sets a new one",
      item(""),
      item("n; constructor(n) { this.n = n; }"),
      /Item has gained n, which only/,
    ],
    ["the same with an initialiser", item(""), item("n = undefined; constructor(n) { this.n = n; }")],
    ["a text becomes an array", item("tags = '';"), item("tags = [];"), /Item\.tags .* keep a string/],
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
    it(`${title}: ${expected === undefined ? "no warning" : "refused"}, and nothing at the next restart`, () => {
      const a = begin(first);
      a.call("bank.go");
      if (expected === undefined) assert.deepEqual(deploy(a, next), []);
      else assertRefused(a, next, expected);
      assert.deepEqual(deploy(a, next), []);
    });

  it("the line that a refusal names keeps the values", () => {
    for (const [from, to] of [
      ["amount", "balance"],
      ["#amount", "#balance"],
      ["amount", "#amount"],
    ]) {
      const wallet = (field = to): string =>
        `static messages = { add: true }; ${field} = 0; add(cents) { return this.${field} += cents; }`;
      const a = begin(wallet(from));
      a.call("bank.add", [500]);
      const line = /`(.*?)`/.exec(refusalOf(a, wallet()).remedy)![1]!;
      assert.deepEqual(deploy(a, `${line}; ${wallet()}`), []);
      assert.equal(a.value("bank.add", 1), 501);
    }
  });

  it("an accepted loss accepts no other, and the next refusal names both", () => {
    const a = begin("#a = 1; #b = 2; #c = 3;");
    const words = wordsIn(refusalOf(a, "#b = 2; #c = 3;"));
    const refusal = refusalOf(a, "#c = 3;", words);
    assert.deepEqual(refusal.details, ["Bank has lost #b, whose stored values are dropped"]);
    assert.equal(deploy(a, "#c = 3;", wordsIn(refusal)).length, 2);
  });

  it("a take-back of a higher version drops its private fields, and one of the same version must accept that", () => {
    const a = begin("");
    deploy(a, upgraded("#a = 1;"));
    a.restart({ app: appOf(""), takesBack: 2 });
    deploy(a, "#a = 1;");
    acceptingLoss((acceptLoss) => a.restart({ app: appOf(""), takesBack: 1, acceptLoss }));
  });

  it("a field of several types only gets a warning under a new name, or if the state has no outline", () => {
    const bank = "v = {}; born() { this.v = []; }";
    assertWarns(deploy(begin(bank), 'static renamedFields = { v: "w" }; w = {};'), /Bank\.w .* keep an array/);
    const simulated = new KernelOnFiles(appOf(bank), { keepsOutline: false });
    simulated.restart(appOf(bank));
    assert.match(simulated.notes.map(({ message }) => message).join(), /Bank\.v .* keep an array/);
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
  const edits: readonly (readonly [string, ("refuses" | "warns")?, RegExp?])[] = [
    ["who, sum, currency", "refuses", /run, which now needs \d: \(.*who, sum, currency\)/],
    ["sum, who", "refuses", /changed from \(.*who, sum\) to \(.*sum, who\)/],
    ["who, currency = 'EUR', sum = 0", "refuses", /changed from/],
    ["kind, who, sum", "refuses", /changed from/],
    ["sum", "refuses", /changed from/],
    ["who", "warns", /run, which now takes \d/],
    ["who, cents", "warns", /renamedParameters: \{ "(Bank\.#?)?run": \{ sum: "cents" \} \}/],
    ["who, sum, currency = f(',', [1, 2])"],
    ["who, ...rest"],
    ["who, { cents }"],
  ];
  const waiting = (kind: string, version: string | Version): TestNode => {
    const a = begin(version);
    a.test.world.perform = () =>
      kind === "a failed effect" ? { ok: false, error: new MaceKenError("MK_OUTSIDE_FAILED", "no") } : undefined;
    a.call("bank.go");
    a.test.pass(/dead|held/.test(kind) ? 600_000 : 10);
    return a;
  };
  const changed = (version: string | Version, more: Partial<Version>): Version => ({
    ...(typeof version === "string" ? { bank: version } : version),
    ...more,
  });
  for (const [kind, version] of Object.entries(kinds)) {
    it(`${kind}: refuses the start or gets a warning if its parameters no longer fit`, () => {
      for (const [parameters, verdict, expected] of edits) {
        const a = waiting(kind, version("who, sum"));
        const next = version(parameters);
        const said = verdict === "refuses" ? (assertRefused(a, next, expected!).details as string[]) : deploy(a, next);
        assertWarns(said, expected);
        if (expected !== undefined) assert.ok(said[0]!.startsWith(`${kind.split(",")[0]} has`), said[0]);
        assert.deepEqual(deploy(a, next), []);
      }
    });

    it(`${kind}: passes with the line that declares new names`, () => {
      const a = waiting(kind, version("who, sum"));
      const options = /`(renamedParameters.*?)`/.exec(refusalOf(a, version("sum, who")).remedy)![1]!;
      assert.deepEqual(deploy(a, changed(version("sum, who"), { options })), []);
    });
  }

  it("passes when a minifier gives other names to the parameters", () => {
    const compiled = (code: string): string => transformSync(`(() => { ${code} })()`, { minifyWhitespace: true }).code;
    for (const kind of ["a timer", "a timer, of a key", "a waiting effect", "a waiting effect, plain"])
      for (const names of [
        ["who, sum", "e, t", "t, e", "who, sum"],
        ["who", "e", "t", "who"],
      ]) {
        const [first, ...later] = names.map((each) =>
          changed(kinds[kind]!(each), each.includes("who") ? {} : { compiled }),
        );
        const a = waiting(kind, first!);
        for (const next of later) assert.deepEqual(deploy(a, next), []);
      }
  });

  it("passes if a dead letter had arguments for the new parameters all along", () => {
    const version = (run: string): string => methods["a dead letter"]!(run).replace("run(1, 2)", "run(0, 1, 2)");
    assertWarns(deploy(waiting("a dead letter", version("who, sum")), version("kind, who, sum")), /changed from/);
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
