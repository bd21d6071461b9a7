/** Goal: no refused one-way message of a configured peer, or of the node itself, is lost when the quota of their dead letters is full. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Service, type Messages } from "#maceken/index.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import { mismatchNotice, mismatchReports } from "#maceken/node/operators/mismatch-reports.js";
import { startSystem } from "#maceken/testing/testing.js";
import { type TestNode, TestWorld } from "../lib/test-world.ts";

let fits = false;

const idOnceItFits = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value: unknown) => (fits ? { value: value as number } : { issues: [{ message: "does not fit" }] }),
  },
} as const;

class Ledger extends Service {
  static readonly messages: Messages<Ledger> = { book: { args: [idOnceItFits] }, report: true };
  readonly booked: number[] = [];

  book(id: number): void {
    this.booked.push(id);
  }
  report(to: `${string}/${string}`, count: number): void {
    for (let id = 0; id < count; id++) ref<Ledger>(to).book(id);
  }
}

const all = Array.from({ length: 25 }, (_, id) => id);

function overflowing(from: "a" | "b", limits: Partial<KernelLimits> = { maxDeadLetters: 10 }) {
  fits = false;
  const world = new TestWorld();
  const ledger = app({ version: 1, failure: "answer" }).service("ledger", () => new Ledger());
  const nodes = { a: world.node("a", ledger, ["b"]), b: world.node("b", ledger, ["a"], limits) };
  const { a, b } = nodes;
  world.pass(100);
  nodes[from].call("ledger.report", ["b/ledger", all.length]);
  world.pass(2_000);
  const operate = (kind: "retryDeadLetter" | "dropDeadLetter"): void => {
    for (const id of [...b.kernel.state.dead.keys()]) world.world.operate(b.node, { kind, id });
    world.pass(2_000);
  };
  const booked = (): number[] => b.service<Ledger>("ledger").booked.toSorted((x, y) => x - y);
  return { world, a, b, operate, booked };
}

async function statusOf({ kernel }: TestNode): Promise<string> {
  const notices = (await mismatchReports(kernel)).map(mismatchNotice);
  return notices.map(({ what, why }) => `${what}: ${why}`).join("\n");
}

for (const from of ["a", "b"] as const)
  for (const limits of [{ maxDeadLetters: 10 }, { maxDeadLetterBytes: 500 }])
    test(`all messages of ${from} run once after the repair: ${Object.keys(limits)}`, () => {
      const { world, a, b, operate, booked } = overflowing(from, limits);
      assert.ok(b.kernel.state.dead.size <= 10);
      // A retry without a repair, and restarts, lose nothing either.
      operate("retryDeadLetter");
      for (const node of [a, b]) node.restart();
      world.pass(30_000);
      fits = true;
      b.restart();
      world.pass(30_000);
      operate("retryDeadLetter");
      assert.deepEqual(booked(), all);
      assert.deepEqual([b.kernel.state.dead.size, b.kernel.counters.droppedMessages], [0, 0]);
    });

test("both nodes say that messages wait at the sender, until letters are dropped", async () => {
  const { world, a, b, operate } = overflowing("a");
  const waits = /^b refuses book, and has no room for more dead letters: .*does not fit; 15 messages wait here$/;
  assert.match(await statusOf(a), waits);
  assert.match(await statusOf(b), /10 dead letters, and no room for more, so further messages wait at their sender/);
  a.restart();
  world.pass(2_000);
  assert.match(await statusOf(a), waits);
  operate("dropDeadLetter");
  assert.match(await statusOf(a), /5 messages wait here$/);
  operate("dropDeadLetter");
  assert.equal(await statusOf(a), "");
  assert.doesNotMatch(await statusOf(b), /no room/);
  assert.equal(b.kernel.state.dead.size, 5);
});

test("a configured peer has the large quota in every part", async () => {
  fits = false;
  const count = 1_050;
  const shop = app({ version: 1 }).service("ledger", () => new Ledger());
  const books = app({ version: 1 }).keyed("ledgers/:id", Ledger as new (id: string) => Ledger);
  await using system = await startSystem({ shop, books }, { parts: { books: 2 } });
  const keys = ["a", "b", "c"];
  for (const key of keys) await system.client("shop/ledger").report(`books/ledgers.--${key}`, count);
  await system.advance("1 min");
  assert.equal(system.deadLetters("books").length, keys.length * count);
});
