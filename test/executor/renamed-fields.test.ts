/**
 * Goal: one line renames a field in all stored objects of a class, once and durably. Method: versions of a program given as text run one after
 * the other on a simulated node; the last one has no declaration any more.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { Kernel } from "#maceken/kernel/kernel.js";
import { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import { acceptingLoss } from "../lib/accepted-loss.ts";
import { loadFrom } from "../lib/kernel-world/plain-disk.ts";
import { programVersion } from "../lib/program-version.ts";
import { TestWorld, type TestNode } from "../lib/test-world.ts";

function appOf(item: string, count = 2, version = 1): ReturnType<typeof programVersion> {
  return programVersion(`class Base { ${item} } class Item extends Base {}
    class Bank extends Service {
      static messages = { add: true, read: true };
      items = Array.from({ length: ${count} }, (_, i) => (i === 1 && ${count} === 2 ? Object.freeze(new Item()) : new Item()));
      add() { this.items[0].add(); }
      read() { return [this.items[0].read(), this.items.at(-1).read()]; }
    }
    exports.default = app({ version: ${version} }).service("bank", () => new Bank());`);
}

const counter = (field: string, first = 0): string =>
  `${field} = ${first}; add() { this.${field}++; } read() { return this.${field}; }`;
const renaming = (table: Record<string, string | null>): string => `static renamedFields = ${JSON.stringify(table)};`;
const notes = (a: TestNode): string => a.node.notes.map(({ message }) => message).join("\n");

function begin(item: string, count?: number): TestNode {
  const test = new TestWorld();
  const a = test.node("a", appOf(item, count));
  test.pass(10);
  return a;
}

describe("renamedFields", () => {
  for (const [from, to] of [
    ["last", "next"],
    ["last", "#last"],
    ["#last", "next"],
    ["#last", "#next"],
  ] as const) {
    const renamed = renaming({ [from]: to }) + counter(to);
    it(`moves ${from} to ${to}, also in frozen objects, and is not needed afterwards`, () => {
      const a = begin(`#other = 9; ${counter(from, 5)}`);
      a.call("bank.add");
      a.restart({ app: appOf(`${renamed} twice = this.${to} * 2; #other = 9;`) });
      const [first, frozen] = (a.service("bank") as any).items;
      assert.deepEqual([first.twice, Object.isFrozen(frozen), Object.hasOwn(frozen, from)], [12, true, false]);
      assert.match(notes(a), new RegExp(`Item: renamed ${from} to ${to}; new twice \\(2 objects\\)`));
      assert.doesNotMatch(notes(a), /has lost/);
      a.restart({ app: appOf(`${counter(to)} #other = 9;`) });
      assert.deepEqual(a.value("bank.read"), [6, 5]);
    });

    it(`moves ${from} to ${to} in many objects that got it without being written`, () => {
      const a = begin("#other = 1;", 1200);
      a.restart({ app: appOf(`${counter(from, 5)} #other = 1; tags = [];`) });
      a.call("bank.add");
      const table = renaming({ [from]: to, tags: "labels" });
      a.restart({ app: appOf(`${table} ${counter(to)} #other = 1; labels = [];`) });
      a.restart({ app: appOf(`${counter(to)} #other = 1; labels = [1];`) });
      assert.deepEqual(a.value("bank.read"), [6, 5]);
      assert.deepEqual((a.service("bank") as any).items.at(-1).labels, []);
    });

    it(`moves a text from ${from} to ${to} of which the log has only the appended pieces`, () => {
      const text = (field: string): string =>
        `${field} = "x".repeat(300); add() { this.${field} += "y"; } read() { return this.${field}.length; }`;
      const a = begin(text(from));
      for (let i = 0; i < 4; i++) a.call("bank.add");
      a.restart({ app: appOf(renaming({ [from]: to }) + text(to)) });
      a.call("bank.add");
      a.restart();
      assert.deepEqual(a.value("bank.read"), [305, 300]);
    });

    it(`lets a standby read ${to} while the log has ${from}, and take over`, () => {
      const a = begin(counter(from, 5));
      a.call("bank.add");
      const options = { name: "a", peering: noPeers, random: () => 0, newIncarnation: () => "x", durable: true };
      const loader = new KernelLoader(new Kernel({ ...options, app: appOf(renamed) }));
      loadFrom(a.node, loader);
      loader.heap.prepare();
      loader.heap.show();
      const read = (): unknown => (loader.state.services.get("bank") as any).read();
      assert.deepEqual(read(), [6, 5]);
      loader.finish({ monotonicMs: 0, wallMs: a.test.world.nowMs });
      assert.deepEqual(read(), [6, 5]);
    });
  }

  it("follows several renames, and fields that only a constructor sets", () => {
    const made = (field: string): string =>
      `constructor() { this.${field} = Math.random() + 1; } read() { return this.${field}; }`;
    const a = begin(made("a"));
    const values = a.value("bank.read");
    a.restart({ app: appOf(renaming({ a: "b", b: "c" }) + made("c")) });
    assert.deepEqual(a.value("bank.read"), values);
    assert.doesNotMatch(notes(a), /undefined/);
  });

  it("overwrites nothing if objects have both fields, and says so", () => {
    const a = begin(counter("last", 5));
    acceptingLoss((acceptLoss) => a.restart({ app: appOf(counter("next")), acceptLoss }));
    a.restart({ app: appOf(renaming({ last: "next" }) + counter("next")) });
    assert.deepEqual(a.value("bank.read"), [0, 0]);
    assert.match(notes(a), /Item\.last is not renamed in stored objects that have next too/);
  });

  it("refuses a name that the class lacks, and a former name that it still has", () => {
    for (const [item, message] of [
      [renaming({ last: "nxet" }) + counter("next"), /has no stored field nxet/],
      [`${renaming({ last: "next" })} last = 0; ${counter("next")}`, /still has a field last/],
    ] as const)
      assert.throws(() => begin(counter("last")).restart({ app: appOf(item) }), { code: "MK_UPGRADE_FAILED", message });
  });

  it("closes the way back, unless the older code renames the field back", () => {
    const upgraded = (): TestNode => {
      const a = begin(counter("last", 5));
      a.restart({ app: appOf(renaming({ last: "next" }) + counter("next"), 2, 2) });
      return a;
    };
    const back = (a: TestNode, table: string): void => a.restart({ app: appOf(table + counter("last")), takesBack: 2 });
    assert.throws(() => back(upgraded(), ""), { code: "MK_VERSION_LOWER", message: /Item\.last/ });
    const a = upgraded();
    back(a, renaming({ next: "last" }));
    assert.deepEqual(a.value("bank.read"), [5, 5]);
  });
});
