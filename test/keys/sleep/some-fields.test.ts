/**
 * Goal: the fields that are decoded from a sleeper by themselves are as in the whole key. Method: each field and each pair of fields of a
 * key with all kinds of values is read in both ways, and compared as the cells of a table.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { cellOf } from "#maceken/cli/tables/cells.js";
import { fieldsOf } from "#maceken/observe/format/view.js";
import type { FoundKey } from "#maceken/keys/view/key-view.js";
import { type Version, VersionedNode } from "./versions.ts";

const version = (ofOrder = "", ofItem = ""): Version => ({
  before: `class Item { #hidden = [1]; name = "item"; ${ofItem} }
    class Money { constructor(parts) { this.parts = parts; } }
    persistent(Money, { encode: (money) => money.parts, decode: (parts) => new Money(parts) });
    class Colour { static red = new Colour(); rgb = [255, 0, 0]; }`,
  order: `text = "wide \u20ac"; big = -5n; fraction = 0.5; other = ref(Order, "b"); colour = Colour.red;
    date = new Date(5); pattern = /a/g; error = new RangeError("bad"); sparse = Object.assign([], { 3: {} });
    map = new Map([[{ a: 1 }, new Set(["x", [2]])]]); money = new Money([9, 90]); item = new Item();
    dictionary = Object.fromEntries(Array.from({ length: 70 }, (_, i) => ["k" + i, [i]]));
    bytes = Uint8Array.of(1, 2); view = new DataView(this.bytes.buffer);
    deep = { list: [{ owner: this }] }; inner = this.deep.list[0]; same = this.deep; timer;
    #first = { n: 1 }; #second = "two"; ${ofOrder}
    go() { this.timer = this.turn.schedule(this.use, "1 d"); }`,
});

function sleeperAfter(...upgrades: Version[]): FoundKey {
  const shop = new VersionedNode(version(), true);
  shop.call("a", "make");
  shop.node.settle();
  for (const upgrade of upgrades) assert.equal(shop.deploy(upgrade), undefined);
  const [key] = shop.node.kernel.keys.all();
  assert.ok(key!.storedBytes > 0, "the key sleeps");
  return key!;
}

/** Returns the fields for which the whole key was decoded. */
function compareFields(key: FoundKey): string[] {
  const whole = key.readService();
  const names = fieldsOf(whole).map(([name]) => name);
  for (const [at, first] of names.entries())
    for (const second of names.slice(at)) {
      const filter = (name: string): boolean => name === first || name === second;
      const cellsOf = (service: object): unknown[] =>
        fieldsOf(service).map(([name, value]) => [name, filter(name) && cellOf(value, service, name)]);
      assert.deepEqual(cellsOf(key.readService(filter)), cellsOf(whole));
    }
  return names.filter((name) => {
    const fields = fieldsOf(key.readService((each) => each === name));
    return fields.some(([each, value]) => each !== name && value !== undefined);
  });
}

test("only a field that leads to an object of another field, or to waiting work, needs the whole key", () => {
  assert.deepEqual(compareFields(sleeperAfter()), ["view", "deep", "same", "timer"]);
});

test("a key that has slept through an upgrade has its new fields", () => {
  const withNewField = sleeperAfter(version("added = 3;"));
  compareFields(withNewField);
  assert.equal((withNewField.readService((name) => name === "added") as { added: number }).added, 3);
  assert.deepEqual(compareFields(sleeperAfter(version("", "added = 3;"))), ["item", "view", "deep", "same", "timer"]);
});
