/**
 * Goal: a key for which the function of a list fails is only missing from that list, and can still be read, corrected and erased. Method:
 * versions of a program follow each other on one kernel, whose keys sleep at every chance.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { orderName, type Version, VersionedNode } from "./versions.ts";

const members = `title = "";
  static messages = { ...Base.messages, rename: true, remove: true };
  rename(title) { this.title = title; }
  remove() { this.turn.erase(); }`;
const byTitle = "static lists = { all: list((order) => ({ row: order.title })) };";
const tooLong = "x".repeat(5_000);

function version(number: number, order: string, desk = ""): Version {
  return {
    version: number,
    order: `${members} ${order}`,
    before: `class Desk extends Service { static messages = { rows: { readOnly: true } }; rows() { return Order.lists.all().page().rows; } ${desk} }`,
    declares: `.keyed("orders/:id", Order).service("desk", () => new Desk())`,
  };
}

function shopWith(first: Version, titles: Record<string, string>): VersionedNode {
  const shop = new VersionedNode(first, true);
  for (const [id, title] of Object.entries(titles)) {
    shop.call(id, "make");
    shop.call(id, "rename", title);
  }
  return shop;
}

for (const [what, before, title, after] of [
  ["a new list", "", tooLong, `${byTitle} upgraded() {}`],
  ["an upgrade", byTitle, "bad", `${byTitle} upgraded() { if (this.title === "bad") this.title = "${tooLong}"; }`],
] as const)
  test(`a sleeper whose row becomes too large through ${what} can be read, corrected and erased`, () => {
    const shop = shopWith(version(1, before), { a: "fine", b: title, c: title });
    assert.equal(shop.deploy(version(2, after)), undefined);
    assert.deepEqual(shop.node.call("desk.rows"), ["fine"]);
    assert.match(shop.notes("error").join(), /MK_LIST_FAILED.*orders\/b.*missing from the list orders\.all/);
    assert.equal(shop.call("b", "show").title, tooLong);
    assert.equal(shop.call("b", "rename", `${tooLong}y`), "MK_LIST_FAILED");
    assert.equal(shop.call("b", "rename", "short"), undefined);
    assert.equal(shop.call("c", "remove"), undefined);
    assert.deepEqual([shop.node.call("desk.rows"), shop.call("c", "show")], [["fine", "short"], "MK_NO_SUCH_KEY"]);
  });

test("a key that is left out can be read although the turn writes something", () => {
  const shop = shopWith(version(1, ""), { b: tooLong });
  shop.deploy(version(2, `${byTitle} starts = 0; upgraded() {} restarted() { this.starts++; }`));
  const shown = shop.node.call(`${orderName("b")}.show`, [], { key: "once" }) as { title: string };
  assert.equal(shown.title, tooLong);
});

test("a bad row does not keep other keys from reading their list while they are upgraded", () => {
  const note = (more: string): string =>
    `class Note extends Service { static messages = { write: true }; text = ""; write(text) { this.text = text; } ${more} }`;
  const declares = `.keyed("orders/:id", Order).keyed("orders/:id/notes/:note", Note)`;
  const shop = new VersionedNode({ before: note(""), declares }, true);
  shop.call("1", "make");
  shop.node.call(`${orderName("1")}.--notes.--a.write`, ["fine"]);
  shop.node.call(`${orderName("1")}.--notes.--b.write`, [tooLong]);
  const before = note("static lists = { all: list((note) => ({ row: note.text })) }; upgraded() {}");
  shop.deploy({ version: 2, before, declares, order: "upgraded() { this.log.push(Note.lists.all().count()); }" });
  assert.deepEqual(shop.call("1", "show").log, [1]);
});

test("a key that is left out does not keep a node from starting whose `restarted` reads the list", () => {
  const shop = shopWith(version(1, ""), { a: "fine", b: tooLong });
  shop.deploy(version(2, `${byTitle} upgraded() {}`));
  const reading = version(2, `${byTitle} upgraded() {}`, "restarted() { this.atStart = this.rows(); }");
  assert.equal(shop.deploy(reading), undefined);
  assert.deepEqual((shop.state.services.get("desk") as { atStart?: string[] }).atStart, ["fine"]);
});
