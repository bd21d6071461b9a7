/**
 * Goal: under a test, the audit's work for a turn does not grow with the state, and untracked writes are still reported. Method: count the
 * objects that are checked, and write through a function that the compiler has not seen.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { HeapAudit } from "#maceken/heap/images/heap-audit.js";
import { app, type Messages, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const writeUnseen = new Function("item", "item.count++") as (item: object) => void;

class Shelf extends Service {
  static readonly messages: Messages<Shelf> = { add: true, change: true, spoil: true, both: true, remove: true };
  readonly items: { count: number }[];
  readonly added = new Map<number, { count: number }>();
  constructor(size: number) {
    super();
    this.items = Array.from({ length: size }, () => ({ count: 0 }));
  }
  add(id: number) {
    this.added.set(id, { count: 0 });
  }
  change(id: number) {
    this.added.get(id)!.count++;
  }
  spoil(id: number) {
    writeUnseen(this.added.get(id)!);
  }
  both(id: number) {
    this.spoil(id);
    this.change(id);
  }
  remove(id: number) {
    this.added.delete(id);
  }
}

const shelfApp = (size: number) => app({ version: 1 }).service("shelf", () => new Shelf(size));
const large = 2_000;
const untracked = { code: "MK_HEAP_UNTRACKED_WRITE", message: /^shelf\.added.*\.count / };

async function startShelf(size: number) {
  const system = await startSystem({ shop: shelfApp(size) });
  const shelf = system.client("shop/shelf");
  await shelf.add(1);
  return { system, shelf, [Symbol.asyncDispose]: () => system.stop() };
}

/** Returns a function that returns what was written to stderr so far. */
function captureStderr(t: TestContext): () => string {
  const { mock } = t.mock.method(process.stderr, "write", () => true);
  return () => mock.calls.map((call) => call.arguments[0]).join("");
}

test("the objects that are checked for a turn do not grow with the state", async (t) => {
  const { check } = HeapAudit.prototype;
  t.after(() => {
    HeapAudit.prototype.check = check;
  });
  let checks = 0;
  HeapAudit.prototype.check = function (object, shape) {
    checks++;
    check.call(this, object, shape);
  };
  const turns = 200;
  for (const size of [large, 4 * large]) {
    await using shop = await startShelf(size);
    checks = 0;
    await Promise.all(Array.from({ length: turns }, () => shop.shelf.change(1)));
    assert.ok(checks >= size && checks <= 60 * turns, `${checks} checks for ${size} objects`);
  }
});

test("in a small state, the turn with the untracked write fails", async () => {
  await using shop = await startShelf(10);
  await assert.rejects(shop.shelf.spoil(1), untracked);
});

test("in a large state, later turns find the write, also in an object that is new or was changed since the last walk", async () => {
  await using shop = await startShelf(large);
  await shop.shelf.change(1);
  await shop.shelf.spoil(1);
  await assert.rejects(async () => {
    for (let id = 2; id < 50; id++) await shop.shelf.add(id);
  }, untracked);
});

test("the write is found before the test reads the state, loses it or ends", async () => {
  type Shop = Awaited<ReturnType<typeof startShelf>>["system"];
  const uses: ((system: Shop) => unknown)[] = [
    (system) => system.read("shop/shelf"),
    (system) => system.inspect("shop/shelf"),
    (system) => system.crash("shop"),
    (system) => system.backup("shop"),
    (system) => system.upgrade("shop", shelfApp(0)),
    (system) => system.stop(),
  ];
  for (const use of uses) {
    const { system, shelf } = await startShelf(large);
    await shelf.spoil(1);
    await assert.rejects(async () => use(system), untracked, String(use));
    if (use !== uses.at(-1)) await system.stop();
  }
});

for (const hide of ["change", "remove"] as const)
  test(`a write that a later ${hide} hides gives a warning, and its repetition fails at once`, async (t) => {
    const stderr = captureStderr(t);
    await using shop = await startShelf(large);
    await shop.shelf.spoil(1);
    await shop.shelf[hide](1);
    shop.system.read("shop/shelf");
    assert.match(stderr(), /MK_HEAP_UNTRACKED_WRITE: an object \(Object\) was changed/);
    await shop.shelf.add(2);
    await assert.rejects(shop.shelf.spoil(2), untracked);
  });

test("an untracked write to an object that the same turn changes normally is accepted, as in a small state", async (t) => {
  captureStderr(t);
  await using shop = await startShelf(large);
  await shop.shelf.both(1);
  assert.equal(shop.system.read("shop/shelf").added.get(1)!.count, 2);
});

test("a real node under a test runner finds the write at its stop, and with the audit full at once", async () => {
  for (const audit of [undefined, "full"] as const) {
    const codes: unknown[] = [];
    const { node } = await started(shelfApp(large), {
      name: "shop",
      audit,
      onFatal: (error) => void codes.push((error as { code?: string }).code),
    });
    const shelf = node.client("shelf");
    await shelf.add(1);
    if (audit === "full") {
      shelf.spoil(1).catch(() => {});
      await until("the failure", () => codes.length > 0);
    } else await shelf.spoil(1);
    await node.stop();
    assert.deepEqual(codes, [untracked.code]);
  }
});
