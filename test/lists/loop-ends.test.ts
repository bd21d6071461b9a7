/** Goal: a loop over pages ends where it should, and one that does not end is reported. Method: one kernel, whose keys are awake or asleep. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Bounds, list, type Messages, ref, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

class Card extends Service {
  static readonly messages: Messages<Card> = { put: { creates: true }, remove: true };
  static readonly lists = { all: list((card: Card) => ({ order: card.rank, row: card.id })) };
  readonly id: string;
  rank = 0;
  constructor(id: string) {
    super();
    this.id = id;
  }
  put(rank: number) {
    this.rank = rank;
  }
  remove() {
    this.turn.erase();
  }
}

const maxVisits = 30;

class Dealer extends Service {
  static readonly messages: Messages<Dealer> = { deal: true, visited: { readOnly: true } };
  readonly ids: string[] = [];
  async deal(action: "move" | "add" | "remove", options: Bounds<number> & { fixedEnd?: boolean }) {
    for await (const ids of Card.lists.all().pages({ limit: 2, ...options })) {
      for (const id of ids) {
        const rank = (options.reverse === true ? -1 : 1) * (100 + this.ids.push(id));
        if (action === "remove") await ref(Card, id).remove();
        else await ref(Card, action === "move" ? id : `${id}+`).put(rank);
      }
      if (this.ids.length >= maxVisits) return;
      await this.turn.sleep(1_000);
    }
  }
  visited() {
    return this.ids;
  }
}

function deal(sleeps: boolean, ...args: Parameters<Dealer["deal"]>): { ids: string[]; warnings: string[] } {
  const table = app({ version: 1 })
    .service("dealer", () => new Dealer())
    .keyed("cards/:id", Card);
  const node = new KernelOnFiles(table, { sleepsNow: () => sleeps, audit: "off" });
  for (const rank of [1, 2, 3, 4, 5]) node.call(`cards.--${rank}.put`, [rank]);
  node.call("dealer.deal", args);
  node.pass(10);
  node.restart();
  for (let pages = 0; pages < maxVisits; pages++) node.pass(1_000);
  const warnings = node.notes.filter(({ level }) => level === "warn").map(({ message }) => message);
  return { ids: node.call("dealer.visited") as string[], warnings };
}

for (const sleeps of [false, true])
  test(`a fixed end stops a loop that moves its rows, also after a restart, with keys ${sleeps ? "asleep" : "awake"}`, () => {
    assert.deepEqual(deal(sleeps, "move", { fixedEnd: true }), { ids: ["1", "2", "3", "4", "5"], warnings: [] });
    assert.deepEqual(deal(sleeps, "move", {}), { ids: ["1", "2", "3", "4", "5"], warnings: [] });
    assert.deepEqual(deal(sleeps, "move", { fixedEnd: true, reverse: true }).ids, ["5", "4", "3", "2", "1"]);
    assert.deepEqual(deal(sleeps, "move", { fixedEnd: true, from: 2, below: 5 }).ids, ["2", "3", "4"]);
  });

test("a loop that follows its own rows is reported once", () => {
  const { ids, warnings } = deal(true, "move", { fixedEnd: false });
  assert.deepEqual([ids.length, warnings.length], [maxVisits, 1]);
  assert.match(warnings[0]!, /the list cards\.all has seen 16 rows in a group of 5.*fixedEnd: true/);
});

test("without a fixed end, a loop visits the rows that are added ahead of it, and is not reported if its group grows or shrinks", () => {
  const growing = deal(false, "add", { fixedEnd: false });
  assert.deepEqual([new Set(growing.ids).size, growing.warnings], [maxVisits, []]);
  assert.deepEqual(deal(false, "remove", { fixedEnd: false }), { ids: ["1", "2", "3", "4", "5"], warnings: [] });
});
