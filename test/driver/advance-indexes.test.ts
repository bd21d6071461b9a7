/**
 * Goal: a process that has indexed a state while it followed the log starts exactly like one that indexes it at the end, but without a pass
 * over the keys or their work. Method: logs of drawn requests, which are loaded in both ways.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextRound } from "node:timers/promises";
import { MaceKenError } from "#maceken/base/error.js";
import { app, effect, list, type Messages, ref, Service } from "#maceken/index.js";
import { KernelCore } from "#maceken/kernel/kernel-core.js";
import { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import { StandbyReads } from "#maceken/kernel/standby-reads.js";
import { isUpToDate } from "#maceken/base/collections/timer-queue.js";
import { collectGarbage } from "#maceken/node/process/engine-heap.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { countKeyOf, isRowKey } from "#maceken/lists/rows/row-entries.js";
import { groupOfRow } from "#maceken/lists/rows/row-format.js";
import { firstSeedOf } from "../lib/seed.ts";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

const effects = { print: effect(async () => null) };
const failure = { ok: false, error: new MaceKenError("MK_PARKED", "no paper") } as const;
const methods = ["move", "move", "remind", "repeat", "wait", "ask", "print", "spoil", "later", "end", "erase"] as const;

let computedRows = 0;

function aisleOf(moves: number): number {
  computedRows++;
  return moves % 3;
}

class Hall extends Service {
  static readonly messages: Messages<Hall> = { answer: true, erase: true };
  constructor(_hall: string) {
    super();
  }
  async answer() {
    await this.turn.sleep(300);
  }
  erase() {
    this.turn.erase();
  }
}

class Booth extends Service<typeof effects> {
  static readonly messages: Messages<Booth> = {
    look: { readOnly: true },
    move: true,
    remind: true,
    repeat: true,
    wait: true,
    ask: true,
    print: true,
    spoil: true,
    later: { guard: (booth) => booth.moves % 2 === 1, otherwise: "defer" },
    end: true,
    erase: true,
  };
  static readonly lists = {
    byAisle: list(({ moves }: Booth) => ({ group: [aisleOf(moves)], order: moves, row: moves })),
    byStep: list(({ moves }: Booth) => [1, 2].slice(moves % 3).map((step) => ({ group: [step], row: moves }))),
  };
  readonly hall: string;
  moves = 0;
  constructor(hall: string, _id: string) {
    super();
    this.hall = hall;
  }
  look() {
    return this.moves;
  }
  move() {
    this.moves++;
  }
  remind() {
    this.turn.schedule(this.ring, 900);
  }
  repeat() {
    this.turn.every(this.move, 400);
  }
  private ring() {
    this.moves++;
  }
  async wait() {
    await this.turn.sleep(700);
    this.moves++;
  }
  async ask() {
    const answer = ref(Hall, this.hall).answer();
    if (this.moves % 2 === 0) await this.turn.sleep(100);
    await answer;
  }
  print() {
    void this.turn.outside("print");
  }
  spoil() {
    this.turn.schedule(this.fail, 1);
  }
  private fail() {
    throw new Error("spoilt");
  }
  later() {}
  end() {
    this.turn.end();
  }
  erase() {
    this.turn.erase();
  }
}

const hallsOf = (version: number) => app({ version, missingMethods: "dead-letters" }).keyed("halls/:hall", Hall);
const fairOf = (version: number) =>
  hallsOf(version).keyed("halls/:hall/booths/:id", Booth, { needsOwner: false }).outside(effects);
const halls = ["halls.--east", "halls.--west"];
const booths = halls.flatMap((hall) => ["1", "2", "3", "4", "5", "a.-40b"].map((id) => `${hall}.--booths.--${id}`));
const workTables = ["timers", "calls", "suspended", "effects", "deferred", "local", "dead", "ended"] as const;

type Draw = (below: number) => number;

function drawsOf(seed: number): Draw {
  let random = seed;
  return (below) => {
    random = (Math.imul(random, 1_103_515_245) + 12_345) >>> 0;
    return (random >>> 12) % below;
  };
}

function drawNode(draw: Draw): KernelOnFiles {
  let sleeps = false;
  const node = new KernelOnFiles(fairOf(1), { audit: "off", sleepsNow: () => sleeps });
  for (let step = 0; step < 120; step++) {
    const lot = draw(120);
    sleeps = draw(20) === 0;
    if (lot === 0) node.restart();
    else if (lot < 3) node.call(`${halls[draw(2)]}.erase`);
    else if (lot < 6) node.finishEffects(failure);
    else if (lot < 16) node.pass(draw(400));
    else node.call(`${booths[draw(booths.length)]}.${methods[draw(methods.length)]}`, [], { key: `key ${step}` });
  }
  return node;
}

interface Loaded {
  readonly kernel: KernelCore;
  readonly loader: KernelLoader;
}

/** `between` runs after each append. */
async function load(
  node: KernelOnFiles,
  definition: unknown,
  between?: (loader: KernelLoader, at: number) => unknown,
): Promise<Loaded> {
  const kernel = new KernelCore({ ...node.kernel.options, app: definition as AppDefinition, sleepsNow: () => false });
  const loader = new KernelLoader(kernel);
  for (const [at, bytes] of node.records.entries()) {
    loader.records(bytes);
    await between?.(loader, at);
  }
  return { kernel, loader };
}

function indexInAdvance(loader: KernelLoader): void {
  loader.heap.prepare();
  loader.indexInAdvance();
}

function finish(loader: KernelLoader): void {
  loader.finish({ monotonicMs: 0, wallMs: loader.recorded.now + loader.recorded.skew });
}

/** Starts the kernel. Returns all that its indexes have, or why it has refused to start. */
function start({ kernel, loader }: Loaded): Record<string, unknown> {
  try {
    finish(loader);
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return { refusal: error.message };
  }
  const { state, queue, executor } = kernel;
  const { names, kinds, work, lists, recent } = executor.keyIndexes!;
  const workOf = (name: string): unknown => ({
    tables: workTables.map((table) => [work[table].has(name), work[table].of(name).length]),
    answers: new Set(work.answersOf(name).map(([key]) => key)),
  });
  const buffered = [...(state.sorted?.deleted ?? []), ...(state.sorted?.buffer?.entries.keys() ?? [])];
  const timers = [...queue.timers.dueEntries(Infinity)].filter((timer) => isUpToDate(timer, state.timers));
  return {
    lost: loader.findings.upgrade!.lost.toSorted(),
    sizes: workTables.map((table) => state[table]?.size),
    names: Array.from(kinds.all.values(), (kind) => [...names.all(kind)]),
    recent: recent.beginSweep().sort(),
    work: [...halls, ...booths].map(workOf),
    replies: Array.from({ length: kernel.lastId }, (_, call) => executor.replies.to(call)?.what),
    replyCount: executor.replies.size,
    effects: Array.from(state.effects.values(), ({ key, isLast }) => [key, isLast]),
    paths: [...work.namesWith("halls")],
    timers: new Set(timers.map(({ id }) => id)),
    rows: Array.from(state.lists?.values() ?? [], ({ rows }) => {
      const index = lists.stored.indexOf(rows);
      return index.first(Infinity, "", "\uffff").map((row) => [row, index.count(groupOfRow(row))]);
    }),
    rowsInBuffer: buffered.filter(isRowKey).map((key) => lists.stored.counts.changeOf(countKeyOf(key))),
  };
}

test("indexes and checks that have followed a log agree with those that are made at its end", async () => {
  const seeds = 8;
  const seen = new Set<string>();
  for (let seed = firstSeedOf(seeds); seed < firstSeedOf(seeds) + seeds; seed++) {
    const draw = drawsOf(seed);
    const node = drawNode(draw);
    const { length } = node.records;
    const compare = async (definition: unknown, pruneAt = -1): Promise<Record<string, unknown>> => {
      const beginAt = draw(length >> draw(6));
      const dropAt = draw(4 * length);
      const following = await load(node, definition, async (loader, at) => {
        if (at === dropAt) loader.dropIndexes();
        if (at >= beginAt && at % 5 === 0) indexInAdvance(loader);
        if (at !== pruneAt) return;
        loader.heap.prepare();
        await loader.heap.prune(() => nextRound(), collectGarbage);
      });
      const expected = start(await load(node, definition));
      assert.deepEqual(start(following), expected, `seed ${seed}`);
      return expected;
    };
    assert.equal((await compare(fairOf(1), draw(2 * length)))["refusal"], undefined);
    if ("refusal" in (await compare(hallsOf(2).outside(effects)))) seen.add("a missing kind");
    const ring = Object.getOwnPropertyDescriptor(Booth.prototype, "ring")!;
    Reflect.deleteProperty(Booth.prototype, "ring");
    const { lost } = await compare(fairOf(2)).finally(() => Object.defineProperty(Booth.prototype, "ring", ring));
    if (String(lost).includes("ring")) seen.add("a missing method");
    for (const table of workTables) if (node.kernel.state[table]?.size) seen.add(table);
  }
  for (const each of ["a missing kind", "a missing method", "timers", "calls", "effects", "deferred", "dead", "ended"])
    assert.ok(seen.has(each), `some log ends with ${each}`);
});

test("the reads of a standby leave its indexes as they are", async () => {
  const node = new KernelOnFiles(fairOf(1), { audit: "off" });
  for (const booth of booths) node.call(`${booth}.move`);
  const standby = await load(node, fairOf(1), indexInAdvance);
  assert.ok(standby.loader.heap.show());
  const reads = new StandbyReads(standby.kernel, standby.loader);
  assert.equal(reads.answer({ service: booths[0]!, method: "look", args: [], via: "http" }, 0)?.value, 1);
  assert.deepEqual(start(standby), start(await load(node, fairOf(1))));
});

test("a start after a clean rehearsal computes the rows of few keys", async () => {
  const node = new KernelOnFiles(fairOf(1), { audit: "off" });
  for (let id = 0; id < 1_001; id++) node.ask(`${halls[0]}.--booths.--${id}.move`);
  node.settle();
  const sampledBy = async (between?: (loader: KernelLoader) => void): Promise<number> => {
    const { loader } = await load(node, fairOf(1), between);
    computedRows = 0;
    finish(loader);
    return computedRows;
  };
  assert.equal(await sampledBy(), 501);
  assert.equal(await sampledBy((loader) => loader.trustLists()), 48);
});

/** The Maps and Sets of which the action reads more than the first entry. */
function collectionsIteratedBy(action: () => void): WeakSet<object> {
  const iterated = new WeakSet<object>();
  function* noteSecondStep(items: Iterable<unknown>, collection: object): Iterable<unknown> {
    for (const item of items) {
      yield item;
      iterated.add(collection);
    }
  }
  const restores: (() => void)[] = [];
  for (const prototype of [Map.prototype, Set.prototype])
    for (const method of ["keys", "values", "entries", "forEach", Symbol.iterator] as const) {
      const original = prototype[method];
      restores.push(() => Reflect.set(prototype, method, original));
      Reflect.set(prototype, method, function (this: object, ...args: unknown[]) {
        const result = Reflect.apply(original, this, args);
        if (method === "forEach") iterated.add(this);
        return method === "forEach" ? result : noteSecondStep(result, this);
      });
    }
  try {
    action();
  } finally {
    for (const restore of restores) restore();
  }
  return iterated;
}

test("a start with indexes from before iterates over no table of keys, rows, timers, calls or idempotency keys", async () => {
  const node = new KernelOnFiles(fairOf(1), { audit: "off" });
  for (const booth of booths)
    for (const method of ["move", "remind", "wait", "ask"])
      node.call(`${booth}.${method}`, [], { key: booth + method });
  node.call(`${booths[0]}.print`);
  node.finishEffects(failure);
  const iteratedBy = ({ loader }: Loaded): string[] => {
    const { keyed, timers, calls, suspended, keys, dead, lists } = loader.state;
    const tables = { keyed, timers, calls, suspended, keys, dead, rows: [...lists!.values()][0]!.rows };
    const iterated = collectionsIteratedBy(() => finish(loader));
    return Object.entries(tables).flatMap(([name, table]) => (iterated.has(table!) ? [name] : []));
  };
  assert.equal(iteratedBy(await load(node, fairOf(1))).length, 7);
  for (const version of [1, 2]) assert.deepEqual(iteratedBy(await load(node, fairOf(version), indexInAdvance)), []);
});
