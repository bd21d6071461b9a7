/**
 * Goal: stored constants follow the program from version to version, or the version is refused with a reason. Method: a
 * simulated node runs versions of a program given as text, one after the other.
 */
import assert from "node:assert/strict";
import { it } from "node:test";
import { TestWorld, type TestNode } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";

/** A desk with one ticket, whose status is `Status.Open` of the first version. */
const program = (statics: string, rates = "{ full: 19 }"): string => `
  class Status { ${statics} constructor(label) { this.label = label; } }
  const rates = Object.freeze(${rates});
  class Desk extends Service {
    static messages = { isOpen: true, label: true, full: true, hasRates: true };
    status = Status.Open; rates = rates;
    isOpen() { return this.status === Status.Open || this.status === Status.Active; }
    label() { return this.status.label; }
    full() { return this.rates.full; }
    hasRates() { return this.rates === rates; }
  }
  exports.default = app({ version: 1 }).service("desk", () => new Desk());`;

const open = program(`static Open = new Status("open");`);

function node(): TestNode {
  const test = new TestWorld();
  const a = test.node("a", programVersion(open));
  test.pass(10);
  return a;
}

const notes = (a: TestNode): string[] => a.node.notes.map(({ level, message }) => `${level} ${message}`);

it("a static instance has the content of the new version, and the operator learns of it", () => {
  const a = node();
  a.restart();
  assert.deepEqual([a.value("desk.isOpen"), a.value("desk.hasRates")], [true, true]);
  assert.ok(!notes(a).some((note) => note.includes("has changed")), notes(a).join("\n"));
  a.restart({ app: programVersion(program(`static Open = new Status("Open");`)) });
  assert.deepEqual([a.value("desk.isOpen"), a.value("desk.label")], [true, "Open"]);
  assert.ok(
    notes(a).includes(
      "warn shop/bank#Status.Open has changed since it was stored: what refers to it has the new content",
    ),
    notes(a).join("\n"),
  );
});

it("frozen data that are stored keep their content", () => {
  const a = node();
  a.restart({ app: programVersion(program(`static Open = new Status("open");`, "{ full: 16 }")) });
  assert.deepEqual([a.value("desk.full"), a.value("desk.hasRates")], [19, false]);
  assert.ok(
    notes(a).includes("info shop/bank#rates is gone or has changed since it was stored: what is stored stays as it is"),
    notes(a).join("\n"),
  );
});

it("a static field that is gone is refused with those that may have replaced it; an alias is enough", () => {
  const a = node();
  const renamed = `static Active = new Status("active");`;
  assert.throws(() => a.restart({ app: programVersion(program(renamed)) }), {
    code: "MK_CLASS_MISSING",
    message:
      "a static field of stored objects does not exist any more: shop/bank#Status.Open (1 object, such as desk.status; it may be one of shop/bank#Status.Active)",
    remedy: /alias/,
  });
  a.node.kernel = undefined;
  a.node.unsynced.length = 0;
  a.restart({ app: programVersion(program(`${renamed} static Open = Status.Active;`)) });
  assert.deepEqual([a.value("desk.isOpen"), a.value("desk.label")], [true, "active"]);
});
