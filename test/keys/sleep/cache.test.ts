/**
 * Goal: the key cache stays within the budget for awake keys, and its keys behave like awake ones. Method: one kernel with real sorted
 * files, which counts how often keys are decoded.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { app, direct, list, type Messages, Rejection, Service, volatile } from "#maceken/index.js";
import { programMetrics } from "#maceken/observe/state/program-metrics.js";
import { sleepFigures } from "#maceken/observe/state/sleep-figures.js";
import { enoughMemory, type MemoryGauge } from "#maceken/kernel/contract/kernel-options.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

type Code = (key: any) => unknown;
let code: Code;
let restarts = 0;

class Plain extends Service {
  static readonly messages: Messages<Plain, Pick<Plain, "run" | "read">> = {
    run: { creates: true },
    read: { readOnly: true },
  };
  count = 0;
  value: unknown = [];
  constructor(_id = "") {
    super();
  }
  run(): any {
    return code(this);
  }
  read(): any {
    return code(this);
  }
  ring() {
    this.count++;
  }
}
class Item extends Plain {
  static readonly lists = { all: list((item: Item) => ({ row: [item.count, item.tags?.sort()] })) };
  tags: string[] | undefined = undefined;
}
class Session extends Plain {
  uses = volatile(() => ({ count: 0 }));
  restarted() {
    restarts++;
  }
}
class Gate extends Session {
  static override readonly messages: any = {
    ...Plain.messages,
    pass: { guard: (gate: Gate) => gate.uses.count > 0, otherwise: "defer" },
  };
  pass() {
    return "passed";
  }
}
class Pinned extends Plain {}

const shop = (app({ version: 1, parts: false }) as any)
  .keyed("items/:id", Item)
  .keyed("sessions/:id", Session)
  .keyed("gates/:id", Gate)
  .keyed("pinned/:id", Pinned, { sleep: false })
  .service("desk", () => new Plain())
  .metrics({ total: (keys: Record<string, Plain>) => Object.values(keys).reduce((sum, { count }) => sum + count, 0) });

const range = (from: number, below: number) => Array.from({ length: below - from }, (_, at) => from + at);
const add = (key: Plain) => ++key.count;
const countOf = (key: Plain) => key.count;
const use = (key: Session) => ++key.uses.count;
const no = (): never => {
  throw new Rejection("no");
};
/** About 200 small keys fit into this. */
const smallBudget = 400_000;

class Shop {
  sleeps = false;
  loads = 0;
  readonly node: KernelOnFiles;

  constructor(awakeBytes = 100_000_000, memory?: MemoryGauge) {
    this.node = new KernelOnFiles(shop, { sleepsNow: () => this.sleeps, limits: { awakeBytes }, audit: "off", memory });
    this.node.kernel.executor.sleepers.onDecode = () => this.loads++;
    restarts = 0;
  }
  get cache() {
    return this.node.kernel.executor.keyIndexes!.cache;
  }
  get inHeap() {
    return this.node.kernel.state.keyed!.size;
  }
  run(path: string, given: Code, method = "run"): any {
    code = given;
    return this.node.call(`${path.replace("/", ".--")}.${method}`);
  }
  read(path: string, given: Code) {
    return this.run(path, given, "read");
  }
  /** Calls the keys directly, ten in each turn. */
  each(ids: number[], given: Code, method: "run" | "read" = "run", type: typeof Plain = Item): unknown[] {
    return range(0, Math.ceil(ids.length / 10)).flatMap((batch) =>
      this.run("desk", () => {
        code = given;
        return ids.slice(10 * batch, 10 * batch + 10).map((id) => (direct as any)(type, `${id}`)[method]());
      }),
    );
  }
  sleep(): this {
    this.sleeps = true;
    this.run("desk", add);
    this.sleeps = false;
    assert.equal(this.node.kernel.keys.count().awake, 0);
    return this;
  }
}

function withSleepers(paths: string[], setUp: Code = () => {}): Shop {
  const keys = new Shop();
  for (const path of paths) keys.run(path, setUp);
  return keys.sleep();
}

/** Has 600 items, which are too many for its budget. */
function overflowed(): Shop {
  const keys = new Shop(smallBudget);
  keys.each(range(0, 600), add);
  return keys;
}

test("reads, writes and direct calls share one copy, which keeps its volatile fields and restarts once for each load", () => {
  const keys = withSleepers(["sessions/1"]);
  for (const loads of [1, 2]) {
    const uses = [
      keys.read("sessions/1", use),
      keys.run("sessions/1", (key) => (add(key), use(key))),
      ...keys.each([1, 1], use, "run", Session),
      ...keys.each([1], use, "read", Session),
    ];
    assert.deepEqual([uses, keys.loads, restarts, keys.inHeap], [[1, 2, 3, 4, 5], loads, loads, 0]);
    keys.sleep();
  }
});

test("a cached key keeps its objects when its timer, new work or many writes move it into the heap", () => {
  const causes: ((keys: Shop) => unknown)[] = [
    (keys) => keys.node.pass(61_000),
    (keys) => keys.run("sessions/1", (key) => void key.turn.schedule(key.ring, 1e6)),
    (keys) => range(0, 50).map(() => keys.run("sessions/1", add)),
  ];
  for (const cause of causes) {
    const keys = withSleepers(["sessions/1"], (key) => void key.turn.schedule(key.ring, 60_000));
    keys.run("sessions/1", use);
    cause(keys);
    assert.deepEqual([keys.run("sessions/1", use), restarts, keys.inHeap, keys.cache.size], [2, 1, 1, 0]);
    const count = keys.run("sessions/1", add);
    keys.node.restart();
    assert.equal(keys.read("sessions/1", countOf), count);
  }
});

test("a cached key counts as awake, and the app's gauges see it", () => {
  const keys = withSleepers(["items/1", "items/2", "items/3"], add);
  keys.run("items/1", add);
  keys.read("items/2", countOf);
  const { kernel } = keys.node;
  const { awake, asleep, visits } = sleepFigures(kernel);
  const [ofItems] = kernel.keys.countByKind().values();
  assert.deepEqual([awake, asleep, visits, ofItems], [2, 1, 1, { awake: 2, asleep: 1 }]);
  const gauges = () => programMetrics(shop, kernel, () => {});
  assert.deepEqual(gauges(), [], "a gauge that misses a sleeping key has no value");
  keys.read("items/3", countOf);
  assert.deepEqual(gauges(), [["total", 4]]);
});

test("a turn or a call that fails leaves nothing in a cached key, also in objects that an earlier write has added", () => {
  const keys = withSleepers(["sessions/1"]);
  keys.run("sessions/1", (key) => void (key.value = new Map([[1, [1]]])));
  const spoil = (key: any) => [add(key), key.value.get(1).push(2), key.value.set(2, [])];
  const failures: Code[] = [no, () => JSON.parse("{"), (key) => void key.value.set(3, () => {})];
  for (const fail of failures) keys.run("sessions/1", (key) => (spoil(key), fail(key)));
  keys.run("desk", (desk) => {
    code = (key) => (spoil(key), no());
    assert.throws(() => (direct as any)(Session, "1").run());
    add(desk);
  });
  assert.equal(keys.read("sessions/1", spoil), "MK_READ_ONLY");
  assert.deepEqual(
    [keys.run("sessions/1", (key) => [key.count, key.value]), keys.loads, keys.inHeap],
    [[0, new Map([[1, [1]]])], 1, 0],
  );
});

test("a key above 16 KiB is cached for reads, and its writes log only their changes", () => {
  const keys = withSleepers(["sessions/1"], (key) => void key.value.push("x".repeat(20_000)));
  assert.deepEqual([keys.read("sessions/1", use), keys.read("sessions/1", use), keys.inHeap], [1, 2, 0]);
  assert.equal(keys.run("sessions/1", use), 3);
  const { memory } = keys.node.kernel;
  const before = memory.addedBytes;
  keys.run("sessions/1", add);
  assert.ok(memory.addedBytes - before < 500);
});

test("only a key's own code can change its cached objects", () => {
  const keys = withSleepers(["items/1", "items/2"]);
  let kept: number[] = [];
  for (const taker of ["desk", "items/2"]) {
    keys.run("items/1", (key) => void (kept = key.value = [1]));
    keys.read("items/1", countOf);
    assert.equal(
      keys.run(taker, () => kept.push(2)),
      "MK_KEY_ASLEEP",
    );
    keys.run(taker, (key) => void (key.value = kept));
    keys.run(taker, (key) => key.value.push(3));
    assert.deepEqual(
      keys.read("items/1", (key) => key.value),
      [1],
    );
  }
});

test("a list may sort a new array that is sorted already, as it may for a key in the heap", () => {
  const keys = withSleepers(["items/1"]);
  assert.deepEqual([keys.run("items/1", (key) => (key.tags = ["a", "b"]).length), keys.inHeap], [2, 0]);
});

test("a cached key that ends or is erased is gone, and its name can be used again", () => {
  for (const method of ["end", "erase"]) {
    const keys = withSleepers(["items/1"]);
    keys.run("items/1", add);
    keys.run("items/1", (key) => key.turn[method]());
    assert.deepEqual([keys.cache.size, keys.read("items/1", countOf)], [0, "MK_NO_SUCH_KEY"]);
    assert.equal(keys.run("items/1", add), 1);
  }
});

test("no key sleeps while the budget has room", () => {
  const keys = new Shop();
  keys.each(range(0, 200), add);
  assert.deepEqual([keys.inHeap, keys.node.kernel.state.sorted], [200, undefined]);
  keys.sleep();
  for (const _ of range(0, 2)) keys.each(range(0, 300), add);
  assert.deepEqual([keys.node.kernel.keys.count(), keys.loads], [{ awake: 300, asleep: 0 }, 200]);
});

test("no key sleeps while the whole process is within the budget, whatever the estimates say", () => {
  let usedBytes = smallBudget / 2;
  const gauge = { checkEveryBytes: Infinity, check: () => enoughMemory, hasRoomFor: () => true, loaded() {} };
  const keys = new Shop(smallBudget, { ...gauge, usedBytes: () => usedBytes });
  keys.each(range(0, 600), add);
  assert.equal(keys.inHeap, 600);
  usedBytes = smallBudget;
  keys.each(range(600, 900), add);
  assert.ok(keys.inHeap < 600);
});

test("the guard of a deferred message sees the volatile fields of a cached key", () => {
  const keys = new Shop(smallBudget);
  keys.run("gates/1", add);
  const passed = keys.node.ask("gates.--1.pass");
  // A busy key sleeps only among too many busy ones.
  for (let id = 2; keys.node.kernel.state.keyed!.has("gates.--1"); id++) {
    assert.ok(id < 500);
    keys.run(`gates/${id}`, (gate) => void (gate.value = "x".repeat(20_000)));
    keys.node.ask(`gates.--${id}.pass`);
  }
  keys.run("gates/1", (gate) => (add(gate), use(gate)));
  assert.deepEqual(passed(), { ok: true, value: "passed" });
});

test("beyond the budget, new keys are born into the cache, which stays within it", () => {
  const keys = overflowed();
  const text = "x".repeat(1_000);
  for (const id of range(600, 900)) {
    keys.run(`items/${id}`, (key) => void (key.value = text + id));
    assert.ok(keys.cache.peek(`items.--${id}`) !== undefined);
    assert.ok(keys.cache.bytes + 1_000 * keys.inHeap <= smallBudget);
  }
  assert.ok(keys.inHeap === 0 && keys.cache.bytes > 0.8 * smallBudget, "idle keys in the heap have made room");
  assert.ok(keys.cache.size * 2 * text.length < smallBudget);
  keys.node.restart();
  assert.deepEqual(
    keys.read("items/899", (key) => [key.value, Item.lists.all().count()]),
    [`${text}899`, 900],
  );
});

test("a new key enters the heap if it has work, may not sleep, or shares an object, and is gone if its turn fails", () => {
  const keys = overflowed();
  const shared: number[] = [];
  keys.run("items/timer", (key) => void key.turn.schedule(key.ring, 1e6));
  keys.each([1, 2], add, "run", Pinned);
  keys.run("pinned/3", add);
  keys.each([1_001, 1_002], (key) => void (key.value = shared));
  for (const name of ["items.--timer", "pinned.--3", "items.--1002"])
    assert.ok(keys.node.kernel.state.keyed!.has(name), name);
  const failure = keys.run("desk", (desk) => {
    code = add;
    (direct as any)(Item, "lost").run();
    desk.value = () => {};
  });
  assert.deepEqual([failure, keys.read("items/lost", countOf)], ["MK_VALUE_NOT_PERSISTENT", "MK_NO_SUCH_KEY"]);
});

test("all new keys of a kind can share an object of their module, although the budget is full", () => {
  const keys = overflowed();
  const shared = { count: 0 };
  for (const id of range(0, 5)) keys.run(`sessions/${id}`, (key) => (key.value = shared).count++);
  assert.deepEqual(
    keys.sleep().each(range(0, 5), (key) => key.value.count, "read", Session),
    [5, 5, 5, 5, 5],
  );
});

test("new keys wait while the write buffer is full and being flushed", () => {
  const keys = overflowed();
  const { inHeap, node } = keys;
  code = (key) => void (key.value = "x".repeat(5_000));
  node.files.isBusy = true;
  const outcomes = range(600, 660).map((id) => {
    const outcome = node.ask(`items.--${id}.run`);
    node.settle();
    return outcome;
  });
  assert.deepEqual([outcomes.at(-1)!(), keys.inHeap], [undefined, inHeap]);
  node.files.isBusy = false;
  node.settle();
  assert.ok(outcomes.every((outcome) => outcome()?.ok));
});

test("a scan does not displace the keys in use, and a new working set gets into a full cache", () => {
  const keys = overflowed().sleep();
  const loadsOf = (ids: number[]) => {
    keys.loads = 0;
    keys.each(ids, countOf, "read");
    return keys.loads;
  };
  loadsOf(range(300, 600));
  for (const _ of range(0, 2)) loadsOf(range(0, 20));
  loadsOf(range(20, 420));
  assert.equal(loadsOf(range(0, 20)), 0);
  const rounds = range(0, 10).map(() => loadsOf(range(100, 200)));
  assert.ok(rounds[0]! > 50 && rounds.at(-1) === 0, rounds.join());
});

test("a key that ends and is made again while a sweep writes its file keeps its new data", () => {
  for (const method of ["end", "erase"]) {
    const keys = overflowed().sleep();
    const { node } = keys;
    keys.run("items/again", (key) => void key.turn.schedule(key.ring, 1e6));
    node.operate({ kind: "flushSorted" });
    node.files.isBusy = true;
    keys.sleeps = true;
    keys.run("desk", add);
    keys.sleeps = false;
    keys.run("items/again", (key) => key.turn[method]());
    assert.equal(keys.run("items/again", add), 1);
    node.files.isBusy = false;
    node.settle();
    node.restart();
    assert.deepEqual(
      keys.read("items/again", (key) => [key.count, Item.lists.all().count()]),
      [1, 601],
    );
  }
});

test("an object can return from a volatile field after a purge has removed the names of its properties", () => {
  const roles = () => ({ "ann@example.com": "admin" });
  const keys = withSleepers(["sessions/1"], (key) => key.value.push(roles()));
  keys.run("sessions/1", (key) => void (key.uses.removed = key.value.pop()));
  const { shapes } = keys.node.kernel.executor.sleepers.heap;
  for (const shape of shapes.all) shape.isMarked = !shape.keys.includes("ann@example.com");
  shapes.unused.sweep();
  assert.equal(shapes.unused.blanks.size, 1);
  keys.run("sessions/1", (key) => key.value.push(key.uses.removed));
  assert.deepEqual(
    keys.sleep().read("sessions/1", (key) => key.value),
    [roles()],
  );
});

test("a write to a cached key outside of a turn is refused like one to a key in the heap", () => {
  const keys = withSleepers(["items/1"]);
  keys.read("items/1", countOf);
  const item = keys.node.kernel.keys.findCached("items.--1") as Item;
  assert.throws(() => add(item), { code: "MK_WRITE_OUTSIDE_TURN" });
});

test("what a caller writes to a cached key after a call that only reads is stored", () => {
  const keys = withSleepers(["items/1"]);
  let item: Item;
  keys.run("desk", () => {
    code = (key) => void (item = key);
    (direct as any)(Item, "1").read();
    add(item);
  });
  assert.equal(keys.sleep().read("items/1", countOf), 1);
});

test("a cached key is gone when an operator forgets it because its block is damaged", (t) => {
  const keys = withSleepers(["sessions/1"], add);
  keys.read("sessions/1", countOf);
  const lookup = t.mock.method(keys.node.files.reader, "get", () => {
    throw new MaceKenError("MK_LOG_DAMAGED", "a block is damaged");
  });
  keys.node.operate({ kind: "forgetKey", name: "sessions.--1", entries: [] });
  lookup.mock.restore();
  assert.deepEqual([keys.read("sessions/1", countOf), keys.run("sessions/1", add)], ["MK_NO_SUCH_KEY", 1]);
});

const tariffs = { basic: { zones: [1] }, byName: new Map([["night", { zones: [2] }]]) };
class Defaults {
  static readonly limits = Object.freeze({ zones: [3] });
}

test("a birth or a visit that stores an object of a module leaves it writable", () => {
  const keys = overflowed();
  const { counts } = keys.node.kernel.executor.keyIndexes!.visits;
  const { born } = counts;
  keys.run("items/cached", add);
  assert.equal(counts.born, born + 1);
  const stored = { new: tariffs.basic, other: Defaults.limits, cached: tariffs.byName.get("night")! };
  for (const [id, { zones }] of Object.entries(stored)) {
    keys.run(`items/${id}`, (key) => void (key.value = { zones }));
    assert.equal(
      keys.run("desk", () => zones.push(9)),
      2,
    );
    assert.equal(
      keys.read(`items/${id}`, (key) => key.value.zones[1]),
      9,
    );
  }
});

for (const { what, lengths, maxLoads } of [
  { what: "a key that needs the room of idle keys", lengths: [150_000], maxLoads: 1 },
  { what: "a key that exceeds the budget", lengths: [500_000], maxLoads: 1 },
  { what: "two keys that need the room of idle keys", lengths: [85_000, 85_000], maxLoads: 4 },
])
  test(`requests keep ${what} cached, also before a sweep has ended`, () => {
    const keys = new Shop(smallBudget);
    for (const [id, length] of lengths.entries())
      keys.run(`sessions/${id}`, (key) => key.value.push("x".repeat(length)));
    keys.each(range(0, 40), add);
    keys.sleep();
    for (const id of range(100, 110))
      keys.run(`items/${id}`, (key) => key.value.push("x".repeat(12_000), key.turn.schedule(key.ring, 1e9)));
    assert.equal(keys.inHeap, 10);
    restarts = 0;
    keys.node.files.isBusy = true;
    for (const id of range(0, 40)) {
      keys.each([...lengths.keys()], countOf, "read", Session);
      keys.read(`items/${id}`, countOf);
    }
    assert.ok(restarts <= maxLoads, `${restarts} loads`);
    keys.node.files.isBusy = false;
    keys.node.settle();
    assert.equal(keys.inHeap, 0);
  });
