/**
 * Goal: frozen objects, literal volatile fields, replies and effects cost the pause of a hand-over no step each, and are afterwards as after
 * any start. Method: a loader follows the log of a node, and its steps at the end are counted.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LoadedObjects } from "#maceken/heap/loading/loaded-objects.js";
import { ReachableObjects } from "#maceken/heap/loading/reachable-objects.js";
import { enoughMemory } from "#maceken/kernel/contract/kernel-options.js";
import { KernelCore } from "#maceken/kernel/kernel-core.js";
import { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import { StandbyReads } from "#maceken/kernel/standby-reads.js";
import { programExports } from "../lib/program-version.ts";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

const base = `const { app, effect, persistent, Service, volatile } = require("maceken");
  exports.made = [];
  class Day { constructor(n) { this.n = n; } }
  persistent(Day, { encode: ({ n }) => n, decode: (n) => new Day(n) });
  class Grade { static top = new Grade(); uses = 0; }
  class Price { cents; /* fields */ constructor(cents) { this.cents = cents; Object.freeze(this); } }
  class Note { #seen = volatile(() => []); get seen() { return this.#seen; } }
  class Stall extends Service {
    static messages = { stock: { creates: true }, flood: { creates: true }, tour: true, poke: true, grade: true, wear: true, close: true, look: { readOnly: true } };
    cache = volatile(() => new Map());
    goods = new Map([[1, 1], [2, 2]]);
    stock(n) { this.n = n; this.note = new Note(); this.offer = Object.freeze({ day: new Day(n), prices: Object.freeze([new Price(n)]) }); }
    async tour() { const { log } = this.turn; for (const [id] of this.goods) { await this.turn.outside("weigh", id); log.info("" + id); } }
    flood(count) { for (let id = 0; id < count; id++) void this.turn.outside("weigh", id); }
    poke() { for (const each of [this.offer, this.offer.prices, this.offer.prices[0]]) Reflect.set(each, "cents", 0); }
    grade() { this.graded = Object.freeze([Grade.top]); }
    wear() { Grade.top.uses++; }
    close() { this.turn.erase(); }
    look() { return this.cache.set(0, this.n).size; }
  }
  exports.default = app({ version: 1 }).keyed("stalls/:id", Stall).outside({ weigh: effect(async () => null, { concurrency: 3 }) });`;

const programWith = (...edits: (readonly [string, string])[]) =>
  programExports(edits.reduce((text, edit) => text.replace(...edit), base));

function market(program = programWith()) {
  const node = new KernelOnFiles(program["default"], { audit: "off" });
  const call = (id: number, method: string, ...args: unknown[]) => node.call(`stalls.--${id}.${method}`, args);
  for (const id of [1, 2, 3]) call(id, "stock", id);
  return { node, call };
}

/** Loads the first `count` appends, prepares the start, and then follows the others. */
function follow(node: KernelOnFiles, count: number, app = node.kernel.options.app) {
  const kernel = new KernelCore({ ...node.kernel.options, app });
  const loader = new KernelLoader(kernel);
  for (const [at, bytes] of node.records.entries()) {
    loader.records(bytes);
    if (at + 1 < count) continue;
    loader.heap.prepare();
    loader.indexInAdvance();
  }
  return {
    kernel,
    loader,
    stall: (id: number): any => loader.state.keyed!.get(`stalls.--${id}`),
    finish: () => loader.finish({ monotonicMs: 0, wallMs: loader.recorded.now + loader.recorded.skew }),
  };
}

test("the pause visits no frozen object, literal volatile field, loop, logger or awaited reply", (t) => {
  const { node, call } = market();
  call(1, "tour");
  const count = node.records.length;
  for (const id of [2, 4]) call(id, "stock", 10 * id);
  call(1, "poke");
  call(4, "tour");
  call(3, "close");
  const { kernel, stall, finish } = follow(node, count);
  const { eachWhere } = LoadedObjects.prototype;
  const visited: unknown[] = [];
  t.mock.method(LoadedObjects.prototype, "eachWhere", function (this: LoadedObjects, isWanted: any, see: any) {
    eachWhere.call(this, isWanted, (index, shape) => {
      visited.push(shape.record?.name ?? shape.kind);
      see(index, shape);
    });
  });
  finish();
  assert.deepEqual([visited, kernel.executor.replies.size], [[], 2]);
  for (const [id, n] of [
    [1, 1],
    [2, 20],
    [4, 40],
  ] as const) {
    const { offer, cache, note } = stall(id);
    assert.ok([offer, offer.prices, offer.prices[0]].every(Object.isFrozen));
    assert.deepEqual([offer.day.n, offer.prices[0].cents, cache.size, note.seen], [n, n, 0, []]);
  }
  assert.notEqual(stall(1).cache, stall(2).cache);
});

test("a computed volatile field is made once from the final state, and dropped keys cause no search", (t) => {
  const program = programWith(["=> new Map());", "=> exports.made.push(this.n));"]);
  const { node, call } = market(program);
  call(1, "close");
  const count = node.records.length;
  call(2, "stock", 20);
  call(3, "close");
  call(1, "stock", 10);
  const searches = t.mock.method(ReachableObjects.prototype, "search");
  for (const from of [count, Infinity]) {
    program["made"].length = 0;
    follow(node, from).finish();
    assert.deepEqual(program["made"], [20, 10]);
    // Only the search for unclaimed replies runs, which wants nothing.
    if (from === count) assert.equal(searches.mock.callCount(), 1);
  }
});

test("what the reads of a standby have left in a volatile field is gone after the failover", () => {
  const { kernel, loader, stall, finish } = follow(market().node, 1);
  assert.ok(loader.heap.show());
  const request = { service: "stalls.--1", method: "look", args: [], via: "http" } as const;
  assert.equal(new StandbyReads(kernel, loader).answer(request, 0)?.value, 1);
  finish();
  assert.equal(stall(1).cache.size, 0);
});

test("a frozen object still gets a new field, and a follower that has frozen it loads the log again", () => {
  const { node } = market();
  const count = node.records.length;
  const next = programWith(["version: 1", "version: 2"], ["/* fields */", "euros = this.cents / 100;"])["default"];
  const { stall, finish } = follow(node, 1, next);
  finish();
  const [price] = stall(2).offer.prices;
  assert.deepEqual([price.euros, Object.isFrozen(price)], [0.02, true]);
  node.restart(next);
  assert.throws(() => follow(node, count, programWith()["default"]), { code: "MK_LOG_READ_FAILED" });
});

test("a follower also loads the log again if a turn changes a constant in a frozen object", () => {
  const { node, call } = market();
  call(1, "grade");
  const count = node.records.length;
  call(1, "wear");
  const app = programWith()["default"];
  assert.throws(() => follow(node, count, app), { code: "MK_LOG_READ_FAILED" });
  const { stall, finish } = follow(node, node.records.length, app);
  finish();
  assert.deepEqual([stall(1).graded[0].uses, Object.isFrozen(stall(1).graded)], [1, true]);
});

test("a start answers before it has queued a large backlog of effects, which keep their order", () => {
  const { node, call } = market();
  call(1, "flood", 4_000);
  call(2, "flood", 4_000);
  call(3, "flood", 2);
  node.restart(undefined, { settles: false });
  node.tries.length = 0;
  const last = [...node.kernel.state.effects.values()].at(-1)!;
  node.ask("stalls.--2.close");
  node.ask("stalls.--1.close");
  node.settleUntil(() => node.kernel.state.keyed!.size === 1);
  assert.equal(node.kernel.effects.placeOf(last), undefined);
  call(3, "flood", 1);
  node.finishEffects();
  assert.deepEqual([node.tries.map(({ args }) => args[0]), node.kernel.state.effects.size], [[0, 1, 0], 0]);
});

test("a start that is short of memory queues all effects before other work takes the rest", () => {
  const memory = {
    checkEveryBytes: Infinity,
    check: () => enoughMemory,
    hasRoomFor: () => true,
    loaded() {},
    freeCacheBytes: () => 500_000,
  };
  const node = new KernelOnFiles(programWith()["default"], { audit: "off", memory });
  node.call("stalls.--1.flood", [8_000]);
  node.restart(undefined, { settles: false });
  const last = [...node.kernel.state.effects.values()].at(-1)!;
  assert.notEqual(node.kernel.effects.placeOf(last), undefined);
});

test("a dry run counts no dropped objects among those that get a new field", () => {
  const many = ["this.note = new Note();", "this.notes = Array.from({ length: 400 }, () => new Tag());"] as const;
  const tag = (fields: string) => ["class Note", `class Tag { ${fields} } class Note`] as const;
  const { node, call } = market(programWith(many, tag("a = 0;")));
  call(1, "stock", 1);
  call(2, "close");
  const { loader, finish } = follow(node, Infinity, programWith(many, tag("a = 0; b = 0;"))["default"]);
  loader.heap.countReachable();
  finish();
  const [change] = loader.findings.upgrade!.changes;
  assert.deepEqual([change!.added, change!.objects], [["b"], 800]);
});
