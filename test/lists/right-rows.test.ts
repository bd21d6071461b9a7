/**
 * Goal: a list gives the right rows or fails, with bounds of another type, after a rebuild has left keys out, and after an edit of a helper.
 * Method: versions of a program follow each other on one node, whose keys are awake or asleep.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { startSystem } from "#maceken/testing/testing.js";
import { KernelOnFiles, shown } from "../lib/kernel-on-files.ts";
import { programVersion } from "../lib/program-version.ts";

interface Edition {
  /** The entry of the list `all` for the key `m`. */
  readonly entry?: string;
  readonly options?: string;
  readonly ownHelper?: string;
  readonly importedHelper?: string;
  readonly method?: string;
}

function club({ entry = "{ order: m.value, row: m.id }", options = "{}", ...code }: Edition = {}): any {
  const { ownHelper = "value", importedHelper = "value", method = "this.value" } = code;
  return programVersion({
    "shop/fees": `exports.imported = (value) => ${importedHelper};`,
    "shop/club": `const { app, direct, list, select, Service } = require("maceken");
      const { imported } = require("./fees");
      const own = (value) => ${ownHelper};
      class Member extends Service {
        static messages = { set: { creates: true }, erase: true };
        static lists = { all: list((m) => (${entry}), ${options}) };
        id; value;
        constructor(club, id) { super(); this.id = id; }
        set(value) { this.value = value; }
        erase() { this.turn.erase(); }
        fee() { return ${method}; }
      }
      const readers = {
        page: (all, bounds) => all.page(bounds),
        selected: (all, bounds) => select(all, bounds).page(),
        merged: (all, bounds) => Member.lists.all.anyOf([[]]).page(bounds),
        count: (all) => all.count(),
        selectedCount: (all) => select(all).count(),
        sum: (all) => select(all).sum(() => 1),
      };
      class Club extends Service {
        static messages = { fill: true, read: { readOnly: true }, act: true, loop: true, repair: true };
        name;
        constructor(name) { super(); this.name = name; }
        fill(values, first = 0) { values.forEach((value, at) => direct(Member, this.name, "" + (first + at)).set(value)); }
        read(how, bounds) { return readers[how](Member.lists.all(), bounds); }
        act(how, bounds) { return this.read(how, bounds); }
        repair(id, value) { direct(Member, this.name, id).set(value); return this.read("count"); }
        async loop(bounds) {
          const rows = [];
          try { for await (const page of Member.lists.all().pages({ ...bounds, limit: 1 })) rows.push(...page); }
          catch (error) { return error.code; }
          return { rows };
        }
      }
      exports.default = app({ version: 1 }).service("admin", () => new Club("a"))
        .keyed("clubs/:club", Club).keyed("clubs/:club/members/:id", Member, { needsOwner: false });`,
  });
}

const clubName = (name: string): string => nameOfPath(["clubs", name]);
const member = (name: string, id: number): string => nameOfPath(["clubs", name, "members", `${id}`]);

class Clubs extends KernelOnFiles {
  readonly #setting: { programHash: string };

  constructor(sleeps: boolean, edition?: Edition) {
    const setting = { sleepsNow: () => sleeps, audit: "off" as const, programHash: "first" };
    super(club(edition), setting);
    this.#setting = setting;
  }

  deploy(edition: Edition): void {
    this.#setting.programHash += "'";
    this.restart(club(edition));
  }

  result(name: string, method: string, ...args: unknown[]): any {
    const outcome = this.ask(`${clubName(name)}.${method}`, args);
    this.settle();
    for (let waits = 0; outcome() === undefined && waits < 100; waits++) this.pass(10);
    return shown(outcome());
  }

  /** What all ways to read a range agree on: the IDs, or the code of the error. */
  range(name: string, bounds: object): string {
    const results = ["page", "selected", "merged"].map((how) => this.result(name, "read", how, bounds));
    const reversed = this.result(name, "loop", { ...bounds, reverse: true });
    reversed.rows?.reverse();
    const texts = [...results, this.result(name, "loop", bounds), reversed].map((each) => each.rows?.join("") ?? each);
    assert.equal(new Set(texts).size, 1, texts.join());
    return texts[0];
  }
}

for (const sleeps of [false, true])
  test(`a range has only rows of its bound's type, ${sleeps ? "asleep" : "awake"}`, () => {
    const node = new Clubs(sleeps);
    node.result("mixed", "fill", [undefined, true, 100, 900, "text"]);
    node.result("numbers", "fill", [null, 100, 900]);
    node.result("open", "fill", [undefined]);
    node.result("pairs", "fill", [
      [1, null],
      [1, 100],
      [2, null],
      [2, 100],
      [2, 900],
      [2, "text"],
      [3, null],
    ]);
    for (const [name, bounds, expected] of [
      ["mixed", {}, "01234"],
      ["mixed", { below: 500 }, "2"],
      ["mixed", { from: 500 }, "3"],
      ["mixed", { below: "z" }, "4"],
      ["mixed", { from: false }, "1"],
      ["mixed", { from: 0, below: "z" }, "MK_USAGE"],
      ["numbers", { below: new Date(500) }, "1"],
      ["numbers", { below: 5 }, ""],
      ["numbers", { below: "" }, "MK_USAGE"],
      ["numbers", { from: "5" }, "MK_USAGE"],
      ["open", { below: 500 }, ""],
      ["pairs", { from: [2], below: [3] }, "2345"],
      ["pairs", { from: [2], below: [2, 500] }, "3"],
      ["pairs", { below: [2, 500] }, "013"],
      ["pairs", { from: [2, 500] }, "46"],
      ["pairs", { from: [1, "5"] }, "MK_USAGE"],
    ] as const)
      assert.equal(node.range(name, bounds), expected, `${name} ${JSON.stringify(bounds)}`);
  });

/** More keys than a start samples. */
const manyValues = Array.from({ length: 1_500 }, (_, at) => `value ${at}`);
const refusingOdd = `{ row: own(m.value) }`;
const throwsForOdd = `value === "odd" ? value.no.such.field : value`;

test("keys that are left out fail what depends on all rows of their owner, until each is repaired or erased", () => {
  const node = new Clubs(true, { entry: refusingOdd });
  node.result("a", "fill", ["odd", "odd", "fine"]);
  node.result("b", "fill", ["fine"]);
  node.deploy({ entry: refusingOdd, ownHelper: throwsForOdd });
  for (const restarts of [false, true]) {
    if (restarts) node.restart();
    assert.equal(node.result("a", "loop"), "MK_LIST_FAILED");
    for (const how of ["count", "selectedCount", "sum"]) {
      assert.equal(node.result("a", "read", how), "MK_LIST_FAILED", how);
      assert.equal(node.result("b", "read", how), 1, how);
    }
    for (const how of ["page", "selected", "merged"]) {
      assert.deepEqual(node.result("a", "read", how), { rows: ["fine"], isStale: true }, how);
      assert.equal(node.result("a", "act", how), "MK_LIST_FAILED", how);
      assert.deepEqual(node.result("b", "act", how), { rows: ["fine"] }, how);
    }
  }
  node.call(`${member("a", 0)}.erase`);
  assert.equal(node.result("a", "read", "count"), "MK_LIST_FAILED");
  assert.equal(node.result("a", "repair", "1", "repaired"), 2);
  assert.deepEqual(node.result("a", "loop"), { rows: ["repaired", "fine"] });
  assert.equal(node.kernel.state.lists!.get("members.all")!.hasFailed, undefined);
});

test("a unique list that lacks keys admits only those, and checks them against each other", () => {
  const edition = { entry: "{ group: [own(m.value)], row: m.id }", options: "{ unique: true }" };
  const node = new Clubs(false, edition);
  node.result("a", "fill", ["odd", "Odd", "fine"]);
  node.deploy({ ...edition, ownHelper: `/odd/i.test(value) ? value.no.such.field : value` });
  const set = (name: string, id: number, value: string): unknown => node.call(`${member(name, id)}.set`, [value]);
  assert.equal(set("a", 3, "new"), "MK_LIST_FAILED");
  assert.equal(set("a", 2, "fine"), undefined);
  assert.equal(set("b", 0, "new"), undefined);
  assert.equal(set("a", 0, "repaired"), undefined);
  assert.match(String(set("a", 1, "repaired")), /another key already has this value/);
  assert.equal(set("a", 1, "other"), undefined);
  assert.equal(set("a", 3, "new"), undefined);
});

test("part 0 knows that another part has left a key out of a global list", async () => {
  const edition = { entry: refusingOdd, options: "{ global: true }" };
  await using system: any = await startSystem({ shop: club(edition) }, { parts: { shop: 2 } } as never);
  const [admin, members] = [system.client("shop/admin"), system.client("shop/members")];
  const names = [..."abcdef"];
  for (const name of names) await members(name, "0").set("odd");
  await system.upgrade("shop", club({ ...edition, ownHelper: throwsForOdd }));
  for (const name of names) {
    await system.advance("2 s");
    await assert.rejects(admin.read("count"), /is incomplete/);
    await members(name, "0").set("fine");
  }
  await system.advance("2 s");
  assert.equal(await admin.read("count"), names.length);
});

for (const [where, call] of Object.entries({
  ownHelper: "own(m.value)",
  importedHelper: "imported(m.value)",
  method: "m.fee()",
}))
  test(`a turn that writes waits for the comparison of its owner after an edit of the ${where}`, () => {
    const entry = `{ order: m.value, row: ${call} }`;
    const node = new Clubs(true, { entry });
    node.result("a", "fill", manyValues);
    node.result("a", "fill", ["zzz"], 12_345);
    const value = where === "method" ? "this.value" : "value";
    node.deploy({ entry, [where]: `${value} === "zzz" ? "new" : ${value}` });
    assert.deepEqual(node.result("a", "read", "page", { from: "z" }).rows, ["zzz"]);
    assert.deepEqual(node.result("a", "act", "page", { from: "z" }).rows, ["new"]);
  });

test("no turn waits after an edit of code that the list cannot run", () => {
  const edition = { entry: "{ row: own(m.value) }" };
  const node = new Clubs(true, edition);
  node.result("a", "fill", manyValues);
  node.deploy({ ...edition, importedHelper: "1", method: "1" });
  assert.equal(node.call(`${clubName("a")}.act`, ["count"]), manyValues.length);
  assert.equal(node.kernel.state.lists!.get("members.all")!.comparison!.ahead.size, 0);
});
