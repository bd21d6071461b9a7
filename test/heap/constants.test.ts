/**
 * Goal: constants of the program keep their identity over a restart, and everything that a turn changes is durable.
 * Method: a heap stores them, and a second heap is loaded from its patches and snapshots, in the same process. A new
 * version of the program is a new registration of a module, or another static field.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { StandInRecord, classOfInstance } from "#maceken/heap/classes/class-registry.js";
import { registerModule } from "#maceken/heap/classes/constants.js";
import { HeapHarness, type Root } from "../lib/heap-harness.ts";

class Status {
  static readonly Open = new Status("open", (days) => days < 30);
  static readonly Closed = new Status("closed", () => false);
  readonly name: string;
  readonly isDue: (days: number) => boolean;
  #seen = 0;
  constructor(name: string, isDue: (days: number) => boolean) {
    this.name = name;
    this.isDue = isDue;
  }
  see() {
    return ++this.#seen;
  }
}

abstract class Shape {
  static Circle: Shape;
  abstract area(size: number): number;
}
class Circle extends Shape {
  area(size: number) {
    return 3 * size * size;
  }
}
Shape.Circle = new Circle();

class Room {
  static readonly Main = new Room("main");
  static readonly Side = new Room("side");
  static readonly Tagged = Object.assign(new Room("tagged"), { tags: ["a"] });
  static readonly West = new Room("west");
  static readonly East = Object.assign(new Room("east"), { next: Room.West });
  declare next?: Room;
  guests = 0;
  #key: unknown = undefined;
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
  lock(key: unknown) {
    this.#key = key;
  }
  get key() {
    return this.#key;
  }
}

class Grade {
  readonly name: string;
  seen = 0;
  #notes = 0;
  constructor(name: string) {
    this.name = name;
  }
  note() {
    this.#notes++;
  }
  get notes() {
    return this.#notes;
  }
}
const low = new Grade("low");
const high = new Grade("high");
/** As libraries make the one value that means "none". */
const Nothing = { isNone: () => true };
const nothing = Object.create(Nothing) as typeof Nothing;

const none = Object.freeze({ none: true });
const limits = Object.freeze({ small: Object.freeze({ max: 1 }), list: Object.freeze([1, 2]), status: Status.Open });
const suite = Object.freeze({ rooms: Object.freeze([Room.West]) });
const defaults = { limit: 5 };
const closed = Object.freeze({ list: [1] });

/** The heap as it is after a restart, from the log alone and from a snapshot. */
function* restarted(harness: HeapHarness): Iterable<Root> {
  yield harness.recovered().root;
  const between = (root: Root, slice: number): void => void (root.slice = slice);
  yield harness.recoveredFromSnapshot(1, between).root;
  yield harness.recoveredFromSnapshot(10_000, between).recovered().root;
}

describe("constants of the program", () => {
  it("are the same objects after a restart", () => {
    const harness = HeapHarness.planted({ status: Status.Open, none, limits, set: new Set([none, Status.Closed]) });
    harness.turn((root) => void (root.again = [Status.Open, limits.small, Status.Closed, limits.list, Shape.Circle]));
    for (const root of restarted(harness)) {
      assert.equal(root.status, Status.Open);
      assert.equal(root.none, none);
      assert.equal(root.limits, limits);
      assert.ok((root.set as Set<unknown>).has(none));
      assert.ok((root.set as Set<unknown>).has(Status.Closed));
      const again = [Status.Open, limits.small, Status.Closed, limits.list, Shape.Circle];
      assert.ok((root.again as unknown[]).every((each, i) => each === again[i]));
    }
  });

  it("may be stored by several nodes of a process", () => {
    const [one, two] = [HeapHarness.planted({ none }), HeapHarness.planted({ none })];
    for (const each of [one, two]) each.turn((root) => void (root.status = Status.Open));
    for (const each of [one, two]) assert.equal(each.recovered().root.status, Status.Open);
  });

  it("are stored again when nothing referred to them for a while", () => {
    const harness = HeapHarness.planted({ status: Status.Open, none });
    harness.turn((root) => void (root.status = root.none = null));
    harness.recoveredFromSnapshot(1, () => {});
    harness.turn((root) => void Object.assign(root, { status: Status.Open, none }));
    const { root } = harness.recoveredOver();
    assert.equal(root.status, Status.Open);
    assert.equal(root.none, none);
  });

  it("are forgotten with the turn that stored them first", () => {
    const harness = HeapHarness.planted({});
    const later = Object.freeze({ later: 1 });
    registerModule("test/later", () => ({ later: () => later }));
    assert.throws(() => harness.turn((root) => void Object.assign(root, { later, bad: () => {} })), {
      code: "MK_VALUE_NOT_PERSISTENT",
    });
    harness.turn((root) => void (root.later = later));
    for (const root of restarted(harness)) assert.equal(root.later, later);
  });
});

describe("a static instance that a turn changes", () => {
  it("is durable, and another object after a restart", () => {
    const harness = HeapHarness.planted({
      room: Room.Main,
      map: new Map<unknown, unknown>([[Room.Main, [Room.Main]]]),
    });
    assert.equal(harness.recovered().root.room, Room.Main);
    harness.turn(({ room }) => {
      (room as Room).guests = 3;
      (room as Room).lock({ key: 1 });
    });
    for (const root of restarted(harness)) {
      const room = root.room as Room;
      assert.notEqual(room, Room.Main);
      assert.ok(room instanceof Room);
      assert.deepEqual([room.guests, room.name, room.key], [3, "main", { key: 1 }]);
      assert.deepEqual([...(root.map as Map<unknown, unknown>)], [[room, [room]]]);
      assert.equal((root.map as Map<unknown, unknown[]>).get(room)![0], room);
    }
  });

  it("is also changed for the constants that hold it", () => {
    const stored = { suite, list: [suite.rooms], east: Room.East };
    const harness = HeapHarness.planted(stored);
    assert.equal(harness.recovered().root.suite, suite);
    harness.undone(() => void Room.West.guests++);
    harness.turn(() => void (suite.rooms[0]!.guests = 4));
    for (const root of restarted(harness)) {
      const { rooms } = root.suite as typeof suite;
      assert.deepEqual([rooms[0]!.guests, rooms[0]!.name], [4, "west"]);
      assert.equal((root.list as unknown[])[0], rooms);
      assert.equal((root.east as Room).next, rooms[0]);
      assert.ok(Object.isFrozen(root.suite) && Object.isFrozen(rooms));
    }
  });

  it("is put back when the turn fails", () => {
    const harness = HeapHarness.planted({ room: Room.Side });
    harness.undone(() => {
      Room.Side.guests = 7;
      Room.Side.lock("key");
    });
    assert.deepEqual([Room.Side.guests, Room.Side.key], [0, undefined]);
    for (const root of restarted(harness)) assert.equal(root.room, Room.Side);
  });

  it("is an ordinary object if it holds something that can change", () => {
    const harness = HeapHarness.planted({ room: Room.Tagged });
    harness.turn(({ room }) => void (room as { tags: string[] }).tags.push("b"));
    for (const root of restarted(harness)) assert.deepEqual((root.room as { tags: string[] }).tags, ["a", "b"]);
  });
});

describe("an instance that a variable of a module holds", () => {
  it("is the same object after a restart", () => {
    const harness = HeapHarness.planted({ low, nothing, set: new Set([nothing]), other: new Grade("low") });
    harness.turn((root) => void (root.list = [nothing, low]));
    for (const root of restarted(harness)) {
      assert.equal(root.low, low);
      assert.equal(root.nothing, nothing);
      assert.ok((root.set as Set<unknown>).has(nothing));
      assert.deepEqual(
        (root.list as unknown[]).map((each) => each === nothing || each === low),
        [true, true],
      );
      assert.notEqual(root.other, low);
    }
  });

  it("is an ordinary object from the turn on that changes it", () => {
    const harness = HeapHarness.planted({ high, list: [high] });
    harness.undone(() => void high.seen++);
    assert.equal(harness.recovered().root.high, high);
    harness.turn(() => {
      high.seen = 2;
      high.note();
    });
    for (const root of restarted(harness)) {
      const loaded = root.high as Grade;
      assert.notEqual(loaded, high);
      assert.deepEqual([loaded.name, loaded.seen, loaded.notes], ["high", 2, 1]);
      assert.equal((root.list as unknown[])[0], loaded);
    }
  });

  it("keeps what is stored when a new version changes it", () => {
    let price = new Grade("10");
    const version = (): void => registerModule("test/level", () => ({ price: () => price }));
    version();
    const harness = HeapHarness.planted({ price });
    price = new Grade("20");
    version();
    for (const root of restarted(harness)) {
      assert.notEqual(root.price, price);
      assert.equal((root.price as Grade).name, "10");
      assert.ok(root.price instanceof Grade && Object.isExtensible(root.price));
    }
    const again = harness.recovered();
    again.turn((root) => void (root.price as Grade).seen++);
    assert.deepEqual({ ...(again.recovered().root.price as Grade) }, { name: "10", seen: 1 });
  });
});

it("a constant that was changed, and is stored again after a restart, is another object", () => {
  let door = new Grade("door");
  const start = (): void => registerModule("test/doors", () => ({ door: () => door }));
  start();
  const harness = HeapHarness.planted({ door });
  harness.turn((root) => void (root.door as Grade).seen++);
  door = new Grade("door");
  start();
  const again = harness.recovered();
  again.turn((root) => void (root.doors = [root.door, door]));
  for (const root of restarted(again)) {
    const [first, second] = root.doors as Grade[];
    assert.deepEqual([first!.seen, second!.seen], [1, 0]);
    assert.deepEqual([first, second], [root.door, door]);
  }
});

describe("what is no constant", () => {
  it("is stored with its content: objects that can change, and what holds them", () => {
    const harness = HeapHarness.planted({ settings: defaults, closed });
    harness.turn(({ settings }) => void ((settings as typeof defaults).limit = 6));
    harness.turn((root) => void (root.closed as typeof closed).list.push(2));
    for (const root of restarted(harness)) {
      assert.deepEqual(root.settings, { limit: 6 });
      assert.deepEqual(root.closed, { list: [1, 2] });
    }
  });
});

describe("a new version of the program", () => {
  const version = (value: unknown): void => registerModule("test/prices", () => ({ prices: () => value }));

  it("that changes frozen data leaves what is stored as it is", () => {
    const old = Object.freeze({ basic: 10, more: Object.freeze([1]) });
    version(old);
    const harness = HeapHarness.planted({ prices: old });
    version(Object.freeze({ basic: 20, more: Object.freeze([1]) }));
    for (const root of restarted(harness)) {
      assert.deepEqual(root.prices, { basic: 10, more: [1] });
      assert.ok(Object.isFrozen(root.prices));
    }
    version(undefined);
    const again = harness.recovered();
    again.turn((root) => void delete root.slice);
    assert.deepEqual(again.root.prices, { basic: 10, more: [1] });
    again.turn((root) => void (root.other = Object.freeze({ basic: 1, more: 2 })));
    version(old);
    assert.deepEqual(again.recovered().root, { prices: old, other: { basic: 1, more: 2 } });
    assert.equal(again.recovered().root.prices, old);
  });

  it("finds frozen data in a module that has moved", () => {
    const moved = Object.freeze({ moved: 1 });
    registerModule("test/old", () => ({ moved: () => moved }));
    const harness = HeapHarness.planted({ moved });
    registerModule("test/old", () => ({}));
    registerModule("test/new/place", () => ({ moved: () => moved }));
    assert.equal(harness.recovered().root.moved, moved);
  });

  it("that lacks a static instance is noticed", () => {
    class Level {
      static Low: Level | undefined = new Level();
      static readonly High = new Level();
    }
    const harness = HeapHarness.planted({ level: Level.Low });
    Level.Low = undefined;
    const { root } = harness.recovered();
    const record = classOfInstance(root.level as object);
    assert.ok(record instanceof StandInRecord);
    assert.match(record.compiledName, /#Level\.Low$/);
    assert.ok(record.candidates.some((name) => name.endsWith("#Level.High")));
  });
});
