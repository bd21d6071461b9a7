/**
 * Goal: a key's refusals name the true cause, and are not logged as bugs if a caller gets them.
 * Method: one kernel whose keys sleep after each turn.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, list, type Messages, ref, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

type CardOrder = [string | number, ...(string | number)[]];

class Card extends Service {
  static readonly messages: Messages<Card> = { sort: { creates: true }, count: true, ask: true, askLater: true };
  static readonly lists = { all: list((card: Card) => ({ order: card.order, row: card.id })) };
  readonly id: string;
  order: CardOrder = [0];
  constructor(id: string) {
    super();
    this.id = id;
  }
  sort(order: CardOrder) {
    this.order = [...order];
  }
  count(): number {
    return Card.lists.all().page().rows.length;
  }
  async ask(): Promise<void> {
    await ref(Card, "missing").count();
  }
  askLater() {
    this.turn.schedule(this.ask, 1);
  }
}

const start = () =>
  new KernelOnFiles(app({ version: 1, parts: false }).keyed("cards/:id", Card), {
    sleepsNow: () => true,
  });

test("the limit of an order counts what the program has written, and not its encoding", () => {
  const node = start();
  const longest = [["x".repeat(4_096)], ["\0".repeat(4_096)], ["€".repeat(4_095), 7], Array(4_096).fill(-1)];
  for (const [id, order] of longest.entries()) {
    assert.equal(node.call(`cards.--${id}.sort`, [order]), undefined);
    assert.equal(node.call(`cards.--${id}.sort`, [[...order, "x"]]), "MK_LIST_FAILED");
  }
  node.restart();
  assert.equal(node.call("cards.--0.count"), 4);
});

test("a call to a missing key is logged as an error only if no caller learns of it", () => {
  const node = start();
  const errorCount = (): number => node.notes.filter(({ level }) => level === "error").length;
  node.call("cards.--1.sort", [[1]]);
  assert.deepEqual([node.call("cards.--1.ask"), errorCount()], ["MK_NO_SUCH_KEY", 0]);
  node.call("cards.--1.askLater");
  node.pass(10);
  assert.equal(errorCount(), 1);
});
