/**
 * Goal: pages, ranges, counts and cursors are those of a sorted array, after any history of keys, crashes and changes of the list.
 * Method: seeded random steps on a simulated node and on a plain model, in one piece and in parts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Bounds, type List, list, type Messages, ref, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import fc from "../lib/fast-check.ts";
import { seed as firstSeed } from "../lib/seed.ts";
import { outcomeOf } from "../keys/desk.ts";
import type { Unchecked } from "../lib/unchecked.ts";

type Order = null | boolean | number | string;
interface Fields {
  readonly tags: readonly string[];
  readonly rank: Unchecked<Order>;
}
type Key = Fields & { readonly owner: string; readonly id: string };
type Entry = (key: Key) => { group: [string]; order: Order; row: string }[];

const entries: readonly Entry[] = [
  ({ tags, rank, owner, id }) => tags.map((tag, at) => ({ group: [tag], order: rank, row: `${owner} ${id} ${at}` })),
  ({ tags, owner, id }) => tags.map((tag, at) => ({ group: [tag], order: -at, row: `${id} ${owner}` })),
];

function read(rows: List<[string], Order, string>, tag: string, bounds: Bounds<Order>) {
  return { ...rows(tag).page(bounds), count: rows(tag).count() };
}

class Owner extends Service {
  static readonly messages: Messages<Owner> = { fill: true, read: { readOnly: true }, end: true, erase: true };
  constructor(_owner: string) {
    super();
  }
  async fill(count: number, fields: Fields) {
    const owner = this.turn.self.key!;
    await Promise.all(Array.from({ length: count }, (_, at) => ref(Item, owner, `n${at}`).create(fields)));
  }
  read(tag: string, bounds: Bounds<Order>) {
    return read(Item.lists.own, tag, bounds);
  }
  end() {
    this.turn.end({ keepKeysBelow: true });
  }
  erase() {
    this.turn.erase();
  }
}

class Item extends Service {
  static readonly messages: Messages<Item> = {
    create: { creates: true },
    write: true,
    fail: true,
    end: true,
    erase: true,
  };
  static lists: Record<"own" | "all", List<[string], Order, string>>;
  readonly owner: string;
  readonly id: string;
  tags: readonly string[] = [];
  rank: Order = null;

  constructor(owner: string, id: string) {
    super();
    this.owner = owner;
    this.id = id;
  }
  create({ tags, rank }: Fields) {
    this.tags = tags;
    this.rank = rank;
  }
  async write(fields: Fields) {
    await this.turn.sleep(0);
    this.create(fields);
  }
  /** The first list has its new rows when the second one fails. */
  fail(fields: Fields) {
    this.create({ ...fields, tags: [...fields.tags, "poison"] });
  }
  end() {
    this.turn.end();
  }
  erase() {
    this.turn.erase();
  }
}

class Reports extends Service {
  static readonly messages: Messages<Reports> = { read: { readOnly: true } };
  read(tag: string, bounds: Bounds<Order>) {
    return read(Item.lists.all, tag, bounds);
  }
}

function version(number: number) {
  const entry = entries[number % entries.length]!;
  const strict = list((item: Item) => (item.tags.includes("poison") ? JSON.parse("") : undefined));
  Item.lists = Object.assign({ own: list(entry), all: list(entry, { global: true }) }, { strict });
  return app({ version: number })
    .service("reports", () => new Reports())
    .keyed("owners/:owner", Owner)
    .keyed("owners/:owner/items/:id", Item, { needsOwner: false });
}

const typeRank = (value: Order): number =>
  value === null ? 0 : ["boolean", "number", "string"].indexOf(typeof value) + 1;
const compare = (a: Order, b: Order): number => typeRank(a) - typeRank(b) || (a! < b! ? -1 : a! > b! ? 1 : 0);

const owner = fc.constantFrom("a", "a.", "a.--items.--", "\ud800");
const id = fc.constantFrom("1", "10", "2", "\0", "東");
const tag = fc.constantFrom("", "\0");
const order = fc.constantFrom<Order>(null, false, true, -Infinity, -0, 0, 1.5, "", "\0", "a", "\udc00", "\uffff");
const fields = fc.record({ tags: fc.array(tag, { maxLength: 3 }), rank: order });
const bound = fc.option(order, { nil: undefined, freq: 2 });
const actions = [
  ...Array<"create">(8).fill("create"),
  ...(["write", "write", "fail", "end", "erase", "endOwner", "eraseOwner", "crash", "crashPart", "change"] as const),
];
const step = fc.record({
  action: fc.constantFrom(...actions),
  owner,
  id,
  fields,
  tag,
  bounds: fc.record({ from: bound, below: bound, reverse: fc.boolean(), limit: fc.integer({ min: 1, max: 4 }) }),
});

const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);

for (const parts of [1, 2])
  for (const seed of Array.from({ length: effort }, (_, at) => firstSeed + parts - 1 + at))
    test(`lists equal the model in ${parts} part(s), with seed ${seed}`, async () => {
      let number = 1;
      await using system = await startSystem({ shop: version(number) }, { parts: { shop: parts }, seed });
      const owners = system.client("shop/owners");
      const items = system.client("shop/items");
      const model = new Map<string, Key>();
      const nameOf = (key: { owner: string; id: string }): string => JSON.stringify([key.owner, key.id]);

      // More rows than one batch of an erasure or a rebuild takes, in a group that is not read.
      const bulk = { tags: Array<string>(400).fill("bulk"), rank: 0 };
      await owners("a").fill(5, bulk);
      for (let at = 0; at < 5; at++)
        model.set(nameOf({ owner: "a", id: `n${at}` }), { owner: "a", id: `n${at}`, ...bulk });

      const expected = (tag: string, owner: string | undefined) =>
        [...model.values()]
          .filter((key) => owner === undefined || key.owner === owner)
          .flatMap((key) => entries[number % entries.length]!(key).map((row) => ({ ...row, key })))
          .filter(({ group }) => group[0] === tag)
          .sort(
            (a, b) => compare(a.order, b.order) || compare(a.key.owner, b.key.owner) || compare(a.key.id, b.key.id),
          );

      const check = async (tag: string, bounds: Bounds<Order>, owner?: string): Promise<void> => {
        const reader = owner === undefined ? system.client("shop/reports") : owners(owner);
        const group = expected(tag, owner);
        const { from = null, below = null } = bounds;
        const types = new Set([from, below].map(typeRank).filter((rank) => rank > 0));
        const typed = group.filter(({ order }) => types.size === 0 || types.has(typeRank(order)));
        if (types.size > 1 || (typed.length === 0 && group.some(({ order }) => order !== null)))
          return assert.equal(await outcomeOf(reader.read(tag, bounds)), "MK_USAGE");
        const rows = typed
          .filter(({ order }) => compare(order, from) >= 0 && (below === null || compare(order, below) < 0))
          .map(({ row }) => row);
        if (bounds.reverse === true) rows.reverse();
        let after: string | undefined;
        do {
          const page = await reader.read(tag, { ...bounds, after });
          assert.deepEqual([page.rows, page.count], [rows.splice(0, bounds.limit), group.length]);
          assert.equal(page.next !== undefined, rows.length > 0);
          after = page.next;
        } while (after !== undefined);
      };

      for (const { action, owner, id, fields, tag, bounds } of await fc.sample(step, { seed, numRuns: 70 })) {
        const item = items(owner, id);
        const name = nameOf({ owner, id });
        const outcome = model.has(name) ? "ok" : "MK_NO_SUCH_KEY";
        if (action === "create") {
          await item.create(fields);
          model.set(name, { owner, id, ...fields });
        } else if (action === "write") {
          assert.equal(await outcomeOf(item.write(fields)), outcome);
          if (model.has(name)) model.set(name, { owner, id, ...fields });
        } else if (action === "fail")
          assert.equal(await outcomeOf(item.fail(fields)), model.has(name) ? "MK_LIST_FAILED" : outcome);
        else if (action === "end" || action === "erase") {
          assert.equal(await outcomeOf(item[action]()), outcome);
          model.delete(name);
        } else if (action === "endOwner") await owners(owner).end();
        else if (action === "eraseOwner") {
          const erasing = owners(owner).erase();
          // The crash comes right after the first batch.
          if (owner === "a") await system.waitUntil(() => system.read("shop/items")("a", "n0") === undefined);
          system.crash("shop", { downMs: 0 });
          await erasing;
          for (const [name, key] of model) if (key.owner === owner) model.delete(name);
        } else if (action === "change") await system.upgrade("shop", version(++number));
        else system.crash("shop", action === "crash" ? { downMs: 0 } : { downMs: 0, key: "reports" });
        await check(tag, bounds, owner);
        // Rows of other parts may be late.
        if (parts > 1) await system.advance(2_000);
        await check(tag, bounds);
      }
      await check("bulk", { limit: 700 });
    });
