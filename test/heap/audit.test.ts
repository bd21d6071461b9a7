/**
 * Goal: a write that the barrier did not see is found at the next look, named, and mended; what looks like one and is none is not
 * reported. Method: planted writes through `new Function`, which the compiler never sees, into every kind of object.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, volatile } from "#maceken/index.js";
import { checksumOf } from "#maceken/heap/objects/mark.js";
import { nodeInternals } from "#maceken/node/node.js";
import { HeapHarness, type Root } from "../lib/heap-harness.ts";
import { script, Scripted } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

class Account {
  balance = 1;
  owner = { name: "anna" };
  #secret = 1;
  cache = volatile(() => 0);
  bump() {
    this.#secret++;
    this.cache++;
    return this.#secret;
  }
}

const unseen = (body: string): ((root: unknown, value?: unknown) => void) =>
  new Function("root", "value", body) as never;

function makeRoot(): Root {
  return {
    account: new Account(),
    list: [1, 2, 3],
    long: Array.from({ length: 100 }, (_, i) => i),
    map: new Map([["a", 1]]),
    set: new Set([1]),
    date: new Date(1),
    bytes: new Uint8Array(8),
    pattern: /a/g,
    error: new TypeError("t"),
    many: Object.fromEntries(Array.from({ length: 60 }, (_, i) => [`k${i}`, i])),
    bare: Object.create(null),
    deep: [{ within: { x: 1 } }],
  };
}

const planted: [write: string, message: RegExp, canPersist?: false][] = [
  ["root.account.balance = 5", /^\.?account\.balance \(in .*Account\)/],
  ["root.account.late = 5", /^\.?account\.late/],
  ["delete root.account.balance", /account\.balance/],
  ["root.account.owner.name = 'eve'", /account\.owner\.name/],
  ["root.list[1] = 9", /list\[1\]/],
  ["root.list.push(4)", /list/],
  ["root.long[70] = 0", /long\[70\]/],
  ["Map.prototype.set.call(root.map, 'a', 2)", /map\.get\("a"\)/],
  ["Set.prototype.add.call(root.set, 2)", /set\.has\(2\)/],
  ["Date.prototype.setTime.call(root.date, 7)", /date/],
  ["root.bytes[3] = 1", /bytes/],
  ["root.pattern.lastIndex = 1", /pattern\.lastIndex/],
  ["root.error.message = 'u'", /error\.message/],
  ["root.many.k7 = 0", /many\.k7/],
  ["root.bare.x = 1", /bare\.x/],
  ["root.deep[0].within.x = 2", /deep\[0\]\.within\.x/],
  ["root.account.owner = { name: 'new' }", /account\.owner/],
  ["root.account.late = [new Map([[1, { a: 1 }]])]", /account\.late/],
  ["root.long.push({ n: 1 }, root.account)", /long/],
  ["Map.prototype.set.call(root.map, 'b', [new Date(2)])", /map\.keys\("b"\)/],
  ["root.list[0] = () => 1", /list\[0\].* cannot be stored/, false],
  ["root.account.late = { call() {} }", /account\.late.* cannot be stored/, false],
  ["root.account.owner = new WeakMap()", /account\.owner.* cannot be stored/, false],
  ["new ReadableStream({ type: 'bytes', start: (c) => c.enqueue(root.bytes) })", /bytes.* cannot be stored/, false],
];

describe("the audit", () => {
  for (const [write, message, canPersist = true] of planted) {
    it(`finds and mends: ${write}`, () => {
      const harness = HeapHarness.planted(makeRoot());
      const audit = harness.heap.openAudit(true);
      audit.everything();
      harness.turn((root) => void (root["kept"] = 1));
      audit.everything();
      assert.deepEqual(audit.takeFound(), []);
      unseen(write)(harness.root);
      audit.everything();
      const found = audit.takeFound();
      // A buffer that is gone is reported with its view.
      assert.equal(found.length, write.includes("enqueue") ? 2 : 1);
      assert.equal(found[0]!.canPersist, canPersist);
      const error = harness.heap.untrackedWriteError(found[0]!);
      assert.equal(error.code, "MK_HEAP_UNTRACKED_WRITE");
      assert.match(error.message, message);
      // The next turn commits and logs it, also after an undone one, and nothing is found again.
      harness.undone((root) => void (root["kept"] = 3));
      harness.turn((root) => void (root["kept"] = 2));
      audit.everything();
      assert.deepEqual(audit.takeFound(), []);
      const copy = harness.recovered();
      assert.deepEqual(copy.root, canPersist ? harness.root : { ...makeRoot(), kept: 2 });
    });
  }

  it("lets turns commit when an object that it has found becomes unstorable before it is logged", () => {
    const harness = HeapHarness.planted({ list: [], kept: 0 });
    const audit = harness.heap.openAudit(false);
    unseen("root.list.push({})")(harness.root);
    audit.everything();
    assert.equal(audit.takeFound()[0]!.canPersist, true);
    unseen("root.list.push(() => 1)")(harness.root);
    harness.turn((root) => void (root["kept"] = 1));
    assert.deepEqual(harness.recovered().root, { list: [], kept: 1 });
  });

  it("queues none of the objects that a snapshot has it check", () => {
    const harness = HeapHarness.planted(makeRoot());
    const audit = harness.heap.openAudit(false);
    harness.recoveredFromSnapshot(1_000, () => {});
    assert.ok(audit.isDone);
  });

  it("need not come first: a turn that changes an array logs it whole if its length was changed unseen", () => {
    const changes: ((list: unknown[]) => unknown)[] = [
      (list) => list.push(9),
      (list) => list.shift(),
      (list) => void (list[0] = 9),
    ];
    const heaps: ((harness: HeapHarness) => HeapHarness)[] = [
      (harness) => harness,
      (harness) => harness.recovered(),
      (harness) => harness.follower().finish(),
    ];
    for (const write of ["root.list.push(1, {})", "root.list.splice(1, 2)"])
      for (const change of changes)
        for (const heapOf of heaps) {
          const first = HeapHarness.planted({ list: Array.from({ length: 1_000 }, (_, i) => i) });
          first.turn((root: any) => root.list.push(0));
          const harness = heapOf(first);
          const run = (root: any): unknown => change(root.list);
          assert.ok(harness.turn(run) < 50, "a tracked change is logged alone");
          harness.heap.openAudit(false).everything();
          unseen(write)(harness.root);
          harness.undone(run);
          harness.turn(run);
          assert.deepEqual(harness.recovered().root, harness.root);
          assert.ok(harness.turn(run) < 50, "and so is the next one");
        }
  });

  it("says nothing of undone turns, equal rewrites, matching, lazy stacks, volatile fields and private ones", () => {
    const harness = HeapHarness.planted(makeRoot());
    const audit = harness.heap.openAudit(true);
    audit.everything();
    const turns: ((root: any) => void)[] = [
      (root) => {
        const [first] = root.list;
        root.list[0] = first;
      },
      (root) => void root.pattern.test("aa"),
      (root) => void root.account.bump(),
      (root) => void root.error.stack,
      (root) => void root.map.set("a", 1),
      (root) => void root.bytes.fill(0),
      (root) => {
        root.account.cache = 5;
      },
      (root) => void root.long.reverse(),
    ];
    for (const turn of turns) {
      harness.turn(turn);
      audit.everything();
      harness.undone(turn);
      audit.everything();
      assert.deepEqual(audit.takeFound(), [], String(turn));
    }
  });

  it("in slices comes round to everything, and looks at an object no turn touched against the last time", () => {
    const harness = HeapHarness.planted(makeRoot());
    const audit = harness.heap.openAudit(false);
    const walk = (): void => {
      do audit.slice(3);
      while (!audit.isDone);
    };
    walk();
    unseen("root.deep[0].within.x = 2")(harness.root);
    walk();
    const [found, ...others] = audit.takeFound();
    assert.equal(others.length, 0);
    assert.equal(found!.object, (harness.root as any).deep[0].within);
    assert.match(harness.heap.untrackedWriteError(found!).message, /^\.?deep\[0\]\.within/);
    walk();
    assert.deepEqual(audit.takeFound(), []);
  });

  it("in slices goes through a large list a part at a time", () => {
    const harness = HeapHarness.planted({ list: Array.from({ length: 100_001 }, (_, n) => ({ n })) });
    const audit = harness.heap.openAudit(false);
    audit.slice(2);
    harness.turn((root: any) => void root.list.push({ n: -1 }));
    while (!audit.isDone) audit.slice(1_000);
    assert.notEqual(checksumOf((harness.root as any).list.at(-1)), 0, "what came late was still ahead");
  });
});

const put = script(({ kept }, n) => void (kept.n = n));
const poke = script(({ kept }, n) => unseen("root.n = value")(kept, n));
const count = script(({ kept }) => kept.n);

describe("a node's audit", () => {
  it("full: ends the node in the turn that wrote unseen; rolling: notes it, counts it, and logs it", async () => {
    const shelf = app({ version: 1 }).service("shelf", () => new Scripted({ n: 1 }));
    let fatal: unknown;
    const { node: full } = await started(shelf, { name: "full", onFatal: (error) => void (fatal = error) });
    await full.client("shelf").run(put, 2);
    void full
      .client("shelf")
      .run(poke, 3)
      .catch(() => undefined);
    await until("the node ends", () => fatal !== undefined);
    assert.equal((fatal as { code?: string }).code, "MK_HEAP_UNTRACKED_WRITE");
    assert.match(String(fatal), /shelf\.kept\.n/);
    await full.stop();

    const notes: string[] = [];
    const onNote = (note: { code?: string; message: string }) => void notes.push(`${note.code} ${note.message}`);
    const rolling = await started(shelf, { name: "rolling", audit: "rolling", onNote });
    let { node } = rolling;
    const { kernel, driver } = nodeInternals(node);
    await node.client("shelf").run(put, 2);
    while (kernel.audit(100));
    await node.client("shelf").run(poke, 3);
    while (kernel.audit(100));
    assert.equal(kernel.view.counters.untrackedWrites, 1);
    driver.step({ kind: "tick" });
    assert.ok(
      notes.some((note) => /^MK_HEAP_UNTRACKED_WRITE .*shelf\.kept/.test(note)),
      notes.join(),
    );
    node = await rolling.restart();
    assert.equal(await node.client("shelf").run(count), 3);
  });
});
