/**
 * Goal: a write to a sleeper leaves it asleep where that is right, and nobody can tell. Method: one kernel with real sorted files, whose
 * disk the test delays and fills.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, direct, list, type Messages, Rejection, Service, type Timer } from "#maceken/index.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

const seen = { runs: 0, rings: 0 };
let code: (note: Note) => unknown;

class Line {
  text = "";
}

class Note extends Service {
  static readonly messages: Messages<Note, Pick<Note, "make" | "run" | "read">> = {
    make: { creates: true },
    run: true,
    read: { readOnly: true },
  };
  static readonly lists = {
    byTag: list((note: Note) => ({ group: [note.tag], order: note.count, row: note.id })),
    byTitle: list((note: Note) => ({ group: [note.title], row: note.id }), { unique: true }),
  };
  readonly id: string;
  title: string;
  tag = "new";
  count = 0;
  value: unknown = [];
  timer: Timer | undefined;

  constructor(id: string) {
    super();
    this.id = this.title = id;
  }
  get now() {
    return this.turn;
  }
  make(hasTimer: boolean) {
    if (hasTimer) this.timer = this.turn.every(this.ring, { periodMs: 60_000, name: "bell" });
  }
  add() {
    this.count++;
  }
  ring() {
    seen.rings++;
  }
  run() {
    seen.runs++;
    return code(this);
  }
  read() {
    return code(this);
  }
}

const notes = app({ version: 1, parts: false }).keyed("notes/:id", Note);

function start(count: number, { hasTimers = false, limits = {} as Partial<KernelLimits> } = {}) {
  const control = { sleeps: false };
  const node = new KernelOnFiles(notes, { sleepsNow: () => control.sleeps, limits });
  for (let id = 0; id < count; id++) node.call(`notes.--${id}.make`, [hasTimers]);
  control.sleeps = true;
  node.call("notes.--0.make", [false]);
  control.sleeps = false;
  assert.equal(node.kernel.state.keyed!.size, 0);
  Object.assign(seen, { runs: 0, rings: 0 });
  const caller = (method: string) => (id: number, given: typeof code) => {
    code = given;
    return node.call(`notes.--${id}.${method}`);
  };
  const awake = () => node.kernel.state.keyed!.size;
  const buffered = () => node.kernel.state.sorted!.buffer?.entries.size ?? 0;
  return { node, control, run: caller("run"), read: caller("read"), awake, buffered };
}

const add = (note: Note) => ++note.count;
const idsOf = (tag: string) => () => [Note.lists.byTag(tag).page().rows.join(), Note.lists.byTag(tag).count()];

test("a write is one turn, leaves its key asleep, and lasts through a restart and a flush", () => {
  const { node, run, read, awake, buffered } = start(3);
  const { executed } = node.kernel;
  run(1, (note) => Object.assign(note, { tag: "done", value: new Map([[1, new Date(5)]]) }).id);
  assert.deepEqual([node.kernel.executed - executed, seen.runs, awake()], [1, 1, 0]);
  for (const step of [() => {}, () => node.restart(), () => node.operate({ kind: "compact" })]) {
    step();
    assert.deepEqual(
      [read(1, (note) => note.value), read(0, idsOf("new")), read(0, idsOf("done"))],
      [new Map([[1, new Date(5)]]), ["0,2", 2], ["1", 1]],
    );
  }
  assert.deepEqual([buffered(), awake()], [0, 0]);
});

test("the idempotency key of a visit never stays in the heap, and works before and after a flush and an erasure", () => {
  const { node, run } = start(1);
  const repeat = () => {
    code = (note) => `count ${add(note)}`;
    return node.call("notes.--0.run", [], { key: "once" });
  };
  for (const step of [() => {}, () => {}, () => node.restart(), () => node.operate({ kind: "flushSorted" })]) {
    step();
    assert.deepEqual([repeat(), node.kernel.state.keys.size], ["count 1", 0]);
  }
  run(0, (note) => note.now.erase());
  assert.equal(repeat(), "MK_ERASED");
});

test("a key that is used again is decoded once, also if it rejects everything", () => {
  const { node, run, awake } = start(2);
  let decodings = 0;
  node.kernel.executor.sleepers.onDecode = () => decodings++;
  const reject = () => {
    throw new Rejection("no");
  };
  for (let round = 1; round <= 20; round++) assert.deepEqual([run(0, add), run(1, reject)], [round, "no"]);
  assert.deepEqual([awake(), seen.runs], [0, 40]);
  assert.equal(decodings, 2);
});

const wakingWrites: Record<string, typeof code> = {
  "sets a timer": (note) => void note.now.schedule(note.ring, 10),
  "stores an event": (note) => (note.value = note.now.event()),
  "stores a new class": (note) => (note.value = new Line()),
  "stores a new shape": (note) => (note.value = { neverSeen: 1 }),
  "grows large": (note) => (note.value = "x".repeat(20_000)),
  "cancels its timer": (note) => note.timer!.cancel(),
};

for (const [what, write] of Object.entries(wakingWrites))
  test(`a handler that ${what} runs once, and its key wakes in that turn`, () => {
    const { node, run, read, awake } = start(2, { hasTimers: true });
    const { executed } = node.kernel;
    run(1, (note) => void [add(note), write(note)]);
    assert.deepEqual([node.kernel.executed - executed, seen.runs, awake()], [1, 1, 1]);
    node.pass(61_000);
    assert.equal(seen.rings, { "sets a timer": 3, "cancels its timer": 1 }[what] ?? 2);
    node.restart();
    assert.deepEqual([read(1, (note) => note.count), read(0, idsOf("new"))], [1, ["0,1", 2]]);
  });

const continuations: Record<string, typeof code> = {
  "resolves later": (note) => {
    const event = note.now.event<void>();
    note.now.when(event, note.add);
    event.resolve();
  },
  "has resolved": (note) => {
    const event = note.now.event<void>();
    event.resolve();
    note.now.when(event, note.add);
  },
};

for (const [what, write] of Object.entries(continuations))
  test(`the continuation of an event that a visit ${what} in the same turn changes the key`, () => {
    const { node, run, read } = start(1);
    run(0, write);
    node.restart();
    assert.equal(
      read(0, (note) => note.count),
      1,
    );
  });

test("timers that stay as they are wake nobody, and fire", () => {
  const { node, run, awake } = start(2, { hasTimers: true });
  run(0, add);
  run(1, (note) => void note.now.every(note.ring, { periodMs: 60_000, name: "bell" }));
  assert.equal(awake(), 0);
  node.pass(61_000);
  assert.deepEqual([seen.rings, run(0, add)], [2, 2]);
});

test("a visit that fails or is refused leaves no trace", () => {
  const { run, read, buffered } = start(4);
  assert.match(String(run(0, (note) => (note.title = "1"))), /already has this value/);
  assert.equal(
    run(1, (note) => void (note.value = () => {})),
    "MK_VALUE_NOT_PERSISTENT",
  );
  assert.equal(
    run(2, (note) => JSON.parse(`{${add(note)}`)),
    "MK_HANDLER_FAILED",
  );
  assert.equal(buffered(), 0);
  for (const id of [0, 1, 2])
    assert.deepEqual(
      read(id, (note) => [note.title, note.value, note.count]),
      [`${id}`, [], 0],
    );
});

test("a visit can end or erase its key, and a buffered key can be erased", () => {
  const { node, run, read } = start(4, { hasTimers: true });
  run(1, (note) => note.now.end());
  run(2, (note) => note.now.erase());
  run(3, (note) => (note.value = "a secret"));
  run(3, (note) => note.now.erase());
  node.operate({ kind: "compact" });
  node.pass(61_000);
  assert.deepEqual([read(0, idsOf("new")), seen.rings, node.filesContain("a secret")], [["0", 1], 1, false]);
});

test("a turn sees the new rows of the sleepers that it has called, and they can swap unique values", () => {
  const { run, read, awake } = start(4);
  const call = (id: number, given: typeof code) => {
    code = given;
    direct(Note, `${id}`).run();
  };
  const during = run(0, () => {
    call(1, (note) => Object.assign(note, { title: "free", tag: "done" }).id);
    call(2, (note) => Object.assign(note, { title: "1", count: -1 }).id);
    return [idsOf("new")(), idsOf("done")()];
  });
  assert.deepEqual(during, [
    ["2,0,3", 3],
    ["1", 1],
  ]);
  assert.deepEqual([seen.runs, awake(), read(0, idsOf("new"))], [3, 0, ["2,0,3", 3]]);
});

test("an owner that erases itself also erases a sleeper that has just refused its call", () => {
  class Item extends Service {
    static readonly messages: Messages<Item> = { make: { creates: true }, never: { guard: () => false } };
    constructor(_org: string, _id: string) {
      super();
    }
    make() {}
    never() {}
  }
  class Org extends Service {
    static readonly messages: Messages<Org> = { open: { creates: true }, close: true };
    constructor(_org: string) {
      super();
    }
    open() {
      direct(Item, "a", "1").make();
    }
    close() {
      assert.throws(() => direct(Item, "a", "1").never(), { code: "MK_GUARDED" });
      this.turn.erase();
    }
  }
  const orgs = app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/items/:id", Item);
  const node = new KernelOnFiles(orgs, { sleepsNow: () => true });
  for (const method of ["open", "close"]) node.call(`orgs.--a.${method}`);
  assert.deepEqual(node.kernel.keys.count(), { awake: 0, asleep: 0 });
});

test("the objects of a visited key are protected like those of an awake one", () => {
  const { run, read } = start(1);
  const freeze = (note: Note) => {
    (note.value as number[]).push(1);
    Object.freeze(note.value);
  };
  assert.deepEqual([run(0, freeze), run(0, freeze)], ["MK_FREEZE_PERSISTENT", "MK_FREEZE_PERSISTENT"]);
  assert.deepEqual(
    read(0, (note) => note.value),
    [],
  );
});

test("a module cannot write to an object that has left with its key", () => {
  const { run } = start(2);
  let kept: unknown[] = [];
  run(0, (note) => void (kept = note.value as unknown[]));
  assert.equal(
    run(1, () => kept.push(1)),
    "MK_KEY_ASLEEP",
  );
});

test("entries that change while they are flushed keep their newest value", () => {
  const { node, control, run, read } = start(3);
  for (const id of [0, 1, 2]) run(id, add);
  node.files.isBusy = control.sleeps = true;
  run(0, (note) => (note.tag = "done"));
  run(1, (note) => note.now.erase());
  node.files.isBusy = false;
  node.settle();
  node.operate({ kind: "compact" });
  node.restart();
  assert.deepEqual(
    [read(2, idsOf("new")), read(2, idsOf("done")), read(1, add)],
    [["2", 1], ["0", 1], "MK_NO_SUCH_KEY"],
  );
});

test("a flush that is under way keeps no idempotency key in the heap", () => {
  const { node, run, buffered } = start(2);
  run(0, add);
  node.files.isBusy = true;
  let isFlushed = false;
  node.kernel.sleep!.sweeper.flush(() => (isFlushed = true));
  run(0, add);
  const repeat = () => node.call("notes.--1.run", [], { key: "once" });
  assert.deepEqual([repeat(), node.kernel.state.keys.size, isFlushed], [1, 0, false]);
  node.files.isBusy = false;
  node.settle();
  assert.ok(isFlushed && buffered() > 0);
  node.restart();
  assert.equal(repeat(), 1);
});

test("a buffered key that is written again keeps its place in the table", () => {
  const { node, run, read } = start(2);
  const keys = () => [...node.kernel.state.sorted!.buffer!.entries.keys()];
  for (const id of [0, 1]) run(id, (note) => (note.value = "first"));
  const before = keys();
  run(0, (note) => (note.value = "second"));
  assert.deepEqual([keys(), before.length], [before, 2]);
  node.restart();
  assert.equal(
    read(0, (note) => note.value),
    "second",
  );
});

test("the buffer keeps its bound on a full disk, and nothing is lost", () => {
  const awakeBytes = 400_000;
  const { node, run, read, buffered } = start(150, { limits: { awakeBytes } });
  const text = "x".repeat(1_000);
  node.files.isFull = true;
  for (let id = 0; id < 150; id++) {
    run(id, (note) => Object.assign(note, { value: text + id, tag: "done" }).id);
    assert.ok(node.kernel.state.sorted!.buffer!.bytes < awakeBytes / 4 + 2_000);
  }
  assert.ok(node.notes.some(({ code }) => code === "MK_LOG_WRITE_FAILED"));
  node.restart();
  node.files.isFull = false;
  node.pass(10_000);
  assert.equal(buffered(), 0);
  for (let id = 0; id < 150; id++)
    assert.equal(
      read(id, (note) => note.value),
      text + id,
    );
  assert.deepEqual(
    read(0, () => ["new", "done"].map((tag) => Note.lists.byTag(tag).count())),
    [0, 150],
  );
});

test("an idle node flushes within an hour", () => {
  const { node, run, buffered } = start(1);
  run(0, add);
  assert.ok(buffered() > 0);
  node.pass(3_601_000);
  assert.equal(buffered(), 0);
});
