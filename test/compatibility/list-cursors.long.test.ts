/**
 * Goal: no cursor goes on at a wrong position after 0.5.0 has moved rows without noting their group. Method: kept data that 0.5.0 has
 * run after 0.9.0, with a function that reverses the group y, and a cursor of each.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { olderData, recordedAnswers } from "../fixtures/older-data.ts";
import { Installation } from "../lib/installation.ts";

const program = `
import { app, list, Service } from "maceken";
export class Card extends Service {
  static readonly messages = { set: true };
  static readonly lists = {
    all: list((card) => ({ group: [card.tag], order: "xy".includes(card.tag) ? -card.n : card.n, row: card.n })),
  };
  tag = "";
  n = 0;
  constructor(_id) { super(); }
  set(tag, n) { this.tag = tag; this.n = n; }
}
export class Table extends Service {
  static readonly messages = { page: true, early: true };
  first;
  restarted() { this.turn.send(() => { this.readEarly(); }); }
  readEarly() { this.first = this.page("x"); }
  early() { return this.first; }
  page(tag, after) { return Card.lists.all(tag).page({ limit: 1, after }); }
}
export default app({ version: 1 }).service("table", () => new Table()).keyed("cards/:id", Card);
`;

test("cursors stay safe after 0.5.0 has run in between", async () => {
  const newest = new Installation("newest", "0.5.0");
  writeFileSync(join(newest.directory, "game.ts"), program);
  const node = await newest.node("game.ts", "game", olderData("cursors", "0.9.0-then-0.5.0"));
  const { beforeTheMove, afterTheMove } = recordedAnswers("cursors");
  assert.equal((await node.post("table/page", ["y", beforeTheMove])).status, 400);
  assert.deepEqual((await node.post("table/page", ["y", afterTheMove])).body.rows, [1]);
  await node.kill();
});
