/**
 * Goal: an idempotency key means the same in the sorted files as in the heap (K10), and only the disk limits their number. Method: one
 * kernel with memory for few keys, whose files the test completes, delays, damages and searches.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { touch } from "#maceken/heap/changes/barrier.js";
import { app, type DurableEvent, type MaceKenError, type Messages, Rejection, Service } from "#maceken/index.js";
import { countIdempotencyKeys, IdempotencyShare } from "#maceken/turn/sorted/idempotency-counts.js";
import { pathOf } from "../../log/sorted-harness.ts";
import { KernelOnFiles, type KernelSetting, shown } from "../../lib/kernel-on-files.ts";

class Till extends Service {
  static readonly messages: Messages<Till> = {
    add: { creates: true },
    echo: { creates: true },
    quiet: { creates: true },
    keep: { creates: true },
    refuse: true,
    wait: { creates: true },
    go: true,
    fail: true,
    close: true,
    leave: true,
  };
  runs = 0;
  kept = "";
  signal: DurableEvent<void> | undefined;
  add(_note?: string) {
    return ++this.runs;
  }
  echo(value: unknown) {
    return [++this.runs, value];
  }
  quiet() {
    this.runs++;
  }
  keep(text: string) {
    this.kept = text;
  }
  refuse() {
    throw new Rejection(`no, after ${this.runs}`);
  }
  async wait() {
    this.runs++;
    const signal = this.turn.event();
    this.signal = signal;
    await signal;
    return `went after ${this.runs}`;
  }
  go() {
    this.signal!.resolve();
  }
  fail() {
    throw new Error("a bug");
  }
  close() {
    this.turn.end();
  }
  leave() {
    this.turn.erase();
    return "left";
  }
}

class Shop extends Till {
  constructor(_shop: string) {
    super();
  }
}

class Order extends Till {
  constructor(_shop: string, _id: string) {
    super();
  }
}

const hour = 3_600_000;
const plainApp = app({ version: 1 }).service("till", () => new Till());
const shopApp = app({ version: 1 })
  .service("till", () => new Till())
  .keyed("shops/:shop", Shop)
  .keyed("shops/:shop/orders/:id", Order);
const shop = (name: string): string => `shops.--${name}`;
const order = (name: string, id: number): string => `${shop(name)}.--orders.--${id}`;

/** Memory for 20 keys, so they move when there are 10. */
const small = { keyMemoryBytes: 20 * 512 };
const atEveryChance: KernelSetting = { sleepsNow: () => true };
const counts = (node: KernelOnFiles) => countIdempotencyKeys(node.kernel.state);
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** Sends all requests before the first one runs, and returns their answers. */
function addAll(node: KernelOnFiles, count: number, prefix = "key", service = "till"): unknown[] {
  const outcomes = range(count).map((at) => node.ask(`${service}.add`, [], { key: `${prefix} ${at}` }));
  node.settle();
  return outcomes.map((outcome) => shown(outcome()));
}

describe("moving", () => {
  test("many more keys than fit are accepted, and each repetition gets its answer, also after a restart", () => {
    const node = new KernelOnFiles(plainApp, { limits: small });
    const expected = range(200).map((at) => at + 1);
    assert.deepEqual(addAll(node, 200), expected);
    assert.ok(counts(node).inMemory <= 20);
    assert.equal(counts(node).inMemory + counts(node).onDisk, 200);
    assert.deepEqual(addAll(node, 200), expected);
    node.restart();
    assert.deepEqual(addAll(node, 200), expected);
    assert.equal(node.call("till.add", ["other"], { key: "key 3" }), "MK_KEY_REUSED");
    assert.equal(node.call("till.add"), 201);
  });

  test("while a file is written, repetitions are answered, and new keys wait instead of being refused", () => {
    const node = new KernelOnFiles(plainApp, { limits: small });
    node.files.isBusy = true;
    assert.deepEqual(addAll(node, 20), addAll(node, 20));
    const waiting = node.ask("till.add", [], { key: "one more" });
    node.settle();
    assert.equal(waiting(), undefined);
    node.files.isBusy = false;
    node.settle();
    assert.equal(shown(waiting()), 21);
  });

  test("a crash before the file is listed loses no key", () => {
    const node = new KernelOnFiles(plainApp, { limits: small });
    node.files.isBusy = true;
    const answers = addAll(node, 15);
    assert.deepEqual([node.fileNumbers, counts(node).onDisk], [[1], 0]);
    node.files.isBusy = false;
    node.restart();
    assert.deepEqual(counts(node), { inMemory: 0, onDisk: 15 });
    assert.deepEqual(addAll(node, 15), answers);
  });

  test("every kind of answer comes back as it was", () => {
    const node = new KernelOnFiles(shopApp, atEveryChance);
    const values = [undefined, 1n, new Map([["a", new Date(5)]]), new Uint8Array([1, 2]), "long ".repeat(1_000)];
    const callAll = (): unknown[] => [
      ...values.map((value, at) => node.call("till.echo", [value], { key: `${at}` })),
      node.call("till.quiet", [], { key: "quiet" }),
      node.call("till.refuse", [], { key: "refuse" }),
    ];
    const expected = [...values.map((value, at) => [at + 1, value]), undefined, "no, after 6"];
    assert.deepEqual(callAll(), expected);
    assert.deepEqual(counts(node), { inMemory: 0, onDisk: 7 });
    node.call("till.add");
    assert.deepEqual(callAll(), expected);
  });

  test("an app without a sleeping kind has no sorted files until memory is short, also in tests", () => {
    const node = new KernelOnFiles(plainApp, atEveryChance);
    addAll(node, 50);
    assert.equal(node.kernel.sleep, undefined);
  });

  test("keys also move to disk in a node that an earlier release has created", () => {
    const node = new KernelOnFiles(plainApp, { limits: small });
    const run = (): boolean => delete touch(node.kernel.state).usesFormatsOf;
    node.kernel.queue.addSystem({ kind: "system", what: "the node was born in 0.3.0", run });
    assert.deepEqual(addAll(node, 22).slice(19), [20, 21, 22]);
  });

  test("a limit that was given counts the keys on disk", () => {
    const node = new KernelOnFiles(plainApp, { limits: { ...small, maxIdempotencyKeys: 50 } });
    assert.deepEqual(addAll(node, 51).slice(49), [50, "MK_KEYS_FULL"]);
  });

  test("keys of sessions and keys in quotes stay in the heap, and new keys are refused if those fill it", () => {
    const node = new KernelOnFiles(shopApp, { ...atEveryChance, limits: small });
    for (const key of ['"old"', "old", "new"]) node.call("till.add", [], { key });
    assert.deepEqual([...node.kernel.state.keys.keys()], ['k "old"', "k old"]);
    const inSession = (number: number, acknowledged: number): unknown =>
      node.call("till.add", [], { session: { id: "s", number, acknowledged } });
    assert.equal(range(20).map((at) => inSession(at + 1, 0))[19], "MK_KEYS_FULL");
    assert.equal(typeof inSession(20, 18), "number");
    assert.deepEqual(counts(node), { inMemory: 3, onDisk: 1 });
  });

  test("the key of a page's call is known to be another user's", () => {
    const node = new KernelOnFiles(shopApp, atEveryChance);
    const key = "1234567890-1234567890-1234567890-123456789";
    const callAs = (id: string): unknown => node.call("till.add", [], { key, caller: { id, user: id } });
    assert.equal(callAs("ann"), 1);
    node.restart();
    assert.deepEqual([callAs("bob"), callAs("ann"), counts(node).onDisk], ["MK_KEY_REUSED", 1, 1]);
  });
});

describe("requests without an answer", () => {
  test("their keys leave the heap with the sleeper, never expire, and get the answer when it wakes", () => {
    const node = new KernelOnFiles(shopApp, atEveryChance);
    const wait = () => node.ask(`${shop("a")}.wait`, [], { key: "w" });
    const first = wait();
    node.call("till.add", [], { key: "expires" });
    assert.deepEqual(counts(node), { inMemory: 0, onDisk: 2 });
    node.pass(26 * hour);
    assert.deepEqual(counts(node), { inMemory: 0, onDisk: 1 });
    const second = wait();
    const repetition = { reportWaiting: true, mustBeKnown: false };
    assert.equal(node.call(`${shop("a")}.wait`, [], { key: "w", repetition }), "MK_CLIENT_WAITING");
    node.call(`${shop("a")}.go`);
    const third = wait();
    node.settle();
    assert.deepEqual([first(), second(), third()].map(shown), Array(3).fill("went after 1"));
    assert.deepEqual(counts(node), { inMemory: 0, onDisk: 1 });
  });

  test("a key that gets its answer while the file is written keeps it", () => {
    const node = new KernelOnFiles(shopApp, atEveryChance);
    node.files.isBusy = true;
    node.call(`${shop("a")}.wait`, [], { key: "w" });
    node.call(`${shop("a")}.go`);
    node.files.isBusy = false;
    node.settle();
    assert.equal(node.call(`${shop("a")}.wait`, [], { key: "w" }), "went after 1");
    assert.deepEqual(counts(node), { inMemory: 0, onDisk: 1 });
  });

  test("the keys of held calls, and of calls that wait in a named service, stay in the heap", () => {
    const holding = app({ version: 1, failure: "hold" }).service("till", () => new Till());
    const node = new KernelOnFiles(holding.keyed("shops/:shop", Shop), atEveryChance);
    assert.equal(node.call("till.fail", [], { key: "held" }), "MK_HELD_BACK");
    node.call("till.wait", [], { key: "waits" });
    node.call("till.add", [], { key: "done" });
    assert.deepEqual([...node.kernel.state.keys.keys()], ["k held", "k waits"]);
  });
});

describe("expiry", () => {
  test("a key whose request has waited in a sleeper for days is kept for a day after its answer", () => {
    const node = new KernelOnFiles(shopApp, atEveryChance);
    node.ask(`${shop("a")}.wait`, [], { key: "late" });
    node.settle();
    node.pass(50 * hour);
    node.call(`${shop("a")}.go`);
    node.pass(23 * hour);
    assert.equal(node.call(`${shop("a")}.wait`, [], { key: "late" }), "went after 1");
    node.pass(2 * hour);
    assert.deepEqual(counts(node), { inMemory: 0, onDisk: 0 });
  });

  test("each key lasts for its time, and then leaves the disk of an idle node", () => {
    const node = new KernelOnFiles(shopApp, atEveryChance);
    node.call("till.echo", ["early secret"], { key: "early" });
    node.pass(2 * hour);
    node.call("till.echo", ["late secret"], { key: "late" });
    node.pass(22 * hour - 1_000);
    assert.deepEqual(node.call("till.echo", ["early secret"], { key: "early" }), [1, "early secret"]);
    node.pass(62_000);
    node.restart();
    assert.equal(node.call("till.add", [], { key: "early" }), 3);
    assert.deepEqual(node.call("till.echo", ["late secret"], { key: "late" }), [2, "late secret"]);
    node.pass(4 * hour);
    assert.deepEqual([node.filesContain("secret"), counts(node).onDisk], [false, 1]);
    assert.equal(node.call("till.add", [], { key: "early" }), 3);
    node.pass(22 * hour);
    assert.deepEqual([node.fileNumbers, counts(node).onDisk], [[], 0]);
  });

  for (const [size, answerLength] of [
    ["small", 10],
    ["large", 150_000],
  ] as const)
    for (const restarts of [false, true])
      test(`a ${size} file that is the only one is removed when all its keys have expired${restarts ? ", after restarts" : ""}`, () => {
        const node = new KernelOnFiles(plainApp, { limits: { ...small, answerMemoryBytes: Infinity } });
        for (const at of range(10)) node.call("till.echo", ["x".repeat(answerLength)], { key: `${at}` });
        node.pass(23 * hour);
        assert.deepEqual([node.fileNumbers.length, counts(node)], [1, { inMemory: 0, onDisk: 10 }]);
        for (const _ of range(6)) {
          if (restarts) node.restart();
          node.pass(hour / 2);
        }
        assert.deepEqual([node.fileNumbers, counts(node).onDisk], [[], 0]);
      });

  test("a few expired keys leave the only file within seven days, although it is mostly sleepers", () => {
    const node = new KernelOnFiles(shopApp, atEveryChance);
    node.call(`${shop("a")}.keep`, ["x".repeat(1_500_000)]);
    node.call("till.echo", ["secret"], { key: "expires" });
    node.operate({ kind: "compact" });
    node.pass(48 * hour);
    assert.deepEqual([node.fileNumbers.length, node.filesContain("secret")], [1, true]);
    node.pass(6 * 24 * hour);
    assert.deepEqual([node.fileNumbers.length, node.filesContain("secret")], [1, false]);
  });

  for (const [where, answerMemoryBytes] of [
    ["in the entries", Infinity],
    ["in files of their own", 500],
  ] as const)
    test(`long answers ${where} count towards their quota until they expire`, () => {
      const limits = { ...small, answerMemoryBytes, answersQuotaBytes: 30_000 };
      const node = new KernelOnFiles(plainApp, { limits });
      const text = "x".repeat(1_000);
      const echoAll = (): unknown[] => range(31).map((at) => node.call("till.echo", [text], { key: `${at}` }));
      const expected = [...range(30).map((at) => [at + 1, text]), "MK_KEYS_FULL"];
      assert.deepEqual(echoAll(), expected);
      assert.ok(counts(node).onDisk >= 20);
      node.restart();
      assert.deepEqual(echoAll(), expected);
      node.pass(25 * hour);
      const { answers, idempotency } = node.kernel.state;
      const left = [answers!.memoryBytes, answers!.fileBytes, answers!.files.size, idempotency!.answerBytes];
      assert.deepEqual(left, [0, 0, 0, 0]);
    });
});

test("a part counts only the keys that it gets, and keeps only their files of long answers", () => {
  const node = new KernelOnFiles(plainApp, { limits: { ...small, answerMemoryBytes: 500 } });
  for (const at of range(10)) node.call("till.echo", ["x".repeat(1_000)], { key: `${at}` });
  const { state, executor, queue } = node.kernel;
  const sizes = (): number[] => [counts(node).onDisk, state.answers!.files.size];
  const [keys, files] = sizes() as [number, number];
  const share = new IdempotencyShare(state);
  for (const [key, value] of executor.sorted.scan({ from: "ik 3", below: "j" })) share.add(key, value);
  queue.addSystem({ kind: "system", what: "the node is divided", run: () => share.applyTo(state) });
  node.call("till.add");
  assert.deepEqual(sizes(), [keys - 3, files - 3]);
});

describe("erasure", () => {
  const compact = (node: KernelOnFiles): void => node.operate({ kind: "compact" });

  test("answers on disk become tombstones, and nothing of them stays in the files", () => {
    const node = new KernelOnFiles(shopApp, atEveryChance);
    const services = [shop("gone"), order("gone", 1), order("gone", 2), shop("gone2"), order("gone2", 1)];
    const secretOf = (service: string): string => (service.includes("gone2") ? "other" : "secret");
    const echoAll = (): unknown[] =>
      services.map((service, at) => node.call(`${service}.echo`, [secretOf(service)], { key: `${at}` }));
    echoAll();
    node.call(`${order("gone", 2)}.close`);
    node.call(`${shop("gone")}.quiet`, [], { key: "quiet" });
    const waiting = node.ask(`${order("gone", 3)}.wait`, [], { key: "waits" });
    node.settle();
    assert.deepEqual([counts(node).onDisk, node.filesContain("secret")], [7, true]);
    assert.equal(node.call(`${shop("gone")}.leave`, [], { key: "leave" }), "left");
    assert.equal(shown(waiting()), "MK_ERASED");
    compact(node);
    node.restart();
    assert.deepEqual(echoAll(), ["MK_ERASED", "MK_ERASED", "MK_ERASED", [1, "other"], [1, "other"]]);
    assert.equal(node.call(`${shop("gone")}.quiet`, [], { key: "quiet" }), undefined);
    assert.equal(node.call(`${order("gone", 3)}.wait`, [], { key: "waits" }), "MK_ERASED");
    assert.equal(node.call(`${shop("gone")}.leave`, [], { key: "leave" }), "left");
    assert.equal(node.call(`${shop("gone")}.add`, [], { key: "0" }), "MK_KEY_REUSED");
    assert.deepEqual(
      ["secret", "gone.", "gone\0"].filter((text) => node.filesContain(text)),
      [],
    );
    assert.deepEqual(counts(node), { inMemory: 0, onDisk: 8 });
  });

  test("an answer that is erased while its file is written does not come back", () => {
    const node = new KernelOnFiles(shopApp, { limits: small });
    node.files.isBusy = true;
    addAll(node, 12, "key", shop("gone"));
    node.call(`${shop("gone")}.leave`);
    node.files.isBusy = false;
    node.settle();
    compact(node);
    assert.deepEqual(addAll(node, 12, "key", shop("gone")), Array(12).fill("MK_ERASED"));
    assert.equal(node.filesContain("gone"), false);
  });

  test("expired answers go too, but not a later use of their key", () => {
    const node = new KernelOnFiles(shopApp, atEveryChance);
    for (const key of ["unused", "reused"]) node.call(`${shop("gone")}.echo`, ["secret"], { key });
    node.pass(24 * hour + 61_000);
    assert.equal(node.call("till.add", [], { key: "reused" }), 1);
    node.call(`${shop("gone")}.leave`);
    assert.equal(node.kernel.executor.sorted.get("ik unused"), undefined);
    assert.equal(node.call("till.add", [], { key: "reused" }), 1);
  });

  test("a key without a kind that has more answers than one turn erases, also in files of their own", () => {
    const limits = { keyMemoryBytes: 400 * 512, answerMemoryBytes: 500 };
    const node = new KernelOnFiles(
      app({ version: 1 }).keyed("tills/:key", Till as new (key: string) => Till, { wasUnnamed: true }),
      {
        limits,
        audit: "off",
      },
    );
    node.call("ann.echo", ["x".repeat(1_000)], { key: "long" });
    addAll(node, 1_400, "key", "ann");
    node.call("ann.leave");
    assert.deepEqual([node.kernel.state.erasing, node.kernel.state.answers!.files.size], [undefined, 0]);
    assert.deepEqual(new Set(addAll(node, 1_400, "key", "ann")), new Set(["MK_ERASED"]));
    assert.equal(node.call("ann.add"), 1);
  });
});

describe("a disk that is slow or fails", () => {
  test("requests wait in order for one prefetch, and other work goes on", () => {
    const node = new KernelOnFiles(plainApp, { limits: small });
    addAll(node, 10);
    node.files.isSlow = true;
    node.files.isBusy = true;
    const outcomes = ["new 1", "key 4", "new 2"].map((key) => node.ask("till.add", [], { key }));
    node.operate({ kind: "flushSorted" });
    assert.deepEqual(
      outcomes.map((outcome) => outcome()),
      [undefined, undefined, undefined],
    );
    node.files.isBusy = false;
    node.settle();
    assert.deepEqual(
      outcomes.map((outcome) => shown(outcome())),
      [11, 5, 12],
    );
  });

  test("a full disk refuses new keys until it has room, and loses none", () => {
    const node = new KernelOnFiles(plainApp, { limits: small });
    node.files.isFull = true;
    assert.deepEqual(addAll(node, 21).slice(19), [20, "MK_KEYS_FULL"]);
    node.files.isFull = false;
    node.pass(6_000);
    assert.deepEqual(addAll(node, 21).slice(19), [20, 21]);
  });

  test("a key in a damaged block is refused, and its request does not run again", () => {
    const node = new KernelOnFiles(plainApp, { limits: small });
    addAll(node, 10);
    const at = Buffer.from(node.files.disk.contents(pathOf(1))).indexOf("till.add");
    node.files.disk.flipBit(pathOf(1), 8 * at);
    node.restart();
    const outcome = node.ask("till.add", [], { key: "key 0" });
    node.settle();
    const { code, message, certainlyDidNotRun } = outcome()!.error as MaceKenError;
    assert.deepEqual([code, certainlyDidNotRun], ["MK_LOG_DAMAGED", false]);
    assert.match(message, /cannot tell whether this Idempotency-Key was used before.*sorted-/);
    assert.equal(node.notes.filter((note) => note.code === "MK_LOG_DAMAGED").length, 1);
    assert.equal(node.call("till.add", [], { key: "new" }), 11);
  });
});
