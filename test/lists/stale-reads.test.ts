/**
 * Goal: a list with `staleReads` answers `readOnly` messages throughout its rebuild, and no other turn gets an old row.
 * Method: versions of one program on a node whose rebuild goes on only when the test says so.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { LiveRead } from "#maceken/turn/state/live-reads.js";
import { programVersion } from "../lib/program-version.ts";
import { SlowNode } from "./slow-rebuild.ts";

function shop({ column = "", order = "id", name = "all", staleReads = true } = {}) {
  return programVersion(`
    const { list } = require("maceken");
    class Item extends Service {
      static messages = { create: { creates: true } };
      static lists = {
        ${name}: list(({ id }) => ({ order: ${order}, row: { id, ${column} } }), { staleReads: ${staleReads} }),
      };
      constructor(_org, id) { super(); this.id = Number(id); }
      create() {}
    }
    const rows = Item.lists.${name};
    class Clerk extends Service {
      static messages = { create: { creates: true }, seen: { readOnly: true } };
      withUnit = 0;
      constructor(_org, _id) { super(); }
      create() {}
      restarted() { this.withUnit = select(rows(), { where: (row) => row.unit }).count(); }
      seen() { return this.withUnit; }
    }
    class Org extends Service {
      static messages = { fill: { creates: true }, decide: true };
      static {
        for (const name of ["table", "page", "flags", "throws", "rejects", "throwsInAsync", "asksClerk"])
          this.messages[name] = { readOnly: true };
      }
      constructor(name) { super(); this.name = name; }
      fill() {
        for (let id = 1; id <= 6; id++) direct(Item, this.name, String(id)).create();
        direct(Clerk, this.name, "c").create();
      }
      table() {
        const withUnit = select(rows(), { where: (row) => row.unit });
        return [rows().count(), withUnit.count(), withUnit.isStale];
      }
      page(after) { return rows().page({ limit: 1, after }); }
      flags() { return [rows(), rows.anyOf([[]]), select(rows())].map((each) => "isStale" in each.page()); }
      throws() { return select(rows()).sum((row) => row.unit.length); }
      rejects() {
        if (rows().page().rows.some((row) => !row.unit)) throw new Rejection("no unit", { code: "NO_UNIT" });
        return "fine";
      }
      async throwsInAsync(method) { return this[method](); }
      asksClerk() { return direct(Clerk, this.name, "c").seen(); }
      decide(method, after) { return direct(Org, this.name)[method](after); }
    }
    exports.default = app({ version: 1 })
      .keyed("orgs/:org", Org).keyed("orgs/:org/items/:id", Item).keyed("orgs/:org/clerks/:id", Clerk);`);
}

const a = nameOfPath(["orgs", "a"]);
const b = nameOfPath(["orgs", "b"]);
const column = 'unit: "EUR"';

function deployed(t: TestContext, edit: Parameters<typeof shop>[0]): SlowNode {
  const slow = new SlowNode(t, { program: shop({ staleReads: false }) });
  slow.sleeps = true;
  for (const org of [a, b]) slow.call(`${org}.fill`);
  slow.node.restart(shop(edit));
  return slow;
}

test("readers get all rows, old or new, through a crash and a rollback, and their owner goes first", (t) => {
  const slow = deployed(t, { column });
  assert.deepEqual(slow.call(`${b}.flags`), [true, true, true]);
  slow.rebuild(1);
  slow.node.restart();
  assert.deepEqual(slow.call(`${b}.table`), [6, 2, true]);
  slow.rebuild(3);
  assert.deepEqual(slow.call(`${b}.table`), [6, 6, undefined]);
  assert.deepEqual(slow.call(`${b}.flags`), [false, false, false]);
  assert.deepEqual(slow.call(`${a}.table`), [6, 0, true]);
  slow.node.restart(shop());
  assert.deepEqual(slow.call(`${b}.table`), [6, 6, true]);
  slow.rebuild();
  assert.deepEqual(slow.call(`${b}.table`), [6, 0, undefined]);
});

test("a read that fails on stale rows waits, and so does code that can write", (t) => {
  const slow = deployed(t, { column });
  assert.deepEqual(slow.call(`${a}.decide`, "page").rows, [{ id: 1, unit: "EUR" }]);
  const calls = ["throws", "rejects", "throwsInAsync throws", "throwsInAsync rejects", "asksClerk", "decide table"];
  const answers = calls.map((call) => call.split(" ")).map(([method, ...args]) => slow.ask(`${a}.${method}`, args));
  assert.deepEqual(
    answers.map((answer) => answer()),
    calls.map(() => "waits"),
  );
  slow.rebuild();
  assert.deepEqual(
    answers.map((answer) => answer()),
    [18, "fine", 18, "fine", 6, [6, 6, undefined]],
  );
});

test("a read that fails on the new rows too gets its error", (t) => {
  const slow = deployed(t, { column: "other: 1" });
  const answer = slow.ask(`${a}.rejects`, []);
  slow.rebuild();
  assert.equal(answer(), "NO_UNIT");
});

test("a new list is not read, even after a further edit, and neither is one without the option", (t) => {
  const slow = deployed(t, { column, staleReads: false });
  assert.equal(slow.call(`${a}.table`), "waits");
  assert.deepEqual(Object.keys(slow.call(`${a}.page`)), ["rows", "next"]);
  for (const edit of [{ name: "other" }, { name: "other", column }]) {
    slow.node.restart(shop(edit));
    slow.rebuild(1);
    assert.equal(slow.call(`${a}.table`), "waits");
  }
});

test("a live query learns that its rows are no longer stale, although none has changed", (t) => {
  const slow = deployed(t, { order: "id + 0" });
  let changes = 0;
  assert.deepEqual(slow.ask(`${a}.table`, [], { mustRead: new LiveRead(() => changes++) })(), [6, 0, true]);
  slow.rebuild();
  assert.equal(changes, 1);
});

test("the cursor of a stale page holds until rows move, and that of a computed page beyond", (t) => {
  const slow = deployed(t, { order: "-id" });
  slow.rebuild(1);
  const stale = slow.call(`${a}.page`).next;
  const computed = slow.call(`${a}.decide`, "page").next;
  assert.deepEqual(slow.call(`${a}.page`, stale).rows, [{ id: 1 }]);
  assert.equal(slow.call(`${a}.decide`, "page", stale), "MK_CURSOR_INVALID");
  for (const batches of [1, Infinity]) {
    slow.rebuild(batches);
    assert.equal(slow.call(`${a}.page`, stale), "MK_CURSOR_INVALID");
    assert.deepEqual(slow.call(`${a}.decide`, "page", computed).rows, [{ id: 5 }]);
  }
});
