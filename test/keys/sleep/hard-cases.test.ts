/**
 * Goal: sleep loses, doubles and reorders nothing where it meets a busy, slow, full or damaged disk, and no event needs memory for each
 * sleeper. Method: one kernel whose files the test delays and damages.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, list, type MaceKenError, type Messages, peer, Service } from "#maceken/index.js";
import { countSleepers } from "#maceken/keys/sleep/sleeper-work.js";
import { churn } from "./churn.ts";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

/** Called by handlers, so a turn that is undone may show too. */
let report: (event: string) => void = () => {};

class Box extends Service {
  static readonly messages: Messages<Box> = { add: true, ring: true, ask: true, askTwice: true, leave: true };
  readonly id: string;
  count = 0;
  constructor(id: string) {
    super();
    this.id = id;
  }
  add() {
    return ++this.count;
  }
  ring(ms: number) {
    this.turn.schedule(this.rung, ms);
  }
  private rung() {
    report(this.id);
  }
  async ask() {
    try {
      await peer<typeof store>("other").desk.add();
    } catch (error) {
      report(`${this.id} ${(error as MaceKenError).code}`);
    }
  }
  askTwice() {
    void this.ask();
    void this.ask();
  }
  leave(reasons: string[] = []) {
    this.turn.erase();
    return reasons.pop();
  }
}

class Item extends Box {
  constructor(_box: string, id: string) {
    super(id);
  }
}

const store = app({ version: 1 })
  .service("desk", () => new Box("desk"))
  .keyed("boxes/:id", Box)
  .keyed("boxes/:id/items/:item", Item, { needsOwner: false });
const box = (id: number | string): string => `boxes.--${id}`;
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

class Store extends KernelOnFiles {
  readonly events: string[] = [];
  readonly #control: { sleeps: boolean };

  constructor(definition: unknown = store) {
    const control = { sleeps: false };
    super(definition, { sleepsNow: () => control.sleeps, audit: "off" });
    this.#control = control;
    report = (event) => this.events.push(event);
  }

  /** Begins one sweep for all keys. */
  sweep(): void {
    this.#control.sleeps = true;
    this.call("desk.add");
    this.#control.sleeps = false;
  }
}

describe("a file that is being written", () => {
  test("a key that is used meanwhile keeps the change, and its entry does not count", () => {
    const node = new Store();
    node.call(`${box("used")}.add`);
    node.call(`${box("erased")}.add`);
    node.files.isBusy = true;
    node.sweep();
    node.call(`${box("used")}.add`);
    node.call(`${box("erased")}.leave`);
    node.call(`${box("other")}.add`);
    node.files.isBusy = false;
    node.settle();
    node.sweep();
    assert.deepEqual([node.call(`${box("used")}.add`), node.call(`${box("erased")}.add`)], [3, 1]);
  });

  test("a sweep that a shortage has begun is tried again when the disk has room", () => {
    const node = new Store();
    node.call(`${box("a")}.add`);
    node.files.isFull = true;
    node.setMemory({ shortage: "memory is short", isPaused: false });
    assert.equal(countSleepers(node.kernel.state), 0);
    node.files.isFull = false;
    node.pass(10_000);
    assert.equal(countSleepers(node.kernel.state), 1);
  });

  for (const isPaused of [false, true])
    test(`keys that wake during a shortage fall asleep again, while turns ${isPaused ? "wait" : "run"}`, () => {
      const node = new Store();
      node.call(`${box("a")}.ring`, [1_000]);
      node.setMemory({ shortage: "memory is short", isPaused: false });
      assert.equal(countSleepers(node.kernel.state), 1);
      node.pass(1_000);
      assert.equal(countSleepers(node.kernel.state), 0);
      node.setMemory({ shortage: "memory is still short", isPaused });
      node.pass(10_000);
      assert.equal(countSleepers(node.kernel.state), 1);
    });
});

describe("timers", () => {
  test("a delay with a fraction does not wake its key again and again", () => {
    const node = new Store();
    node.call(`${box("a")}.ring`, [1_000.5]);
    node.sweep();
    node.pass(1_000);
    node.sweep();
    node.pass(1);
    assert.deepEqual([node.events, node.kernel.sleep!.wokenCount], [["a"], 1]);
  });

  test("those of erased sleepers take no memory", () => {
    const node = new Store();
    for (const id of range(50)) node.call(`${box("a")}.--items.--${id}.ring`, [1e9]);
    node.sweep();
    node.call(`${box("a")}.leave`);
    assert.deepEqual([countSleepers(node.kernel.state), node.kernel.queue.timers.length], [0, 0]);
  });
});

describe("a slow disk", () => {
  test("a handler that erases its key gets its arguments as they were sent", () => {
    const node = new Store();
    node.call(`${box("a")}.add`, [], { key: "first" });
    node.sweep();
    node.call(`${box("a")}.add`);
    node.files.isSlow = true;
    assert.equal(node.call(`${box("a")}.leave`, [["early", "last"]]), "last");
  });

  test("the upgrade of a waking key waits for the lists that it reads", () => {
    class Shelf extends Box {
      upgraded() {
        this.count = Book.lists.all().page().rows.length;
      }
    }
    class Book extends Item {
      static readonly lists = { all: list((book: Book) => ({ group: [], row: book.id })) };
    }
    const shelves = (version: number) =>
      app({ version })
        .service("desk", () => new Box("desk"))
        .keyed("boxes/:id", Shelf)
        .keyed("boxes/:id/items/:item", Book);
    const node = new Store(shelves(1));
    for (const id of [...range(200), "z"]) node.ask(`${box(id)}.add`);
    node.settle();
    node.call(`${box("z")}.--items.--1.add`);
    node.sweep();
    node.files.isSlow = true;
    node.restart(shelves(2), { settles: false });
    assert.equal(node.call(`${box("z")}.add`), 2);
  });
});

describe("a peer that is lost", () => {
  function withWaiting(count: number): Store {
    const node = new Store();
    for (const id of range(count)) node.ask(`${box(id)}.askTwice`);
    node.ask("desk.ask");
    node.settle();
    node.sweep();
    return node;
  }

  test("its callers are told once, a batch at a time, and later calls go on", () => {
    const node = withWaiting(400);
    let maxMessages = 0;
    report = (event) => {
      node.events.push(event);
      maxMessages = Math.max(maxMessages, node.kernel.state.local.size);
      if (event.startsWith("0 ")) node.ask(`${box(399)}.ask`);
    };
    node.operate({ kind: "forgetPeer", peer: "other" });
    const expected = [...range(400), ...range(400), "desk"].map((id) => `${id} MK_PEER_LOST`);
    assert.deepEqual(node.events.sort(), expected.sort());
    assert.ok(maxMessages < 400, `${maxMessages} messages`);
  });

  test("a damaged block keeps only its own callers from being told", () => {
    const node = withWaiting(200);
    node.damage(box(100), "indexOf");
    node.operate({ kind: "forgetPeer", peer: "other" });
    for (const id of [0, 199, "desk"]) assert.ok(node.events.includes(`${id} MK_PEER_LOST`), `${id}`);
  });
});

test("keys that have ended stay away when newer files are merged without the oldest", () => churn(1));

test("an erasure finds an idempotency key with any character", () => {
  const node = new Store();
  node.call(`${box("a")}.add`, [], { key: "a\0b" });
  node.sweep();
  node.call(`${box("a")}.leave`);
  node.operate({ kind: "compact" });
  assert.equal(node.filesContain(box("a")), false);
});
