/**
 * Goal: a list is the same wherever its rows are, and reading it wakes nobody. Method: one kernel with real sorted files, which the test
 * delays, damages and searches; and seeded random steps against a plain model.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Bounds, type List, list, type Messages, Service } from "#maceken/index.js";
import { KernelCore } from "#maceken/kernel/kernel-core.js";
import { startSystem } from "#maceken/testing/testing.js";
import { ScannedRows } from "#maceken/lists/rebuild/computed-rows.js";
import fc from "../../lib/fast-check.ts";
import { firstSeedOf } from "../../lib/seed.ts";
import {
  byPlace,
  byRank,
  Depot,
  depot,
  type Edition,
  type Entry,
  Item,
  type ItemData,
  itemName,
  type Order,
  ownerName,
  type Reports,
} from "./depot.ts";
import { KernelOnFiles, shown } from "../../lib/kernel-on-files.ts";

const typeRank = (value: Order): number =>
  value === null ? 0 : ["boolean", "number", "string"].indexOf(typeof value) + 1;
const compare = (a: Order, b: Order): number => typeRank(a) - typeRank(b) || (a! < b! ? -1 : a! > b! ? 1 : 0);

const order = fc.constantFrom<Order>(null, false, true, -Infinity, 0, 1.5, "", "\0", "a", "\udc00", "\uffff");
const tag = fc.constantFrom("", "\uffff");
const bound = fc.option(order, { nil: undefined, freq: 2 });
const changes = ["change", "extra", "upgrade", "rebuild"] as const;
const events = ["end", "erase", "eraseOwner", "restart", "busy", "busy", "slow", "flush", "compact"] as const;
const step = fc.record({
  action: fc.constantFrom(...Array<"set">(18).fill("set"), ...changes, ...events),
  owner: fc.constantFrom("a", "a.", "\ud800"),
  id: fc.constantFrom("1", "10", "2", "\0", "東"),
  fields: fc.record({ tags: fc.array(tag, { maxLength: 3 }), rank: order }),
  extra: fc.constantFrom(undefined, "own" as const, "global" as const),
  sleeps: fc.boolean(),
  tag,
  bounds: fc.record({ from: bound, below: bound, reverse: fc.boolean(), limit: fc.integer({ min: 1, max: 4 }) }),
});

function reverseTags(this: Item): void {
  this.tags = this.tags.toReversed();
}

function assertPages(node: Depot, owner: string | undefined, name: string, tag: string, bounds: Bounds<Order>) {
  return (items: Iterable<ItemData>, entry: Entry): void => {
    const group = [...items]
      .filter((item) => owner === undefined || item.owner === owner)
      .flatMap((item) => entry(item).map((row) => ({ ...row, item })))
      .filter((row) => row.group[0] === tag)
      .sort(
        (a, b) => compare(a.order, b.order) || compare(a.item.owner, b.item.owner) || compare(a.item.id, b.item.id),
      );
    const { from = null, below = null } = bounds;
    const types = new Set([from, below].map(typeRank).filter((rank) => rank > 0));
    const typed = group.filter((row) => types.size === 0 || types.has(typeRank(row.order)));
    if (types.size > 1 || (typed.length === 0 && group.some((row) => row.order !== null)))
      return assert.throws(() => node.read(owner, name, tag, bounds), { code: "MK_USAGE" });
    const rows = typed
      .filter((row) => compare(row.order, from) >= 0 && (below === null || compare(row.order, below) < 0))
      .map(({ row }) => row);
    if (bounds.reverse === true) rows.reverse();
    let after: string | undefined;
    do {
      const page = node.read(owner, name, tag, { ...bounds, after });
      assert.deepEqual([page.rows, page.count], [rows.splice(0, bounds.limit), group.length]);
      assert.equal(page.next !== undefined, rows.length > 0);
      after = page.next;
    } while (after !== undefined);
  };
}

const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);

const firstSeed = firstSeedOf(2 * effort);
for (let seed = firstSeed; seed < firstSeed + 2 * effort; seed++)
  test(`lists equal the model while keys sleep at random, with seed ${seed}`, async () => {
    let sleepsNow = false;
    let version = 1;
    let edition: Edition & { readonly entry: Entry } = { entry: byRank };
    const node = new Depot(edition, { sleepsNow: () => sleepsNow, audit: "off" });
    const model = new Map<string, ItemData>();
    for (const { action, owner, id, fields, extra, sleeps, tag, bounds } of await fc.sample(step, {
      seed,
      numRuns: 150,
    })) {
      const name = itemName(owner, id);
      sleepsNow = sleeps;
      // A file that is being written stays unlisted over the next steps, which use its keys.
      if (action !== "set" && action !== "end" && action !== "erase" && action !== "eraseOwner" && action !== "restart")
        node.files.isBusy = action === "busy";
      if (action === "set") {
        node.call(`${name}.set`, [fields]);
        model.set(name, { owner, id, ...fields });
      } else if (action === "end" || action === "erase")
        assert.equal(node.call(`${name}.${action}`), model.delete(name) ? undefined : "MK_NO_SUCH_KEY");
      else if (action === "eraseOwner") {
        node.call(`${ownerName(owner)}.erase`);
        for (const [each, item] of model) if (item.owner === owner) model.delete(each);
      } else if (action === "restart") node.restart();
      else if (action === "slow") node.files.isSlow = !node.files.isSlow;
      else if (action === "flush") node.operate({ kind: "flushSorted" });
      else if (action === "compact") node.operate({ kind: "compact" });
      else if (action === "rebuild") node.operate({ kind: "rebuildList", id: "items.own" });
      else if (action === "upgrade") {
        node.restart(depot(++version, { ...edition, upgraded: reverseTags }));
        for (const [each, item] of model) model.set(each, { ...item, tags: item.tags.toReversed() });
      } else if (action !== "busy") {
        const entry = edition.entry === byRank ? byPlace : byRank;
        edition = action === "extra" ? { ...edition, extra } : { ...edition, entry };
        node.restart(depot(++version, edition));
      }
      if (node.files.isBusy) node.files.isSlow = false;
      assertPages(node, owner, "own", tag, bounds)(model.values(), edition.entry);
      assertPages(node, undefined, "all", tag, bounds)(model.values(), edition.entry);
      if (edition.extra === undefined) continue;
      const reader = edition.extra === "own" ? owner : undefined;
      assertPages(node, reader, "extra", tag, bounds)(model.values(), edition.entry);
    }
    assert.deepEqual(
      node.errors.filter((error) => !/bounds of different types|a bound is a/.test(error)),
      [],
    );
    assert.ok(node.kernel.state.sorted!.lastFile > 10);
  });

function depotWith(count: number, edition?: Edition): Depot {
  const node = new Depot(edition, { audit: "off" });
  node.fill("a", 0, count, "open");
  assert.equal(node.sleepingItems, count);
  return node;
}

test("the rows of sleepers are not in the heap, and reading them wakes nobody and writes nothing", () => {
  const node = depotWith(5);
  const { executed, state } = node.kernel;
  assert.deepEqual(node.read("a", "own", "open", { from: 3 }), { rows: ["a 3 0", "a 4 0"], count: 5 });
  assert.equal(node.kernel.executed, executed);
  for (const { rows, rowsOnDisk } of state.lists!.values()) assert.deepEqual([rows.size, rowsOnDisk], [0, 5]);
});

test("a handler that is run again for a missing block gets its arguments as they were sent", () => {
  const node = depotWith(5);
  node.files.isSlow = true;
  const take = (): unknown => node.call(`${ownerName("a")}.take`, [{ tags: ["open"], limit: 1 }], { key: "once" });
  assert.deepEqual(take(), ["a 0 0", "a 1 0"]);
  assert.ok(node.files.deferredScans > 0);
  assert.deepEqual(take(), ["a 0 0", "a 1 0"], "the repetition has the fingerprint that was stored");
});

test("pages() waits for missing blocks, and the program cannot catch that", () => {
  const node = depotWith(5);
  node.files.isSlow = true;
  const pages = node.ask(`${ownerName("a")}.all`, ["open"]);
  node.settle();
  node.pass(100);
  assert.deepEqual(shown(pages()), [["a 0 0", "a 1 0"], ["a 2 0", "a 3 0"], ["a 4 0"]]);
  assert.ok(node.files.deferredScans >= 3);
});

test("an erased owner, its groups, and a removed list leave the files", () => {
  const node = new Depot({ extra: "own" });
  node.fill("leaver", 0, 120, "secret");
  node.fill("stayer", 0, 2, "open");
  node.restart(depot(2));
  node.call(`${ownerName("leaver")}.erase`);
  assert.deepEqual(node.read(undefined, "all", "secret"), { rows: [], count: 0 });
  assert.ok(node.filesContain("secret"));
  node.operate({ kind: "compact" });
  assert.ok(!node.filesContain("secret") && !node.filesContain("leaver"));
  // Each of the two keys has itself and two rows, and each of the two lists has one count.
  assert.equal(node.kernel.state.sorted!.files[0]!.entries, 8);
});

test("a rebuild wakes no key, and a start notices a changed helper from sleepers", () => {
  let maxRank = Infinity;
  const entry: Entry = (item) => ((item.rank as number) < maxRank ? byRank(item) : []);
  const node = new Depot({ entry }, { sleepsNow: () => maxRank === Infinity, audit: "off" });
  node.fill("a", 0, 250, "open");
  maxRank = 247;
  node.restart();
  assert.equal(node.read("a", "own", "open").count, 247);
  assert.equal(node.read(undefined, "all", "open").count, 247);
  assert.equal(node.sleepingItems, 250);
});

test("a key whose upgrade throws is missing from the lists until it is repaired, and stops no other", () => {
  const node = depotWith(5);
  const upgradeAllBut = (id: string): Edition => ({
    upgraded() {
      if (this.id === id) throw new Error("a bug");
      this.tags = ["new"];
    },
  });
  node.restart(depot(2, upgradeAllBut("2")));
  assert.deepEqual(node.page("a", "own", "new"), { rows: ["a 0 0", "a 1 0", "a 3 0", "a 4 0"], isStale: true });
  assert.deepEqual(node.page(undefined, "all", "open"), { rows: [], isStale: true });
  assert.throws(() => node.read("a", "own", "new"), { code: "MK_LIST_FAILED", message: /owners\/a\/items\/2/ });
  assert.match(node.errors.join("\n"), /owners\/a\/items\/2 could not be upgraded.*missing from the list items\.own/);
  node.restart(depot(2, upgradeAllBut("none")));
  assert.equal(node.read("a", "own", "new").count, 5);
  assert.equal(node.read(undefined, "all", "open").count, 0);
  for (const { rows, rowsOnDisk } of node.kernel.state.lists!.values()) assert.equal(rows.size + rowsOnDisk!, 5);
});

for (const [what, entry] of Object.entries({ unchanged: byRank, changed: byPlace }))
  test(`upgraded() reads complete lists without waiting for their rebuild, if their function is ${what}`, () => {
    const node = depotWith(3);
    const seen: unknown[] = [];
    const upgraded = (): void => {
      const group = Item.lists["own"]!("open");
      seen.push([group.count(), group.page().rows]);
    };
    node.restart(depot(2, { entry, upgraded, readsAtUpgrade: true }));
    const rows = ["0", "1", "2"].map((id) => (entry === byRank ? `a ${id} 0` : `${id} a`));
    assert.deepEqual(node.read("a", "own", "open").rows, rows);
    assert.deepEqual(seen, Array(3).fill([3, rows]));
    const { atUpgrade } = node.kernel.state.services.get("reports") as Reports;
    assert.deepEqual(
      { ...(atUpgrade as object), next: undefined },
      { rows: rows.slice(0, 2), count: 3, next: undefined },
    );
  });

test("rows that are too many for an index are computed for each read", () => {
  const rows = new ScannedRows(() => ["b3", ["a1", "b1"], "b5", ["b2", "b4", "c1"], "b0"]);
  assert.deepEqual([rows.count("b"), rows.first(2, "b1", "c"), rows.last(1, "a", "b5")], [6, ["b1", "b2"], ["b4"]]);
});

test("a rebuild goes on behind a damaged block of keys", () => {
  const node = depotWith(200);
  node.call(`${itemName("a", "150")}.set`, [{ tags: ["unique"], rank: 0 }]);
  node.restart(depot(2, { entry: (item) => byRank(item).filter(({ group }) => group[0] === "open") }));
  node.damage("unique");
  node.restart(depot(3, { entry: byPlace, extra: "own" }));
  const { rows } = node.page("a", "extra", "open", { limit: 1_000 });
  assert.ok(rows.length > 150 && rows.length < 199 && rows.includes("0 a") && rows.includes("99 a"), `${rows.length}`);
  assert.throws(() => node.read("a", "extra", "open"), { code: "MK_LIST_FAILED" });
  assert.equal(node.read("b", "extra", "open").count, 0);
  assert.match(node.errors.join("\n"), /MK_LOG_DAMAGED.*items\.extra has left out the keys that sleep there/s);
});

test("a damaged count fails its readers but no sweep, and is right again when the file is repaired", () => {
  const node = depotWith(200);
  const repair = node.damage("a 199 0");
  node.fill("a", -2, 0, "open");
  assert.equal(node.sleepingItems, 202);
  assert.throws(() => node.read(undefined, "all", "open"));
  assert.match(node.errors.join("\n"), /is damaged/);
  repair();
  assert.equal(node.read(undefined, "all", "open").count, 202);
  node.fill("a", -3, -2, "open");
  assert.equal(node.read(undefined, "all", "open").count, 203);
});

test("pages skip the rows of woken keys, wherever these are in the group", () => {
  let sleepsNow = true;
  const node = new Depot({}, { sleepsNow: () => sleepsNow, audit: "off" });
  node.fill("a", 0, 300, "open");
  sleepsNow = false;
  const ends = (reverse: boolean): string[] => node.read("a", "own", "open", { limit: 2, reverse }).rows;
  node.fill("a", 1, 150, "closed");
  node.fill("a", 200, 299, "closed");
  // The pages skip 248 rows each time, until that has cost as much as a flush.
  for (let times = 0; times < 100; times++) {
    node.files.scannedEntries = 0;
    assert.deepEqual([...ends(false), ...ends(true)], ["a 0 0", "a 150 0", "a 299 0", "a 199 0"]);
  }
  assert.ok(node.files.scannedEntries < 10);
  node.fill("a", 0, 1, "closed");
  node.fill("a", 150, 160, "closed");
  assert.deepEqual(ends(false), ["a 160 0", "a 161 0"]);
  node.fill("a", 70, 71, "open");
  sleepsNow = true;
  node.fill("b", 0, 1, "open");
  assert.deepEqual(ends(false), ["a 70 0", "a 160 0"]);
});

class Cart extends Service {
  static readonly messages: Messages<Cart> = { add: true };
  static lists: Record<string, List<[], null, number>> = {};
  items = 0;
  constructor(_customer: string) {
    super();
  }
  add() {
    this.items++;
  }
}

class Carts extends Service {
  static readonly messages: Messages<Carts> = { all: { readOnly: true } };
  all() {
    return Cart.lists["all"]!().page().rows;
  }
}

test("a new list has the sleepers of a kind with `wasUnnamed`, whichever form their names have", () => {
  const shop = (version: number): unknown =>
    app({ version })
      .service("reports", () => new Carts())
      .keyed("carts/:customer", Cart, { wasUnnamed: true, sleep: true });
  const node = new KernelOnFiles(shop(1), { sleepsNow: () => true });
  for (const name of ["ann", "carts.--reports", "carts.--reports", "zoe", "zoe", "zoe"]) node.call(`${name}.add`);
  assert.equal(node.kernel.state.keyed!.size, 0);
  Cart.lists = { all: list((cart: Cart) => ({ row: cart.items })) };
  node.restart(shop(2));
  assert.deepEqual(node.call("reports.all"), [1, 2, 3]);
});

test("part 0 moves its copies of other parts' rows to disk, and replaces them there", async (t) => {
  const steps = t.mock.method(KernelCore.prototype, "step");
  await using system = await startSystem({ shop: depot(1) }, { parts: { shop: 2 } });
  const owners = ["a", "b", "c", "d", "e", "f"];
  const setAll = async (tag: string): Promise<void> => {
    for (const owner of owners)
      await system
        .client("shop/items")(owner, "1")
        .set({ tags: [tag, "any"], rank: 0 });
    await system.advance(1_000);
  };
  await setAll("open");
  await setAll("closed");
  const { state } = steps.mock.calls
    .map((call) => call.this as KernelCore)
    .find((each) => each.state.part?.index === 0)!;
  assert.ok(state.lists!.get("items.all")!.copies!.get(1)!.rowsOnDisk! > 0);
  system.crash("shop", { downMs: 0 });
  for (const owner of owners.slice(2)) await system.client("shop/owners")(owner).erase();
  await system.advance(2_000);
  assert.deepEqual(await system.client("shop/reports").read("all", "open", {}), { rows: [], count: 0 });
  assert.deepEqual(await system.client("shop/reports").read("all", "closed", {}), {
    rows: ["a 1 0", "b 1 0"],
    count: 2,
  });
});
