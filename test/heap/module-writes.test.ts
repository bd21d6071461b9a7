/**
 * Goal: the operator learns once, by name and place, that a turn changes what is not part of the state, and is not
 * bothered otherwise. Method: functions of this module, in turns of a heap whose notes are collected.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Heap } from "#maceken/heap/heap.js";
import type { HeapNote } from "#maceken/heap/objects/shapes.js";
import { noteSharedObjects } from "#maceken/heap/module-writes.js";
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

let count = 0;
let started = 0;
let connection: object | undefined;
let parser: object | undefined;
let late: object | undefined;
let first = 1;
let second = 2;
const orders = new Map<string, number>();
const totals: Record<string, number> = {};
const list: number[] = [];
const priceCache = new Map<string, number>();
const client = new AbortController() as AbortController & { label?: string };

class Order {
  static nextId = 1;
  static made = 0;
  static #last = 0;
  static instance: Order | undefined;
  id = Order.nextId++;
  static make() {
    this.made++;
    return new Order();
  }
  static get(): Order {
    return (Order.instance ??= new Order());
  }
  count() {
    (this.constructor as typeof Order).made++;
    return ++Order.#last;
  }
}

test("the first turn after a start may set up what it likes", () => {
  assert.deepEqual(
    reported(() => {
      started++;
      Order.made = 0;
    }, true),
    [],
  );
});

test("variables that functions change in turns are reported once, with their place", () => {
  assert.deepEqual(
    reported(() => void (count += 1)),
    ["count"],
  );
  assert.match(told.notes[0]!.message, /module-writes\.test#count is changed by a turn, but is not part of the state/);
  assert.match(String(told.notes[0]!.fields!["at"]), /module-writes\.test\.ts:\d+:\d+$/);
  const inPattern = () => ([first, second] = [second, first]);
  const inLoop = () => {
    for (started of [1, 2]);
  };
  assert.deepEqual(
    reported(() => void (count++, inPattern(), inLoop())),
    ["first", "second", "started"],
  );
  assert.deepEqual([count, first, second, started], [2, 2, 1, 2]);
});

test("so are objects that such variables hold", () => {
  const change = () => {
    orders.set("a", 1);
    totals["a"] = 1;
    list.push(1);
  };
  change();
  assert.deepEqual(reported(change), ["orders", "totals", "list"]);
  assert.deepEqual(reported(change), []);
});

test("and static fields, by the name of their class", () => {
  assert.deepEqual(
    reported(() => void Order.make()),
    ["Order.made", "Order.nextId"],
  );
  assert.deepEqual(
    reported(() => void new Order().count()),
    [],
  );
});

test("values that are made when they are needed are no state, nor what says that it is a cache", () => {
  const change = () => {
    connection ??= {};
    if (!parser) parser = {};
    if (late === undefined) {
      late = {};
    }
    Order.get();
    priceCache.set("a", 1);
    client.label = "a";
  };
  assert.deepEqual(reported(change), []);
  assert.ok(connection && parser && late);
});

test("names that mean something else in a function are no variables of the module", () => {
  const change = (count: number, { list } = { list: [0] }) => {
    let first = count;
    for (let second = 0; second < 2; second++) first++;
    {
      const orders = new Set<number>();
      orders.add(first);
    }
    try {
      throw [];
    } catch (totals) {
      (totals as number[]).push(1);
    }
    list.push(count++);
    return first;
  };
  const [before, length] = [count, list.length];
  assert.deepEqual(
    reported(() => void change(1)),
    [],
  );
  assert.deepEqual([count, list.length], [before, length]);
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
