/**
 * Goal: a rollback leaves no trace in the objects, the patch or an open snapshot, and says so if it cannot be exact.
 * Method: the same turns run on two heaps, one with savepoints, and one that leaves out the parts that are rolled back.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inspect } from "node:util";
import { deserialize, serialize } from "node:v8";
import { persistent, volatile } from "maceken";
import { hash53 } from "#maceken/base/hash.js";
import { whileReading } from "#maceken/heap/changes/barrier.js";
import { virtualOrderOf } from "#maceken/heap/changes/virtual-order.js";
import { HeapSnapshot } from "#maceken/heap/images/heap-snapshot.js";
import { Savepoints } from "#maceken/heap/savepoints.js";
import { HeapHarness } from "../lib/heap-harness.ts";
import { Random } from "../lib/random.ts";
import { givenSeed } from "../lib/seed.ts";

interface Calls {
  released(run: () => void, reentered?: object): void;
  rolledBack(run: () => void, reentered?: object): void;
}
type Turn = (root: any, calls: Calls) => void;

const omitting: Calls = { released: (run) => run(), rolledBack: () => {} };

function callsOn({ heap }: HeapHarness): Calls {
  let savepoints: Savepoints | undefined;
  const begin = (run: () => void, reentered: object | undefined): Savepoints => {
    savepoints ??= new Savepoints(heap);
    savepoints.begin(reentered);
    run();
    return savepoints;
  };
  return {
    released: (run, reentered) => begin(run, reentered).release(),
    rolledBack(run, reentered) {
      const { dirtyCount } = heap;
      assert.ok(begin(run, reentered).rollBack([]), "the rollback is exact");
      assert.equal(heap.dirtyCount, dirtyCount);
    },
  };
}

/** Unlike `deepEqual`, the text shows the order of keys. */
function show(value: unknown): string {
  return inspect(value, { depth: null, maxArrayLength: null, breakLength: Infinity });
}

/** Each turn is undone once before it is committed. */
function compare(make: () => Record<string, unknown>, ...turns: Turn[]): void {
  const harness = HeapHarness.planted(make());
  const model = HeapHarness.planted(make());
  for (const turn of turns) {
    harness.undone((root) => turn(root, callsOn(harness)));
    assert.equal(show(harness.root), show(model.root));
    harness.turn((root) => turn(root, callsOn(harness)));
    model.turn((root) => turn(root, omitting));
    assert.equal(show(harness.root), show(model.root));
  }
  assert.deepEqual(harness.patches, model.patches);
}

function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i);
}

function entries(length: number): [string, unknown][] {
  return range(length).map((i) => [`k${i}`, i]);
}

class Colour {
  static readonly red = new Colour();
  uses = 0;
}

class Cached {
  seen = volatile(() => ({ count: 0 }));
  count = 0;
}

class Registry extends Map<unknown, unknown> {
  override set(key: unknown, value: unknown): this {
    return super.set(key, value);
  }
}

const nativeOfMap: { forEach: Function } = { forEach: Map.prototype.forEach };
const nativeOfSet: { forEach: Function } = { forEach: Set.prototype.forEach };

/** Rolls back deletes until a large collection has a virtual order. */
function failOften(collection: Map<unknown, unknown> | Set<unknown>, calls: Calls): void {
  for (let i = 0; i < 300 && virtualOrderOf(collection) === undefined; i++)
    calls.rolledBack(() => collection.delete(collection.keys().next().value));
}

class Money {
  cached = 0;
}
persistent(Money, { encode: () => 1, decode: () => new Money() });

describe("random changes of one collection under nested savepoints", () => {
  /** `value` may make savepoints, between the announcement of a write and the write. */
  type Change = (target: any, n: number, value: () => unknown) => unknown;
  const ofObjects: Change[] = [
    (object, n, value) => (object[`k${n}`] = value()),
    (object, n, value) => (object[`new${n % 3}`] = value()),
    (object, n, value) => (n === 0 ? (object.named = value()) : (object[n] = value())),
    (object, n) => delete object[`k${n}`],
    (object, n) => delete object[`new${n % 3}`],
    (object, n, value) => (n < 4 ? (object.k1 = value()) : (object.new1 ??= value())),
    (object, n) => (n < 4 ? delete object.k1 : delete object.new1),
    (object, n, value) => Object.assign(object, { new2: value(), [`k${n}`]: n }, null, { new0: {} }),
  ];
  const ofQueues: Change[] = [
    (list, _, value) => list.push(value()),
    (list, _, value) => list.push(value(), {}),
    (list) => list.shift(),
    (list) => list.pop(),
    (list, n, value) => (n < 3 ? (list[n] = value()) : list.shift()),
  ];
  const ofMaps: Change[] = [
    (map, n, value) => map.set(`k${n}`, value()),
    (map, n, value) => map?.set(-n, value()),
    (map, n, value) => map?.["set"](`k${n}`, value()),
    (map, n) => map.delete(`k${n}`),
    (map) => map.delete(map.keys().next().value),
    (map, n) => (n === 0 ? map.clear() : map.delete(-n)),
    (map, n) => map.set(`seen${n}`, hashOfOrder(map, n)),
  ];
  const kinds: Record<string, [make: (size: number) => object, changes: Change[]]> = {
    queue: [range, ofQueues],
    array: [
      range,
      [
        ...ofQueues,
        (list, n) => list.splice(n, 1),
        (list) => list.splice(-2, 1),
        (list, n, value) => (n < 4 ? list.unshift(value()) : list.reverse()),
        (list, n) => (n < 4 ? delete list[n] : (list.length = n)),
      ],
    ],
    "spliced array": [
      range,
      [
        ...ofQueues,
        (list, n, value) => list.splice(n - 2, n % 3, value()),
        (list, n) => list?.splice(n + 1, 2),
        (list, _, value) => list.unshift(value(), {}),
        (list, n, value) => (list[n] = value()),
        (list, n) => (n === 0 ? delete list[2] : (list.length -= Math.min(2, list.length))),
        (list, n) => range(5 * n).forEach((i) => (i % 2 === 0 ? list.splice(i, 0, {}) : list.splice(n, 1))),
        (list) => Array.prototype.push.apply(list, [{}]),
      ],
    ],
    "typed array": [
      (size) => new Float64Array(20 * size + 10),
      [
        (view, n, value) => (view[n * 300] = (value() as { n: number }).n),
        (view, n, value) => view.fill((value() as { n: number }).n, n * 300, n * 400),
        (view, n) => view.set([n, n], Math.min(view.length - 2, n * 511)),
      ],
    ],
    dictionary: [(size) => Object.fromEntries(entries(size)), ofObjects],
    instance: [(size) => Object.assign(new Colour(), Object.fromEntries(entries(size))), ofObjects],
    Map: [(size) => new Map(entries(size)), ofMaps],
    "subclass of Map": [(size) => new Registry(entries(size)), ofMaps],
    Set: [
      (size) => new Set(range(size)),
      [
        (set, n) => set.add(n),
        (set, _, value) => set.add(value()),
        (set, n) => set.delete(n),
        (set) => set.delete(set.values().next().value),
        (set, n) => set.add(hashOfOrder(set, n)),
      ],
    ],
    "replaced objects": [
      () => ({ list: [], map: new Map() }),
      [
        (holder, n, value) => (holder.list = [...holder.list.slice(n % 2), value()]),
        (holder, n, value) => holder.map.set(n, [value()]),
        (holder) => (holder.map = new Map(holder.map)),
        (holder, n) => holder.map.delete(n),
        (holder, n) => holder.map.set(n, holder.list),
        (holder) => [holder.list, ...holder.map.values()].forEach(changeChildren),
        (holder, _, value) => {
          // A savepoint that finds this much sweeps the watched objects.
          holder.ballast = [longText];
          value();
          holder.ballast = 0;
        },
      ],
    ],
  };
  const longText = "x".repeat(5_000_000);

  /** Reads the order in one of eight ways. */
  function hashOfOrder(collection: any, way: number): number {
    const { forEach } = collection instanceof Map ? nativeOfMap : nativeOfSet;
    const seen: unknown[] = [];
    const ways = [
      () => seen.push(...collection),
      () => seen.push(...collection.entries()),
      () => seen.push(...new Set(collection.values())),
      () => collection.forEach((_: unknown, key: unknown) => seen.push(key)),
      () => forEach.call(collection, (_: unknown, key: unknown) => seen.push(key)),
      () => seen.push(...structuredClone(collection)),
      () => seen.push(...deserialize(serialize(collection))),
      () => seen.push(show(collection)),
    ];
    ways[way]!();
    return hash53(Buffer.from(JSON.stringify(seen)));
  }

  function changeChildren(target: any): void {
    for (const child of target.values?.() ?? Object.values(target))
      if (typeof child === "object") child.n = (child.n ?? 0) + 1;
  }

  function run(seed: number, depth: number, target: object, changes: Change[], calls: Calls): void {
    const random = new Random(seed);
    const call = (): void => {
      const inner = random.below(2 ** 30);
      if (depth > 0)
        calls[random.chance(50) ? "released" : "rolledBack"](() => run(inner, depth - 1, target, changes, calls));
    };
    const value = (): object => {
      while (random.chance(25)) call();
      return { n: random.below(100) };
    };
    for (let count = random.below(8); count > 0; count--) {
      if (random.chance(30)) call();
      else if ((target instanceof Map || target instanceof Set) && target.size > 70 && random.chance(4))
        failOften(target, calls);
      else if (random.chance(20)) changeChildren(target);
      else random.from(changes)(target, random.below(8), value);
    }
  }

  for (const [name, [make, changes]] of Object.entries(kinds)) {
    it(name, () => {
      const random = new Random(givenSeed ?? 1);
      for (let i = 0; i < (givenSeed === undefined ? 60 : 600); i++) {
        const size = random.from([0, 5, 80]);
        const turns = range(3).map((): Turn => {
          const seed = random.below(2 ** 30);
          return (root, calls) => {
            if (seed % 5 === 0) root.target = make(size);
            if (seed % 5 === 1) calls.released(() => (root.target = make(size)));
            run(seed, 3, root.target, changes, calls);
          };
        });
        compare(() => ({ target: make(size) }), ...turns);
      }
    });
  }
});

describe("a rollback", () => {
  it("makes a changed constant a constant again", () => {
    const harness = HeapHarness.planted({ colour: Colour.red });
    harness.turn(() => callsOn(harness).rolledBack(() => Colour.red.uses++));
    assert.equal(Colour.red.uses, 0);
    assert.equal(harness.recovered().root.colour, Colour.red);
  });

  it("leaves volatile fields, persistent values, and the objects that the failed code has made", () => {
    const harness = HeapHarness.planted({});
    harness.turn((root) => {
      const calls = callsOn(harness);
      const [cached, money, thrown] = [new Cached(), new Money(), { code: 0 }];
      root.made = [cached, money];
      calls.rolledBack(() => {
        root.thrown = thrown;
        calls.released(() => {});
        cached.count = cached.seen.count = money.cached = thrown.code = 1;
      });
      assert.deepEqual([cached.count, cached.seen.count, money.cached, thrown.code], [0, 1, 1, 1]);
    });
  });

  it("restores a service that is in no table yet", () => {
    compare(
      () => ({}),
      (root, calls) => {
        const service = { ids: new Set([1]) };
        calls.rolledBack(() => calls.released(() => service.ids.add(2), service));
        root.service = service;
      },
    );
  });

  it("does not undo a write that was refused because the code only reads", () => {
    compare(
      () => ({ list: [1, 2] }),
      (root, calls) => {
        whileReading("read", () =>
          calls.rolledBack(() => assert.throws(() => root.list.shift(), { code: "MK_READ_ONLY" })),
        );
      },
    );
  });

  it("bears writes that a large frozen object has refused", () => {
    compare(
      () => ({ frozen: Object.freeze(Object.fromEntries(entries(100))) }),
      ({ frozen }, calls) => {
        for (const write of [() => frozen[`k${1}`]++, () => frozen.k2++, () => Object.assign(frozen, { k3: 0 })]) {
          calls.rolledBack(() => assert.throws(write, TypeError));
          calls.released(() => assert.throws(write, TypeError));
        }
      },
    );
  });

  it("restores the results that a caller with many changes has just stored", () => {
    compare(
      () => ({ items: [] }),
      (root, calls) => {
        const result = (): object => {
          calls.released(() => {});
          return new Set();
        };
        for (let i = 0; i < 500; i++) {
          root.items.push({});
          root.items[i].result = result();
          calls.rolledBack(() => root.items[i].result.add(1), root);
        }
      },
    );
  });

  it("runs the undos of released savepoints too, and takes back their changes for hasChanges", () => {
    const harness = HeapHarness.planted({ count: 0 });
    harness.turn((root) => {
      root.count = 1;
      const undone: string[] = [];
      const savepoints = new Savepoints(harness.heap);
      for (const name of ["outside", "outer", "middle"]) {
        savepoints.onRollback(() => undone.push(name));
        savepoints.begin(undefined);
      }
      savepoints.onRollback(() => undone.push("inner"));
      assert.equal(savepoints.hasChanges, false);
      root.count = 2;
      savepoints.release();
      assert.equal(savepoints.hasChanges, true);
      savepoints.rollBack([]);
      assert.equal(savepoints.hasChanges, false);
      savepoints.rollBack([]);
      assert.deepEqual(undone, ["inner", "middle", "outer"]);
    });
  });
});

describe("a virtual order", () => {
  it("has live iterators, which outlast the turn, and leaves the prototypes as they were", () => {
    const set = new Set(range(1_000));
    const harness = HeapHarness.planted({ set });
    let kept: Iterable<number> = [];
    harness.turn(() => {
      failOften(set, callsOn(harness));
      assert.ok(virtualOrderOf(set));
      const values = set.values();
      assert.equal(values.next().value, 0);
      set.delete(1);
      set.add(1);
      structuredClone(set);
      assert.equal(values.next().value, 2);
      kept = values;
    });
    assert.deepEqual([...kept], [...range(1_000).slice(3), 1]);
    assert.equal(Set.prototype.forEach, nativeOfSet.forEach);
  });

  it("has the key of a set that began before the Map was in the state", () => {
    compare(
      () => ({}),
      (root, calls) => {
        const map = new Map(entries(1_000));
        const setting = (function* (): Generator<undefined> {
          map.set("late", yield);
        })();
        setting.next();
        calls.released(() => (root.map = map));
        failOften(map, calls);
        setting.next();
        map.set("last", 0);
        root.keys = [...map.keys()];
      },
    );
  });
});

describe("the work of a savepoint does not grow with those before it", () => {
  /** Counts the calls of the engine's function with which the heap begins to examine an object. */
  function countWork(count: number, step: (root: any, calls: Calls, i: number) => void): number {
    const harness = HeapHarness.planted({ list: [], map: new Map() });
    const { getPrototypeOf } = Object;
    let work = 0;
    Object.getPrototypeOf = (object) => {
      work++;
      return getPrototypeOf(object);
    };
    try {
      const calls = callsOn(harness);
      harness.undone((root) => range(count).forEach((i) => step(root, calls, i)));
    } finally {
      Object.getPrototypeOf = getPrototypeOf;
    }
    return work;
  }

  for (const [how, isCallback] of [
    ["released", true],
    ["released", false],
    ["rolledBack", false],
  ] as const) {
    it(`${isCallback ? "callbacks" : "calls"} are ${how}, while the caller stores new objects`, () => {
      const [few, many] = [500, 2_000].map((count) =>
        countWork(count, (root, calls, i) => {
          root.list.push({ i });
          calls[how](() => root.map.set(i, { i }), isCallback ? root : undefined);
        }),
      );
      assert.ok(few! > 500 && many! < 5 * few!, `${few} and ${many}`);
    });
  }
});

describe("whether a rollback is exact", () => {
  /** Also checks that the turn can be undone afterwards, with a savepoint left open. */
  function isExact(change: (root: any) => unknown, reentered?: "caller" | "callee"): boolean {
    const shared = new Set([1, 2]);
    const table = new Map(entries(1));
    const harness = HeapHarness.planted({
      caller: { ids: new Set([1, 2]), shared },
      callee: { ids: new Set([1, 2]), shared },
      table,
      queue: [1, 2, 3],
    });
    harness.heap.declareUnordered(table);
    const before = show(harness.root);
    let result = false;
    harness.undone((root: any) => {
      root.made = { plain: { a: 1 }, sealed: Object.seal({ a: 1 }), buffer: new ArrayBuffer(4) };
      root.queue.shift();
      const savepoints = new Savepoints(harness.heap);
      savepoints.begin(undefined);
      savepoints.begin(undefined);
      savepoints.begin(reentered && root[reentered]);
      root.queue.shift();
      change(root);
      savepoints.release();
      result = savepoints.rollBack([root.caller]);
    });
    assert.equal(show(harness.root), before);
    return result;
  }

  it("is not after an irreversible change of an object that the turn has made before", () => {
    assert.equal(
      isExact(({ made }) => Object.freeze(made.plain)),
      false,
    );
    assert.equal(
      isExact(({ made }) => Object.freeze(made.sealed)),
      false,
    );
    assert.equal(
      isExact(({ made }) => Object.defineProperty(made.plain, "fixed", { value: 1 })),
      false,
    );
    assert.equal(
      isExact(({ made }) => structuredClone(made.buffer, { transfer: [made.buffer] })),
      false,
    );
    assert.equal(
      isExact(({ made }) => Object.seal(made.sealed)),
      true,
    );
    assert.equal(
      isExact(({ made }) => (made.own = Object.freeze({}))),
      true,
    );
  });

  it("does not depend on the names of an array's properties", () => {
    compare(
      () => ({ list: Object.assign([1, 2], { constructor: null, includes: 1 }) }),
      (root, calls) => calls.rolledBack(() => root.list.reverse()),
    );
  });

  it("may not be after names in data have changed a prototype twice, but the object is restored", () => {
    const harness = HeapHarness.planted({ target: {} });
    const name = "__proto__";
    harness.undone((root: any) => {
      const savepoints = new Savepoints(harness.heap);
      for (let i = 0; i < 2; i++) {
        savepoints.begin(undefined);
        root.target[name] = {};
      }
      savepoints.release();
      savepoints.rollBack([]);
    });
    assert.equal(Object.getPrototypeOf(harness.root.target), Object.prototype);
  });

  it("is after the program has set a default on the prototype of its class", () => {
    assert.ok(isExact(() => (Cached.prototype.count = 5)));
    assert.equal(Cached.prototype.count, 5);
  });

  it("is not after a write to a shared prototype", () => {
    const [outer, inner] = ["__proto__", "admin"];
    assert.equal(
      isExact((root) => (root[outer][inner] = true)),
      false,
    );
    assert.equal(inner in {}, false);
  });

  it("is not if a key returns to a collection that running code can reach", () => {
    assert.equal(
      isExact(({ caller }) => caller.ids.delete(2), "caller"),
      false,
    );
    assert.equal(
      isExact(({ caller }) => caller.ids.clear(), "caller"),
      false,
    );
    assert.equal(
      isExact(({ callee }) => callee.shared.delete(1)),
      false,
    );
    assert.equal(
      isExact(({ caller }) => caller.ids.add(3).delete(3), "caller"),
      true,
    );
    assert.equal(
      isExact(({ table }) => table.delete("k0"), "caller"),
      true,
    );
    assert.equal(
      isExact(({ callee }) => callee.ids.delete(1), "callee"),
      true,
    );
  });

  it("is not if the search for new objects has missed a late write", () => {
    const harness = HeapHarness.planted({ caller: {} });
    harness.undone((root: any) => {
      root.many = range(500_000);
      const savepoints = new Savepoints(harness.heap);
      root.caller.results = range(10).map(() => {
        savepoints.begin(undefined);
        savepoints.release();
        return 0;
      });
      savepoints.begin(root.caller);
      root.caller.results.push(1);
      assert.equal(savepoints.rollBack([root.caller]), false);
    });
  });

  for (const [what, failures, make, change] of [
    ["an array", 0, (values: number[]) => values, (results: any) => results.push(1)],
    ["an array, after many failed calls", 300, (values: number[]) => values, (results: any) => results.push(1)],
    ["a Set", 0, (values: number[]) => new Set(values), (results: any) => results.add(1)],
  ] as const)
    it(`is not if a callee has reached such a write through a shared object: ${what}`, () => {
      const shared = {};
      const harness = HeapHarness.planted({ caller: { shared }, callee: { shared } });
      harness.undone((root: any) => {
        root.many = range(20_000);
        const savepoints = new Savepoints(harness.heap);
        const call = (_: number, at: number): number => {
          savepoints.begin(undefined);
          if (at < failures) assert.equal(savepoints.rollBack([root.caller]), true);
          else savepoints.release();
          return 0;
        };
        root.caller.shared.results = make(range(failures + 10).map(call));
        savepoints.begin(undefined);
        change(root.callee.shared.results);
        assert.equal(savepoints.rollBack([root.caller]), false);
      });
    });
});

describe("a snapshot that is writing a large Map loses no key", () => {
  for (const isOrdered of [true, false]) {
    for (const how of ["rolled back", "rolled back often", "undone"]) {
      it(`${isOrdered ? "ordered" : "unordered"}, when deletes are ${how}`, () => {
        const map = new Map(entries(1_500));
        const harness = HeapHarness.planted({ map });
        if (!isOrdered) harness.heap.declareUnordered(map);
        const snapshot = new HeapSnapshot(harness.heap);
        const chunks = range(3).map(() => snapshot.slice(1, 300).slice());
        harness.turn(() => {
          // The key that was written last moves to the end.
          for (const [key, value] of entries(500)) {
            map.delete(key);
            map.set(key, value);
          }
          if (how === "rolled back") callsOn(harness).rolledBack(() => map.delete("k1000"));
          if (how === "rolled back often") failOften(map, callsOn(harness));
        });
        if (how === "undone") harness.undone(() => map.delete("k1000"));
        while (!snapshot.done) chunks.push(snapshot.slice(2, 300).slice());
        snapshot.end();
        harness.snapshot = { chunks, from: 1 };
        const recovered = harness.recoveredOver().root.map as typeof map;
        assert.equal(recovered.size, map.size);
        assert.deepEqual(isOrdered ? [...recovered] : recovered, isOrdered ? [...map] : map);
      });
    }
  }
});

it("a snapshot loses no key of a full Map that a rollback and an undo compact", () => {
  const map = new Map(entries(2 ** 16));
  const harness = HeapHarness.planted({ map });
  harness.heap.growth.memory = { isFree: () => false, makeRoom: () => {}, startHasRoomFor: () => true };
  const snapshot = new HeapSnapshot(harness.heap);
  const chunks = range(3).map(() => snapshot.slice(1, 300).slice());
  harness.turn(() => {
    const calls = callsOn(harness);
    // The second rollback gives the Map a virtual order.
    for (const key of ["k60000", "k7", "k9"]) calls.rolledBack(() => map.delete(key));
  });
  chunks.push(snapshot.slice(2, 300).slice());
  harness.undone(() => map.delete("k60000"));
  while (!snapshot.done) chunks.push(snapshot.slice(2, 100_000).slice());
  snapshot.end();
  harness.snapshot = { chunks, from: 1 };
  for (const found of [map, harness.recoveredOver().root.map as typeof map])
    assert.ok([...found].join() === entries(2 ** 16).join());
});
