/**
 * Goal: a start runs no code of the program for objects that the log still holds but the state has dropped, and misses
 * no object that is still in use. Method: simulated nodes, whose initialisers, volatile fields and hooks report each run.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startSystem } from "#maceken/testing/testing.js";
import { programVersion } from "../lib/program-version.ts";

const ran: string[] = [];
Object.assign(globalThis, { report: (what: string): number => ran.push(what) });
/** `system.upgrade` also constructs a service of each class, whose fields report before the constructor has named them. */
const takeRuns = (): string[] => [...new Set(ran.splice(0))].filter((what) => !`${what}`.endsWith("undefined")).sort();

/** `fields` are added to the tickets and to the notes that they hold. */
function desk(version: number, fields = "", members = ""): any {
  return programVersion(`
    const { app, list, ref, Service, volatile } = require("maceken");
    class Note {
      org;
      cache = volatile(() => report("volatile of a note of " + this.org));
      constructor(org) { this.org = org; }
      ${fields.replaceAll("WHAT", "note")}
    }
    class Org extends Service {
      static messages = { fill: true, leave: true };
      org;
      constructor(org) { super(); this.org = org; }
      fill(count) { for (let i = 0; i < count; i++) ref(Ticket, this.org, String(i)).open(); }
      leave() { this.turn.erase(); }
    }
    class Ticket extends Service {
      static messages = { open: true, end: true, get: { readOnly: true } };
      static lists = { all: list((t) => ({ row: t.cache.length + (t.tags?.length ?? 0) })) };
      org; note;
      cache = volatile(() => [report("volatile of a ticket of " + this.org)]);
      ${fields.replaceAll("WHAT", "ticket")}
      constructor(org) { super(); this.org = org; this.note = new Note(org); }
      open() { this.turn.schedule(this.remind, 86_400_000, new Note(this.org)); void this.nap(new Note(this.org)); }
      async nap(note) { await this.turn.sleep(this.org === "ended" ? 1 : 86_400_000); this.note = note; }
      remind() {}
      end() { this.turn.end(); }
      get() { return [this.added > 0, this.note.added > 0]; }
      ${members}
    }
    exports.default = app({ version: ${version} }).keyed("orgs/:org", Org).keyed("orgs/:org/tickets/:id", Ticket);
  `);
}

const added = `added = report("initialiser of a WHAT of " + this.org);`;
const upgraded = `upgraded() { report("upgraded of " + this.org); }`;
const volatiles = ["volatile of a note of stays", "volatile of a ticket of stays"];
const upgrade = [
  "initialiser of a note of stays",
  "initialiser of a ticket of stays",
  "upgraded of stays",
  ...volatiles,
];

test("initialisers, volatile fields and `upgraded` do not run for ended and erased keys", async () => {
  await using system: any = await startSystem({ desk: desk(1) });
  const org = system.client("desk/orgs");
  for (const name of ["stays", "ended", "erased"]) await org(name).fill(1);
  await system.advance(1_000);
  await system.client("desk/tickets")("ended", "0").end();
  await org("erased").leave();
  takeRuns();
  system.crash("desk", { downMs: 0 });
  await system.advance(1_000);
  assert.deepEqual(takeRuns(), volatiles);
  await system.upgrade("desk", desk(2, added, upgraded));
  assert.deepEqual(takeRuns(), upgrade);
  // The dropped objects keep their old shapes in the log.
  system.crash("desk", { downMs: 0 });
  assert.deepEqual(await system.client("desk/tickets")("stays", "0").get(), [true, true]);
  assert.deepEqual(takeRuns(), volatiles);
});

test("objects that are only reached through private, renamed or encoded members are updated", async () => {
  const program = (version: number, holder: string, field: string): any =>
    programVersion(`
      const { app, persistent, Service } = require("maceken");
      class Item {
        where;
        constructor(where) { this.where = where; }
        ${field}
      }
      class Box { constructor(item) { this.item = item; } }
      persistent(Box, { encode: (box) => [box.item], decode: ([item]) => new Box(item) });
      class Items extends Map { #own = new Item("subclass"); }
      class Shop extends Service {
        static messages = { drop: true };
        dropped = new Item("dropped");
        ${holder}
        box = new Box(new Item("encoded"));
        all = [
          new Map([[new Item("key"), new Set([new Item("member")])]]),
          Object.freeze({ item: new Item("frozen") }),
          Object.assign([], { 7: new Item("sparse") }),
          Object.assign(new Uint8Array(1), { item: new Item("view") }),
          new Error("failed", { cause: new Item("cause") }),
          new Items(),
        ];
        drop() { this.dropped = null; }
      }
      exports.default = app({ version: ${version} }).service("shop", () => new Shop());
    `);
  await using system: any = await startSystem({ shop: program(1, `#before = new Item("renamed");`, "") });
  await system.client("shop/shop").drop();
  const renamed = `static renamedFields = { "#before": "#after" }; #after;`;
  await system.upgrade("shop", program(2, renamed, "added = report(this.where);"));
  const reached = ["cause", "encoded", "frozen", "key", "member", "renamed", "sparse", "subclass", "view"];
  assert.deepEqual(takeRuns(), reached);
});

test("the example that the log keeps of a bulk migration is not taken for an object of the program", async () => {
  const program = (version: number, fields: string): any =>
    programVersion(`
      const { app, Service } = require("maceken");
      class Item { name = "item"; ${fields} }
      class Shop extends Service { static messages = {}; items = Array.from({ length: 1_000 }, () => new Item()); }
      exports.default = app({ version: ${version} }).service("shop", () => new Shop());
    `);
  await using system: any = await startSystem({ shop: program(1, "") });
  await system.upgrade("shop", program(2, "count = 0;"));
  await system.upgrade("shop", program(3, "count = 0; title = this.name.toUpperCase();"));
  assert.equal(system.read("shop/shop").items[999].title, "ITEM");
});
