/** Goal: 0.7.0 finds what it always has, in rows whose words were folded under "0.8". Method: real processes. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { Installation } from "../lib/installation.ts";

const root = temporaryDirectory("words");
after(() => removeDirectory(root));

const program = (defaults: string): string => `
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
export default app({ version: 1, defaults: "${defaults}" }).keyed("decks/:deck", Deck).keyed("decks/:deck/cards/:id", Card);
`;

for (const release of releasesSince("0.7.0").slice(0, 1))
  test(`the first search is right when ${release.version} and "0.8" take turns`, async () => {
    const old = new Installation(release, "0.7.0");
    const newest = new Installation("newest", "0.7.0");
    for (const [at, build] of [old, newest, old, newest].entries()) {
      writeFileSync(join(build.directory, "game.ts"), program(build === old ? "0.7" : "0.8"));
      const node = await build.node("game.ts", "game", join(root, "data"));
      if (at === 0) for (let from = 0; from < 1_200; from += 100) await node.post("decks/a/fill", [from]);
      assert.deepEqual((await node.post("decks/a/find", [])).body, [1, Number(build === newest), 1_199]);
      await node.kill();
    }
  });
