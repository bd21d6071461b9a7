/**
 * Goal: a hand-over runs no function of a key's volatile fields, and all code of the program still finds these fields. Method: a node
 * restarts as in a hand-over, and each way into a key is its first use.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import { programMetrics } from "#maceken/observe/state/program-metrics.js";
import { programExports } from "../lib/program-version.ts";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

const base = `const { app, direct, effect, list, Service, volatile } = require("maceken");
  exports.made = [];
  exports.seen = [];
  class Label { text = volatile(() => String(1)); }
  class Crate extends Service {
    static messages = { pack: { creates: true }, look: { readOnly: true }, peek: true, ring: true, ship: true, fail: true,
      lift: { guard: (crate) => crate.count > 1, otherwise: "defer" } };
    /* members */
    items = [];
    count = volatile(() => { if (exports.breaks) throw new Error("no scale"); exports.made.push(this.items[0]); return this.items.length; });
    #sum = volatile(() => this.items.reduce((a, b) => a + b, 0));
    pack(item) { this.items.push(item); this.count++; this.#sum += item; }
    look() { return [this.count, this.#sum]; }
    peek(id) { return direct(Crate, id).look(); }
    fail() { this.items.push(0); throw new Error("dropped"); }
    ring() { this.turn.schedule(() => { this.report(); }, "1 h"); }
    async ship() { await this.turn.outside("weigh"); this.report(); }
    lift() { this.report(); }
    report() { exports.seen.push(this.look()); }
  }
  exports.default = app({ version: 1, parts: false }).keyed("crates/:id", Crate)
    .outside({ weigh: effect(async () => null) }).metrics({ items: (all) => all["crates.--3"].count });`;

type Edit = readonly [string, string];
const programWith = (edits: readonly Edit[]) =>
  programExports(edits.reduce((text, edit) => text.replace(...edit), base));

function depot(t: TestContext, ...edits: Edit[]) {
  const { finish } = KernelLoader.prototype;
  t.mock.method(KernelLoader.prototype, "finish", function (this: KernelLoader, time: any) {
    return finish.call(this, time, { isHandOver: true });
  });
  const sleepy = { now: false };
  const node = new KernelOnFiles(programWith(edits)["default"], { sleepsNow: () => sleepy.now });
  const sleepAll = () => {
    sleepy.now = true;
    call(3, "look");
    sleepy.now = false;
    assert.equal(node.kernel.state.keyed!.size, 0);
  };
  const call = (id: number, method: string, ...args: unknown[]) => node.call(`crates.--${id}.${method}`, args);
  for (const id of [1, 2, 3]) call(id, "pack", id);
  const handOver = (...more: Edit[]) => {
    const next = programWith([...edits, ...more]);
    node.restart(next["default"]);
    return next;
  };
  return { node, call, handOver, sleepAll };
}

test("a message, a direct call and a metric make the fields once, before the state changes", (t) => {
  const { node, call, handOver } = depot(t);
  const { made, default: app } = handOver();
  assert.deepEqual(made, []);
  call(1, "fail");
  call(1, "pack", 10);
  assert.deepEqual(call(1, "look"), [2, 11]);
  assert.deepEqual(call(1, "peek", "2"), [1, 2]);
  assert.deepEqual(
    programMetrics(app, node.kernel.view, ({ message }) => assert.fail(message)),
    [["items", 1]],
  );
  assert.deepEqual(made, [1, 2, 3]);
});

test("a timer, a suspended call and the guard of a deferred message find the fields", (t) => {
  const { node, call, handOver } = depot(t);
  call(1, "ring");
  call(2, "ship");
  call(3, "lift");
  const { seen, made } = handOver();
  assert.deepEqual(made, [3]);
  node.finishEffects();
  node.pass(3_600_000);
  call(3, "pack", 4);
  assert.deepEqual(seen.flat(), [1, 2, 1, 1, 2, 7]);
});

test("`upgraded` and the function of a new list find the fields", (t) => {
  const { handOver } = depot(t);
  const members =
    "static lists = { all: list((crate) => { crate.report(); return { group: [], order: crate.count, row: {} }; }) };";
  const listed = handOver(["/* members */", members]);
  assert.deepEqual([...new Set(listed["seen"].map(String))].sort(), ["1,1", "1,2", "1,3"]);
  const upgraded = handOver(["version: 1", "version: 2"], ["/* members */", "upgraded() { this.report(); }"]);
  assert.deepEqual(upgraded["seen"].map(String), ["1,1", "1,2", "1,3"]);
});

test("a key that falls asleep before its first use, and a new key, get the fields once", (t) => {
  const { call, handOver, sleepAll } = depot(t);
  const { made } = handOver();
  sleepAll();
  for (const id of [1, 4]) for (const method of ["pack", "ring", "pack"]) call(id, method, 5);
  assert.deepEqual(
    [call(1, "look"), call(4, "look"), made],
    [
      [3, 11],
      [2, 10],
      [3, 1, undefined],
    ],
  );
});

test("a function that throws costs only the messages of its key, and is tried again", (t) => {
  const { node, call, handOver } = depot(t);
  call(2, "ship");
  call(3, "ring");
  const next = handOver();
  next["breaks"] = true;
  assert.equal(call(1, "pack", 1), "MK_UPGRADE_FAILED");
  node.finishEffects();
  node.pass(7_200_000);
  next["breaks"] = false;
  assert.deepEqual([call(1, "look"), next["seen"]], [[1, 1], []]);
  assert.equal(node.kernel.state.dead.size, 2);
});

for (const [name, edit] of Object.entries<Edit>({
  "keys that never sleep": [':id", Crate', ':id", Crate, { sleep: false }'],
  "computed fields inside a key": ["/* members */", "label = new Label();"],
}))
  test(`with ${name}, the hand-over makes the fields`, (t) => {
    assert.deepEqual(depot(t, edit).handOver()["made"], [1, 2, 3]);
  });
