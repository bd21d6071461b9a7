/**
 * Goal: no cursor goes on at a wrong position when a release and the newest build take turns on the same data. Method: real processes. A
 * message from `restarted()` reads a page before the rebuild has begun.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("cursors");

const program = (reversedTags: string): string => `
import { app, list, Service } from "maceken";
export class Card extends Service {
  static readonly messages = { set: true };
  static readonly lists = {
    all: list((card) => ({ group: [card.tag], order: "${reversedTags}".includes(card.tag) ? -card.n : card.n, row: card.n })),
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

for (const release of releasesSince("0.5.0").slice(0, 1))
  test(`cursors stay safe when ${release.version} runs in between`, async () => {
    const [old, newest] = [new Installation(release, "0.5.0"), new Installation("newest", "0.5.0")];
    let node: RunningNode | undefined;
    const deploy = async (build: Installation, reversedTags: string): Promise<void> => {
      await node?.kill();
      writeFileSync(join(build.directory, "game.ts"), program(reversedTags));
      node = await build.node("game.ts", "game", join(root, "data"));
    };
    const page = (...args: unknown[]) => node!.post("table/page", args);

    await deploy(newest, "");
    for (const tag of "xy") for (const n of [1, 2]) await node!.post(`cards/${tag}${n}/set`, [tag, n]);
    const ofY = (await page("y")).body.next;

    await deploy(newest, "x");
    await eventually("the early page", async () => (await node!.post("table/early", [])).body?.next !== undefined);
    const provisional = (await node!.post("table/early", [])).body.next;
    assert.deepEqual([(await page("x", provisional)).body.rows, (await page("y", ofY)).body.rows], [[1], [2]]);

    await deploy(old, "xy");
    assert.deepEqual([(await page("y")).body.rows, (await page("x", provisional)).status], [[2], 400]);

    await deploy(newest, "xy");
    assert.equal((await page("y", ofY)).status, 400, "the release has moved this group without noting it");
    await node!.kill();
  });
