/**
 * Goal: a turn cannot change what is not part of the state, unless the program has declared that, and the operator learns of objects
 * that a module and the state share. Method: functions in turns of a heap whose notes are collected.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Heap } from "#maceken/heap/heap.js";
import type { HeapNote } from "#maceken/heap/objects/shapes.js";
import { noteSharedObjects } from "#maceken/heap/module-writes.js";
import { programExports } from "../lib/program-version.ts";
import { Writer } from "#maceken/codec/writer.js";

class Level {
  static readonly Low = new Level();
  readonly tags = ["a"];
}

const told: { notes: HeapNote[] } = { notes: [] };
const heap = new Heap(
  (root) => Object.entries(root),
  (note) => void told.notes.push(note),
);

/** Runs `change` as a turn. Returns the names that were reported, without the module's path. */
function reported(change: (root: Record<string, unknown>) => void, isStart = false): string[] {
  told.notes = [];
  heap.begin(isStart);
  if (isStart) heap.plant({});
  change(heap.root as Record<string, unknown>);
  heap.commit(new Writer());
  noteSharedObjects(heap);
  return told.notes.map(({ message }) => /#([\w.]+) /.exec(message)?.[1] ?? message);
}

const declarations = `const { volatile } = require("maceken");
  const fromLibrary = require("./library");
  let count = 0, first = 1, second = 2, connection;
  const orders = new Map(), totals = { all: [], byName: { ann: [] } }, list = [], priceCache = new Map(), LIMITS = { max: 1 };
  const client = new AbortController(), pattern = /a/g, sums = { add: (a, b) => a + b };
  let hits = volatile(() => 0);
  const prices = volatile(() => ({ byName: new Map() }));
  class Order {
    static nextId = 1; static #last = 0; static all = new Set(); static made = volatile(() => 0); static seen = volatile(() => []);
    static make() { this.nextId++; }
    static count() { return ++Order.#last; }
  }
  exports.show = () => JSON.stringify([count, first, connection, orders.size, totals, list, LIMITS, Order.nextId, Order.all.size]);`;

/** Runs the statement in a turn. Returns the name that is refused, after checking that nothing has changed. */
function refused(statement: string, isStart = false): string | undefined {
  const { change, show } = programExports({
    "shop/library": `const { volatile } = require("maceken"); exports.kept = []; exports.lost = volatile(() => []);`,
    "shop/app": `${declarations} exports.change = (name) => { ${statement} };`,
  });
  const before = show();
  let name: string | undefined;
  reported(() => {
    try {
      change("ann");
    } catch (error: any) {
      assert.equal(error.code, "MK_MODULE_WRITE", error.stack);
      assert.match(error.remedy, /volatile/);
      assert.equal(show(), before);
      name = /shop\/app#([\w.]+),/.exec(error.message)![1];
    }
  }, isStart);
  return name;
}

test("the first turn after a start may set up what it likes", () => {
  assert.equal(refused("count++; Order.nextId = 0;", true), undefined);
});

test("a turn cannot change a variable of a module, what it holds, or a static field, whatever their names", () => {
  for (const [statement, name] of Object.entries({
    "count += 1": "count",
    "try { count++; } catch {} count++": "count",
    "[first, second] = [second, first]": "first",
    "for (count of [1, 2]);": "count",
    "connection ??= {}": "connection",
    "orders.set('a', 1)": "orders",
    "priceCache.set('a', 1)": "priceCache",
    "totals[name] = 1": "totals",
    "delete totals.all": "totals",
    "totals.all.push(1)": "totals",
    "totals.byName[name].push(1)": "totals",
    "totals.byName[name.trim()].length = 1": "totals",
    "Object.assign(totals, { all: 1 })": "totals",
    "list.push(1)": "list",
    "LIMITS.max++": "LIMITS",
    "fromLibrary.kept.push(1)": "fromLibrary",
    "Order.nextId++": "Order.nextId",
    "Order.make()": "Order.nextId",
    "Order.count()": "Order.last",
    "Order.all.add(1)": "Order.all",
  }))
    assert.equal(refused(statement), name, statement);
});

test("it can change what is volatile, what is no data, and its own variables of the same name", () => {
  for (const statement of [
    "hits++; prices.byName.set('a', 1); prices.last = 1; Order.made++; Order.seen.push(1); fromLibrary.lost.push(1)",
    "Object.assign({}, totals); Object.assign(prices, { last: 1 }); Object.assign(...[{}])",
    "client.label = 'a'; pattern.lastIndex = 0; sums.add(1, 2); Error.stackTraceLimit += 0",
    "let count = 0; count++; { const orders = new Set(); orders.add(1); } try { throw []; } catch (list) { list.push(1); }",
  ])
    assert.equal(refused(statement), undefined, statement);
});

const settings = { limit: 1 };

test("an object that a module and the state share is reported", () => {
  assert.deepEqual(
    reported((root) => void (root.settings = settings)),
    ["settings"],
  );
  assert.match(told.notes[0]!.message, /After a restart there are two objects/);
  assert.deepEqual(
    reported((root) => void (root.level = Level.Low)),
    ["Level.Low"],
  );
  assert.deepEqual(
    reported(({ settings }) => void (settings as { limit: number }).limit++),
    [],
  );
});

const tickets = [class Ticket {}, class Ticket {}];

test("classes that share a name in their module are reported when the first object is stored", () => {
  const messages = [...tickets, ...tickets].map((Ticket) => {
    const notes = reported((root) => void (root.ticket = new Ticket()));
    return notes.map((message) => message.split(". ")[0]);
  });
  const message = "maceken/test/heap/module-writes.test has several classes called Ticket";
  assert.deepEqual(messages, [[message], [message], [], []]);
});
