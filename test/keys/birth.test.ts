/** Goal: the first message of a key finds out whether it has changed the new service, whatever that holds, and is never lost. Method: simulated nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, list, type Messages, persistent, Service, volatile } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { outcomeOf } from "./desk.ts";

/** Stands for the value of a library, whose codec makes new objects at each call. */
class Span {
  readonly from: number;
  constructor(from: number) {
    this.from = from;
  }
}
persistent(Span, { encode: (span) => [{ from: span.from }], decode: ([{ from }]) => new Span(from!) } as {
  encode(span: Span): [{ from: number }];
  decode(encoded: [{ from: number }]): Span;
});

const changes = {
  field: (room: Room) => Object.assign(room, { isOpen: true }),
  "name of a field": (room: Room) => {
    delete room.flags["a"];
    room.flags["b"] = true;
  },
  element: (room: Room) => room.nested[0]!.push(1),
  map: (room: Room) => room.byName.set("a", 2),
  date: (room: Room) => room.since.setTime(1),
  bytes: (room: Room) => room.bytes.fill(1),
  value: (room: Room) => Object.assign(room, { span: new Span(2) }),
};

class Room extends Service {
  static readonly messages: Messages<Room> = {
    peek: { readOnly: true },
    read: { readOnly: true },
    write: true,
    whenOpen: { readOnly: true, guard: (room) => room.isOpen, otherwise: "defer" },
    failing: true,
    remind: true,
  };
  static readonly lists = { all: list((room: Room) => ({ row: room.span.from })) };
  isOpen = false;
  readonly flags: Record<string, boolean> = { a: true };
  readonly nested: number[][] = [[], []];
  readonly byName = new Map([["a", 1]]);
  readonly since = new Date(0);
  readonly bytes = new Float64Array(4);
  readonly span = new Span(1);
  readonly cache = volatile(() => new Map<string, number>());
  reminders = 0;

  constructor(_id: string) {
    super();
    this.turn.every(this.count, { periodMs: "1 h", name: "hourly" });
  }
  born() {
    this.remind("2 h");
    if (this.turn.self.key === "stillborn") throw new Error("a bug");
  }
  peek() {
    return this.cache.set("a", 1).size;
  }
  read(what: keyof typeof changes) {
    changes[what](this);
  }
  write(what: keyof typeof changes) {
    changes[what](this);
  }
  whenOpen() {
    return "open";
  }
  failing() {
    throw new Error("a bug");
  }
  remind(periodMs: "2 h" | "5 h") {
    this.turn.every(this.count, { periodMs, name: "hourly" });
  }
  private count() {
    this.reminders++;
  }
}

class Hotel extends Service {
  static readonly messages: Messages<Hotel> = { rooms: { readOnly: true } };
  rooms() {
    return Room.lists.all().count();
  }
}

const hotel = app({ version: 1 })
  .service("hotel", () => new Hotel())
  .keyed("rooms/:id", Room);

test("a read may fill a volatile field of a new key that holds a library's value, and every other change is noticed", async () => {
  await using system = await startSystem({ hotel });
  const room = system.client("hotel/rooms");
  assert.equal(await room("new").peek(), 1);
  for (const what of Object.keys(changes) as (keyof typeof changes)[]) {
    assert.equal(await outcomeOf(room(what).read(what)), "MK_READ_ONLY", what);
    assert.equal(system.read("hotel/rooms")(what), undefined, what);
    await room(what).write(what);
  }
  assert.equal(await system.client("hotel/hotel").rooms(), Object.keys(changes).length);
});

test("a read that its guard defers waits for the new key", async () => {
  await using system = await startSystem({ hotel });
  const room = system.client("hotel/rooms")("new");
  const waiting = room.whenOpen();
  await system.advance(10);
  await room.write("map");
  await room.write("field");
  assert.equal(await waiting, "open");
});

test("a birth that fails leaves no key, no row and no timer", async () => {
  await using system = await startSystem({ hotel });
  const room = system.client("hotel/rooms");
  for (const call of [() => room("stillborn").write("field"), () => room("new").failing()])
    assert.equal(await outcomeOf(call()), "MK_HANDLER_FAILED");
  await room("new").write("field");
  await system.advance("3 h");
  assert.deepEqual([await system.client("hotel/hotel").rooms(), system.read("hotel/rooms")("new")!.reminders], [1, 1]);
});

test("a timer with a name replaces that of the constructor, of an earlier turn and of an earlier process, and no other key's", async () => {
  await using system = await startSystem({ hotel });
  const room = system.client("hotel/rooms");
  for (const id of ["a", "b", "c"]) await room(id).write("field");
  await room("b").remind("5 h");
  system.crash("hotel", { downMs: 0 });
  await room("c").remind("5 h");
  await system.advance("11 h");
  const counts = ["a", "b", "c"].map((id) => system.read("hotel/rooms")(id)!.reminders);
  assert.deepEqual(counts, [5, 2, 2]);
});
