/**
 * Goal: the first search is right in rows whose words 0.7.0 has folded by its rules, also after 0.8.0 had folded them. Method: kept
 * data with 1,200 cards, of which one says "O'Brien".
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { olderData, writersOf } from "../fixtures/older-data.ts";
import { Installation } from "../lib/installation.ts";

const program = `
import { app, direct, list, select, Service } from "maceken";
export class Card extends Service {
  static readonly messages = { set: { creates: true } };
  static readonly lists = { all: list(({ text }) => ({ text, row: null })) };
  text = "";
  constructor(_deck, _id) { super(); }
  set(text) { this.text = text; }
}
export class Deck extends Service {
  static readonly messages = { fill: { creates: true }, find: { readOnly: true } };
  constructor(_deck) { super(); }
  fill(from) {
    for (let id = from; id < from + 100; id++) direct(Card, "a", String(id)).set(id === 998 ? "O'Brien" : "Smith");
  }
  find() { return ["brien", "obrien", "smith"].map((search) => select(Card.lists.all(), { search }).count()); }
}
export default app({ version: 1 }).keyed("decks/:deck", Deck).keyed("decks/:deck/cards/:id", Card);
`;

for (const writer of writersOf("search-words"))
  test(`the first search is right in data of ${writer}`, async () => {
    const newest = new Installation("newest", "0.7.0");
    writeFileSync(join(newest.directory, "game.ts"), program);
    const node = await newest.node("game.ts", "game", olderData("search-words", writer));
    assert.deepEqual((await node.post("decks/a/find", [])).body, [1, 1, 1_199]);
    await node.kill();
  });
