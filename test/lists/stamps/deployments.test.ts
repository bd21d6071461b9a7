/** Goal: a start rebuilds the lists that it may have outdated, and no others. Method: versions of a program follow each other on one node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { transformSync } from "esbuild";
import { nameOfPart } from "#maceken/base/part.js";
import { KernelWorld } from "../../lib/kernel-world/world.ts";
import { programExports, programVersion } from "../../lib/program-version.ts";
import { KernelOnFiles, shown } from "../../lib/kernel-on-files.ts";
import { orderName } from "../../keys/sleep/versions.ts";

const base = `const { app, list, Service } = require("maceken");
  const bucket = (day) => day;
  class Order extends Service {
    static messages = { make: { creates: true } };
    static lists = { byDay: list((order) => ({ group: [bucket(order.day)], order: order.slot, row: order.name }), {}) };
    day = 0; slot = 0; name = ""; cents = 0;
    make(slot, waits) { this.slot = slot; this.name = "n" + slot; if (waits) void this.watch(); }
    async watch() { try { await this.remind(); } catch { this.name = "lost"; } }
    async remind() { await this.turn.sleep(1e9); }
    /* members */
  }
  class Desk extends Service {
    static messages = { fill: true, day: { readOnly: true } };
    fill() { for (const slot of [1, 2, 3, 4]) ref(Order, "" + slot).make(slot); }
    day(number) { return Order.lists.byDay(number).page().rows.join(); }
  }
  exports.default = app({ version: 1 }).keyed("orders/:id", Order).service("desk", () => new Desk());`;

type Edit = readonly [from: string | RegExp, to: string];

const member = (text: string): Edit => ["/* members */", `${text} /* members */`];
const version = (number: number): Edit => ["version: 1", `version: ${number}`];
const upgraded = (text: string, number = 2): Edit[] => [version(number), member(`upgraded(from) { ${text} }`)];
const renamedVariable: Edit = [/\border(?=[.)])/g, "each"];
const newRow: Edit = ["order.name", "order.name + '!'"];
const newOrder: Edit = ["order.slot", "-order.slot"];
const newHelper: Edit = ["=> day;", "=> day + 1;"];
const noSleep: Edit = ["await this.turn.sleep(1e9);", ""];
const unique: Edit = [", {})", ", { unique: true })"];
const option = (text: string): Edit => ["app({", `app({ ${text},`];
const undivided = option("parts: false");

function appWith(edits: readonly Edit[], changed?: (code: string) => string): any {
  return programVersion(edited(base, edits), changed);
}

function edited(text: string, edits: readonly Edit[]): string {
  return edits.reduce((each, [from, to]) => each.replace(from, to), text);
}

function minified(code: string): string {
  return transformSync(`(() => { ${code} })()`, { minify: true }).code;
}

function unstamped(code: string): string {
  return code.replace(/,\{"group":.*?"isSelfContained":\w+\}/, "");
}

class Shop extends KernelOnFiles {
  constructor(sleeps: boolean, app = appWith([])) {
    super(app, { sleepsNow: () => sleeps });
    for (const slot of [1, 2]) this.call(`${orderName(`${slot}`)}.make`, [slot, slot === 1]);
    this.pass(1_000);
    assert.equal(this.kernel.state.keyed!.size, sleeps ? 0 : 2);
  }

  /** Runs only the first turn, and returns what is outdated then. */
  deploy(...given: Parameters<typeof appWith>): string {
    return this.deployApp(appWith(...given));
  }

  deployApp(app: any): string {
    this.restart(app, { settles: false });
    const { rebuild } = this.kernel.state.lists!.get("orders.byDay")!;
    return rebuild === undefined ? "nothing" : (rebuild.outdated ?? "group");
  }

  get rows(): unknown {
    this.settle();
    return this.call("desk.day", [0]);
  }
}

const resume = member(`static resume = { "remind#1": "instead" }; async instead() { await 0; this.name = "resumed"; }`);
const renamedField = [
  [/\.slot/g, ".place"],
  ["slot = 0", "place = 0"],
] as const;
const cases: [title: string, edits: readonly Edit[], outdated: string, rows: string][] = [
  ["a renamed variable", [renamedVariable], "nothing", "n1,n2"],
  ["a resumed call", [noSleep, resume], "nothing", "resumed,n2"],
  ["a parked call", [noSleep, option("missingMethods: 'dead-letters'")], "nothing", "lost,n2"],
  ["a renamed field", [...renamedField, member("static renamedFields = { slot: 'place' };")], "nothing", "n1,n2"],
  ["a replaced field", [...renamedField, member("static renamedFields = { slot: null };")], "order", "n1,n2"],
  ["an unrelated upgrade", upgraded("this.cents *= 100"), "nothing", "n1,n2"],
  [
    "an unrelated upgrade in a method",
    [member("add(n) { this.cents += n; }"), ...upgraded("this.add(this.day)")],
    "nothing",
    "n1,n2",
  ],
  [
    "an upgrade in an async method",
    [member("async move() { await 0; this.day++; }"), ...upgraded("void this.move()")],
    "group",
    "",
  ],
  ["an upgrade of the row", upgraded("this.name += from"), "row", "n11,n21"],
  ["an upgrade that ends a key", upgraded("if (this.slot === 2) this.turn.end()"), "nothing", "n1"],
  ["a new row, and an upgrade of the order", [newRow, ...upgraded("this.slot *= -1")], "order", "n2!,n1!"],
  ["a new row and helper", [newRow, newHelper], "group", ""],
  ["a new helper, and an unrelated upgrade", [newHelper, ...upgraded("this.cents++")], "group", ""],
];

for (const sleeps of [false, true]) {
  const state = sleeps ? "asleep" : "awake";
  for (const [title, edits, outdated, rows] of cases)
    test(`${title} outdates ${outdated}, ${state}`, () => {
      const shop = new Shop(sleeps);
      assert.equal(shop.deploy(edits), outdated);
      assert.equal(shop.rows, rows);
    });

  test(`the sample notices a helper that the compiler cannot see, ${state}`, () => {
    const hidden: Edit = ["const bucket", "let bucket"];
    for (const edits of [[newRow], upgraded("this.cents++")])
      assert.equal(new Shop(sleeps, appWith([hidden])).deploy([hidden, newHelper, ...edits]), "group");
  });

  test(`a new field and an \`upgraded\` that only sets a timer rebuild a list only if its rows differ, ${state}`, () => {
    const edits = [member("isCounted = false;"), ...upgraded("this.turn.schedule(() => { this.make(1); }, 1e9)")];
    for (const [row, outdated] of [
      ["key.name", "nothing"],
      ["Object.keys(key)", "group"],
    ]) {
      const helper: Edit[] = [
        ["order.name", "rowOf(order)"],
        ["const bucket", `const rowOf = (key) => ${row}; const bucket`],
      ];
      assert.equal(new Shop(sleeps, appWith(helper)).deploy([...helper, ...edits]), outdated);
    }
  });

  test(`a list that becomes unique is only searched, and refuses a key at once, ${state}`, () => {
    const shop = new Shop(sleeps);
    assert.equal(shop.deploy([unique, undivided, renamedVariable]), "nothing");
    assert.match(String(shop.call(`${orderName("3")}.make`, [3])), /another key already has this value/);
    assert.ok(shop.notes.some(({ message }) => message.includes("is unique, but has duplicates")));
    assert.equal(shop.deploy([undivided]), "nothing");
    shop.call(`${orderName("3")}.make`, [3]);
    assert.equal(shop.rows, "n1,n2,n3");
  });

  test(`a start is refused if \`upgraded\` reads a deleted field, ${state}`, () => {
    const deleted: Edit[] = [["cents = 0;", "static renamedFields = { cents: null }; price() { return this.cents; }"]];
    for (const hook of ["this.euros = this.cents ?? 0", "this.euros = this.price()"])
      assert.throws(() => new Shop(sleeps).deploy([...deleted, ...upgraded(hook)]), {
        code: "MK_UPGRADE_FAILED",
        message: /cents, which renamedFields deletes first/,
      });
    assert.equal(new Shop(sleeps).deploy([...deleted, ...upgraded("delete this.cents")]), "nothing");
  });
}

test("an unfinished rebuild keeps the worst of its causes", () => {
  const shop = new Shop(true);
  assert.equal(shop.deploy([newRow]), "row");
  assert.equal(shop.deploy([newRow, renamedVariable]), "row");
  assert.equal(shop.deploy([newRow, newOrder]), "order");
  assert.equal(shop.deploy([newOrder]), "order");
  assert.equal(shop.rows, "n2,n1");
  assert.equal(shop.deploy([newRow, newOrder]), "row");
});

test("the step of an earlier upgrade counts as long as a key has yet to run it", () => {
  const shop = new Shop(true);
  const step = "if (from < 2) this.slot *= -1";
  assert.equal(shop.deploy(upgraded("this.cents++")), "nothing");
  assert.equal(shop.deploy(upgraded(step)), "order");
  assert.equal(shop.rows, "n2,n1");
  assert.equal(shop.deploy(upgraded(step, 3)), "nothing");
});

test("a change that `upgraded` makes through an alias is found in an awake key outside of the sample", () => {
  const alias: Edit[] = [member("names = []; same = this.names;"), ["order.name", "order.names.length"]];
  const node = new KernelOnFiles(appWith(alias), { audit: "off" });
  for (let slot = 1_000; slot <= 2_000; slot++) node.ask(`${orderName(`${slot}`)}.make`, [slot]);
  node.settle();
  node.restart(appWith([...alias, ...upgraded("if (this.slot === 1001) this.same.push(1)")]));
  assert.match(String(node.call("desk.day", [0])), /^0,1,0,/);
});

test("the rows of sleepers are not trusted if `upgraded` changes an object that a list reads through another field", () => {
  const cart = "class Cart { constructor(order) { this.owner = order; } add() { this.owner.name = 1; } }";
  const sharing = [
    ["names = []; same = this.names;", "order.names.length", "this.same.push(1)", "1,1"],
    ["#all = [{ n: 0 }]; one = this.#all[0];", "Object.values(order.one)", "this.#all[0].n++", "1,1"],
    ["cart = new Cart(this);", "order.name", "this.cart.add()", "1,1"],
    ["names = []; other = [];", "order.names.length", "this.other.push(1)", "0,0"],
  ] as const;
  for (const [fields, row, hook, rows] of sharing) {
    const edits: Edit[] = [member(fields), ["order.name", row], ["class Order", `${cart} class Order`]];
    const shop = new Shop(true, appWith(edits));
    assert.equal(shop.deploy([...edits, ...upgraded(hook)]), "nothing", hook);
    assert.equal(shop.kernel.state.lists!.get("orders.byDay")!.comparison?.awaitsSample, true, hook);
    assert.equal(shop.rows, rows);
  }
});

test("a value that a bundler writes into the function counts, even if no sampled key shows it", () => {
  for (const name of ["LAST_SLOT", "process.env.LAST_SLOT"]) {
    const edits: Edit[] = [["order.slot", `Math.min(order.slot, ${name})`]];
    const defining = (value: number, minify: boolean) => (code: string) =>
      transformSync(`(() => { ${code} })()`, { minify, define: { [name]: `${value}` } }).code;
    const shop = new Shop(true, appWith(edits, defining(1_000, false)));
    assert.equal(shop.deploy(edits, defining(1_000, true)), "nothing");
    assert.equal(shop.deploy(edits, defining(2_000, true)), "order");
  }
});

test("the text of the function stands for outer values that are unknown", () => {
  const edits: Edit[] = [["order.name", "order.name || LANGUAGE"]];
  const bundled = (language: string, variable: string) => (code: string) =>
    code.replace("[()=>LANGUAGE]", '"unknown"').replace("LANGUAGE", language).replace(renamedVariable[0], variable);
  const shop = new Shop(true, appWith(edits, bundled('"de-AT"', "e")));
  assert.equal(shop.deploy(edits, bundled('"de-AT"', "t")), "nothing");
  assert.equal(shop.deploy(edits, bundled('"de-CH"', "t")), "row");
});

test("a function from another module has a stamp", () => {
  const entry = /(?<=list\().*(?=, \{\}\))/;
  const rows = `const bucket = (day) => day; const byDay = ${entry.exec(base)}\n exports.byDay = byDay`;
  const twoModules = (edits: readonly Edit[]): any =>
    programVersion({ "shop/rows": edited(rows, edits), "shop/bank": edited(base, [[entry, "byDay"], ...edits]) });
  const shop = new Shop(true, twoModules([]));
  assert.equal(shop.deployApp(twoModules([renamedVariable, ...upgraded("this.cents++")])), "nothing");
  assert.equal(shop.deployApp(twoModules([newRow, ...upgraded("this.cents++")])), "row");
  assert.equal(shop.rows, "n1!,n2!");
});

test("a minified function without a stored stamp is rebuilt once, and recognised from then on", () => {
  const withOtherLetters = (code: string): string => minified(`${unstamped(code)}; exports.x = "${"qz".repeat(999)}"`);
  const shop = new Shop(true, appWith([], withOtherLetters));
  const { source, stamp } = shop.kernel.state.lists!.get("orders.byDay")!;
  assert.equal(stamp, '{"searchVersion":2}');
  assert.equal(shop.deploy([], minified), "group");
  assert.equal(shop.rows, "n1,n2");
  assert.notEqual(shop.kernel.state.lists!.get("orders.byDay")!.source, source);
  assert.equal(shop.deploy([]), "nothing");
  assert.equal(shop.deploy([renamedVariable], minified), "nothing");
});

test("without a stored stamp, an edit of a single letter rebuilds the list", () => {
  for (const text of ["order.@", "'- @'", "{ @: 1 }", "typeof @"]) {
    const edit = (word: string): Edit => ["order.name", `order.cents && ${text.replace("@", word)}`];
    assert.equal(new Shop(false, appWith([edit("a")], unstamped)).deploy([edit("b")]), "group", text);
  }
});

for (const steps of ["0 1", "1 0", "0 rebuild 1", "1 rebuild 0"])
  test(`the copy of a global list stays valid while parts get another text of its function: ${steps}`, () => {
    // Both versions run at the same time, so they share their classes.
    const twoVersions = `${base.replace("exports.default =", "const make = () =>")}
      exports.first = make();
      Order.lists = { byDay: list((each) => ({ group: [bucket(each.day)], order: each.slot, row: each.name })) };
      exports.second = make();`;
    const { first, second } = programExports(twoVersions);
    const world = new KernelWorld(() => 0);
    const parts = [0, 1].map((index) =>
      world.add(nameOfPart("shop", index), {
        app: first,
        dials: [nameOfPart("shop", 1 - index)],
        kernelOptions: { part: { node: "shop", index, count: 2 } },
      }),
    );
    const call = (method: string): unknown => {
      const request = world.request(parts[0]!, { via: "http", service: "desk", method, args: [0] });
      world.run(5_000);
      return shown(parts[0]!.answers.get(request)?.at(-1));
    };
    call("fill");
    assert.ok(parts[1]!.kernel!.state.keyed!.size > 0);
    for (const step of steps.split(" ")) {
      const part = parts[Number(step)];
      if (part === undefined) world.operate(parts[1]!, { kind: "rebuildList", id: "orders.byDay" });
      else {
        world.crash(part, "all");
        Object.assign(part.options, { app: second });
        world.start(part);
      }
      world.run(5_000);
      if (!steps.includes("rebuild")) assert.equal(call("day"), "n1,n2,n3,n4");
    }
    assert.equal(call("day"), "n1,n2,n3,n4");
    const rebuilds = parts.flatMap(({ notes }) => notes.filter(({ message }) => message.includes("is rebuilt")));
    assert.equal(rebuilds.length, steps.includes("rebuild") ? 1 : 0);
  });

test("a start computes the rows of all awake keys only if `upgraded` has used them", () => {
  const counted: Edit = ["=> day;", "=> (process.emit('row'), day);"];
  const shop = new Shop(false, appWith([counted]));
  for (let id = 3; id <= 1_002; id++) shop.call(`${orderName(`${id}`)}.make`, [id]);
  const hooks = ["this.cents++", "if (from < 2) this.cents++", "this.turn.schedule(() => { this.make(1); }, 1e9)"];
  const counts = hooks.map((hook, index) => {
    let count = 0;
    process.on("row", () => count++);
    assert.equal(shop.deploy([counted, ...upgraded(hook, index + 2)]), "nothing");
    process.removeAllListeners("row");
    shop.settle();
    return count;
  });
  assert.deepEqual(counts, [1_002, 501, 501]);
});
