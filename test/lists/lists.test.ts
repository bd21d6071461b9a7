/** Goal: a list has the rows that its function returns, for the readers that may see them. Method: simulated nodes, in one piece and in parts. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, list, type Messages, ref, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { encodeSortable } from "#maceken/lists/rows/sortable.js";
import fc from "../lib/fast-check.ts";
import { outcomeOf, startDesk } from "../keys/desk.ts";

const ids = (page: { rows: readonly { id: string }[] }) => page.rows.map(({ id }) => id).join();

test("encoded values sort as null, false, true, numbers and texts do, also when others follow them", async () => {
  const rank = (value: unknown) =>
    value === null ? 0 : value === false ? 1 : value === true ? 2 : typeof value === "number" ? 3 : 4;
  const compare = (a: any, b: any) => Math.sign(rank(a) - rank(b)) || (a < b ? -1 : a > b ? 1 : 0);
  const text = fc.string({ unit: fc.constantFrom("\0", "\x01", "\x02", "a", "\xff", "\ud800", "\uffff") });
  const value = fc.oneof(fc.constantFrom(null, false, true, 0, -0), fc.double({ noNaN: true }), text);
  await fc.assert(
    fc.property(value, value, value, value, (a, b, c, d) => {
      const encoded = compare(encodeSortable(a)! + encodeSortable(c), encodeSortable(b)! + encodeSortable(d));
      assert.equal(encoded, compare(a, b) || compare(c, d));
    }),
    { numRuns: 3_000 },
  );
});

for (const parts of [1, 4])
  describe(parts === 1 ? "in one piece" : "in parts", () => {
    test("rows follow their key, and survive a crash", async () => {
      await using desk = await startDesk(parts);
      const { org, ticket, system } = desk;
      for (const rank of [30, 10, 20]) await org("acme").open(`rank ${rank}`, rank);
      assert.deepEqual(await org("acme").tickets("open", { limit: 3 }), {
        rows: [
          { id: "2", title: "rank 10" },
          { id: "3", title: "rank 20" },
          { id: "1", title: "rank 30" },
        ],
        total: 3,
      });
      await ticket("acme", "3").set("closed");
      await ticket("acme", "1").tag("a", "b", "a");
      await ticket("acme", "2").tag("a");
      system.crash("desk", { downMs: 0 });
      assert.equal(ids(await org("acme").tickets("open")), "2,1");
      assert.equal(ids(await org("acme").tickets("closed")), "3");
      assert.deepEqual(await org("acme").tagged("a"), ["1", "1", "2"]);
      await ticket("acme", "1").end();
      assert.deepEqual([await org("acme").tagged("a"), await org("acme").tagged("b")], [["2"], []]);
    });

    test("a call that nobody awaits moves the rows of its key", async () => {
      await using desk = await startDesk(parts);
      await desk.org("acme").open("slow");
      const napping = desk.ticket("acme", "1").nap(1_000);
      await desk.system.advance(2_000);
      await napping;
      assert.equal(ids(await desk.org("acme").tickets("late")), "1");
    });

    test("a global list has the rows of all owners, in order, page by page", async () => {
      await using desk = await startDesk(parts);
      const { org, reports, system } = desk;
      const orgs = ["acme", "b", "c", "d", "e", "ünï/cödé"];
      for (const [at, name] of orgs.entries()) {
        await org(name).signUp();
        await org(name).open("first", -at);
      }
      system.crash("desk", { downMs: 0 });
      await system.advance(5_000);
      assert.deepEqual(await reports.orgs(), orgs);
      const first = await reports.tickets("open", { limit: 4, reverse: true });
      const second = await reports.tickets("open", { limit: 4, reverse: true, after: first.next });
      assert.deepEqual(
        [...first.rows, ...second.rows],
        orgs.map((name) => `${name}/1`),
      );
      assert.deepEqual([first.total, second.next], [6, undefined]);
      await org("c").leave();
      await system.advance(1_000);
      assert.equal((await reports.tickets("open")).total, 5);
      assert.equal(await outcomeOf(reports.pry()), "MK_LIST_REFUSED");
    });

    test("pages() visits each row once, also across a crash", async () => {
      await using desk = await startDesk(parts);
      await desk.org("acme").openMany(25);
      await desk.system.advance(100);
      const visiting = desk.org("acme").visit(10);
      await desk.system.waitUntil(() => desk.system.read("desk/tickets")("acme", "3")?.status === "closed");
      desk.system.crash("desk", { downMs: 0 });
      assert.deepEqual(await visiting, { sizes: [10, 10, 5], left: 0 });
    });
  });

test("ranges and cursors give the same rows as a sorted array, in both directions", async () => {
  await using desk = await startDesk();
  const acme = desk.org("acme");
  const ranks = [3, 1, 2, 2, 2, -1, 0, 5, 2, 4, 1];
  for (const rank of ranks) await acme.open("", rank);
  const sorted = ranks
    .map((rank, at) => ({ rank, id: `${at + 1}` }))
    .sort((a, b) => a.rank - b.rank || (a.id < b.id ? -1 : 1));
  for (const [from, below] of [[], [2], [undefined, 2], [1, 3], [2, 2], [9], [3, 1]])
    for (const reverse of [false, true])
      for (const limit of [1, 3, 11]) {
        const seen: string[] = [];
        let after: string | undefined;
        do {
          const page = await acme.tickets("open", { from, below, reverse, limit, after });
          seen.push(...page.rows.map(({ id }) => id));
          after = page.next;
          assert.ok(after === undefined || page.rows.length === limit);
        } while (after !== undefined);
        const wanted = sorted.filter(({ rank }) => rank >= (from ?? -9) && rank < (below ?? 9)).map(({ id }) => id);
        assert.deepEqual(seen, reverse ? wanted.reverse() : wanted, JSON.stringify({ from, below, reverse, limit }));
      }
});

test("no cursor and no group reaches the rows of another owner", async () => {
  await using desk = await startDesk();
  const { org } = desk;
  for (const name of ["acm", "acme", "acme\0", "acmf"]) {
    await org(name).signUp();
    for (const rank of [1, 2]) await org(name).open(name, rank);
  }
  const { next } = await org("acmf").tickets("open", { limit: 1 });
  const forged = [next, ".-01", ".-05.-uffff.-00", ".-05.-00", `${next}.-03`];
  for (const after of forged)
    for (const reverse of [false, true])
      for (const { title } of (await org("acme").tickets("open", { after, reverse })).rows) assert.equal(title, "acme");
  for (const after of ["x", ".-00", ".-uffff", ".-04a", 17, {}] as string[])
    await assert.rejects(org("acme").tickets("open", { after }), { name: "Rejection", message: /not a cursor/ });
  assert.equal((await org("acme").tickets("open", { after: null as never })).rows.length, 2);
  assert.equal(await outcomeOf(org("acme").tickets("open", { limit: 1_001 })), "MK_USAGE");
});

class Item extends Service {
  static readonly messages: Messages<Item> = { set: true };
  static readonly lists = { odd: list((item: Item): { row: unknown } => Item.behaviours[item.mode]!(item)) };
  static readonly behaviours: Record<string, (item: any) => any> = {
    fine: () => ({ row: 1 }),
    throws: () => JSON.parse("{"),
    writes: (item) => ({ row: item.count++ }),
    pushes: (item) => ({ row: item.seen.add(1).size }),
    clock: (item) => ({ row: item.turn.now() }),
    reads: () => ({ row: Item.lists.odd().count() }),
    date: () => ({ order: new Date(Number.NaN), row: 1 }),
    large: () => ({ row: "x".repeat(5_000) }),
    sortsNew: (item) => ({ row: item.fresh.sort().length }),
    sends: (item) => ({ row: ref(item).set("fine") }),
    restored: (item) => ({ row: item.turn.restoredAt }),
    erases: (item) => item.turn.erase(),
    holes: () => new Array(2),
    nan: () => ({ order: Number.NaN, row: 1 }),
    bigint: () => ({ group: [1n], row: 1 }),
    promise: () => Promise.resolve({ row: 1 }),
    bare: () => "row",
    service: (item) => ({ row: item }),
    instance: () => ({ row: { rate: new (class Money {})() } }),
  };
  mode = "fine";
  count = 0;
  fresh: number[] = [];
  seen = new Set();
  readonly id: string;
  constructor(id: string) {
    super();
    this.id = id;
  }
  set(mode: string) {
    this.mode = mode;
    this.seen.add(2);
    this.fresh = [2, 1];
  }
}

test("a function that throws, writes or returns no row fails its turn, and the error names the list and the key", async () => {
  await using system = await startSystem({
    shop: app({ version: 1 }).keyed("items/:id", Item),
  });
  const item = system.client("shop/items");
  await item("old").set("fine");
  const { fine: _, ...wrong } = Item.behaviours;
  for (const mode of Object.keys(wrong))
    for (const id of ["old", "new"])
      await assert.rejects(
        item(id).set(mode),
        { code: "MK_LIST_FAILED", message: new RegExp(`items/${id}.*items\\.odd`) },
        mode,
      );
  await assert.rejects(item("old").set("instance"), /row\.rate is an instance of Money\. Send its content/);
  const { mode, count } = system.read("shop/items")("old")!;
  assert.deepEqual([mode, count, system.read("shop/items")("new")], ["fine", 0, undefined]);
});

class Box extends Service {
  static readonly messages: Messages<Box> = { put: true };
  static readonly lists = { all: list((box: Box) => ({ row: box.value })) };
  value: unknown;
  constructor(_id: string) {
    super();
  }
  put(value: unknown) {
    this.value = value;
  }
}

class Shelf extends Service {
  static readonly messages: Messages<Shelf> = { read: { readOnly: true } };
  read(bounds?: object) {
    return Box.lists.all().page(bounds).rows;
  }
}

test("a row can be any value of a message, and a wrong bound is refused", async () => {
  const shop = app({ version: 1 })
    .service("shelf", () => new Shelf())
    .keyed("boxes/:id", Box);
  await using system = await startSystem({ shop });
  const values = [
    Uint8Array.of(1, 255),
    Uint8Array.of(2, 0),
    Number.NaN,
    -0,
    new Date(5),
    2n ** 70n,
    undefined,
    "\ud800",
    new Set([null]),
  ];
  for (const [at, value] of values.entries())
    await system
      .client("shop/boxes")(`${at}`)
      .put(value ?? 0);
  await system.client("shop/boxes")("6").put(undefined);
  system.crash("shop", { downMs: 0 });
  const shelf = system.client("shop/shelf");
  assert.deepEqual(await shelf.read(), values);
  const limits = [0, -1, 1.5, Number.NaN, Infinity, "5", 5n].map((limit) => ({ limit }));
  for (const bounds of [...limits, { from: new Date(Number.NaN) }, { below: {} }, { offset: -1 }, { skip: 1 }])
    assert.equal(await outcomeOf(shelf.read(bounds)), "MK_USAGE");
});
