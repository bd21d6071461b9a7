/**
 * Goal: part 0 never shows half of another part's turn in its global lists. Method: each ticket is in `all` and in one of two other lists,
 * and a named service compares their counts in turn after turn while the tickets change.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, list, type Messages, ref, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { incompleteParts, receiveCopy } from "#maceken/lists/rows/global-rows.js";

class Ticket extends Service {
  static readonly messages: Messages<Ticket> = {
    make: { creates: true },
    close: true,
    end: true,
    erase: true,
    read: { readOnly: true },
  };
  static readonly lists = {
    open: list((ticket: Ticket) => (ticket.isOpen ? { row: null } : undefined), { global: true }),
    closed: list((ticket: Ticket) => (ticket.isOpen ? undefined : { row: null }), { global: true }),
    all: list((_: Ticket) => ({ row: null }), { global: true }),
  };
  isOpen = true;
  closesAtRestart = false;
  constructor(_org: string, _id: string) {
    super();
  }
  restarted() {
    if (this.closesAtRestart) this.close();
  }
  make(closesAtRestart: boolean) {
    this.closesAtRestart = closesAtRestart;
  }
  close() {
    this.isOpen = false;
  }
  end() {
    this.turn.end();
  }
  erase() {
    this.turn.erase();
  }
  read() {}
}

class Org extends Service {
  static readonly messages: Messages<Org> = { erase: true };
  constructor(_name: string) {
    super();
  }
  erase() {
    this.turn.erase();
  }
}

const orgs = ["a", "b", "c", "d", "e", "f"];
const changes = {
  "a handler": (org: string) => ref(Ticket, org, "1").close(),
  "an end": (org: string) => ref(Ticket, org, "1").end(),
  "an erasure": (org: string) => ref(Ticket, org, "1").erase(),
  "the erasure of an owner": (org: string) => ref(Org, org).erase(),
  "restarted()": (org: string) => ref(Ticket, org, "1").read(),
};

class Admin extends Service {
  static readonly messages: Messages<Admin> = { watch: true, counts: { readOnly: true } };
  counts() {
    return Object.values(Ticket.lists).map((each) => each().count());
  }
  /** Returns the numbers of tickets that were missing, until none is open. */
  async watch(change: keyof typeof changes): Promise<number[]> {
    const missing = new Set<number>();
    for (const org of orgs) void changes[change](org);
    for (;;) {
      const [open, closed, all] = await ref<Admin>("shop/admin").counts();
      missing.add(all! - open! - closed!);
      if (open === 0) return [...missing];
    }
  }
}

const shop = app({ version: 1 })
  .service("admin", () => new Admin())
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/tickets/:id", Ticket, { needsOwner: false });

for (const change of Object.keys(changes) as (keyof typeof changes)[])
  test(`the rows that ${change} changes arrive together`, async () => {
    await using system = await startSystem({ shop }, { parts: { shop: 2 } });
    for (const org of orgs)
      await system
        .client("shop/tickets")(org, "1")
        .make(change === "restarted()");
    await system.advance("1 s");
    assert.deepEqual(await system.client("shop/admin").counts(), [6, 0, 6]);
    assert.deepEqual(await system.client("shop/admin").watch(change), [0]);
  });

test("a copy with held rows stays readable", () => {
  const copy = { source: "hash", isComplete: true, table: 2, rows: new Map() };
  const stored = { source: "hash", isGlobal: true, table: 1, rows: new Map(), copies: new Map([[1, copy]]) };
  const state = { part: { index: 0, count: 2 }, lists: new Map([["all", stored]]) } as never;
  const turn = { state, liveReads: { isActive: false } } as never;
  const lists = { sleepers: {}, noteChange() {} } as never;
  receiveCopy(turn, lists, ["rows", "all", 1, "first", "row", true]);
  assert.deepEqual([copy.rows.size, incompleteParts(state, stored)], [0, []]);
  receiveCopy(turn, lists, ["rows", "all", 1, "last", "row"]);
  assert.deepEqual([copy.rows.size, copy.source], [2, "hash"]);
});
