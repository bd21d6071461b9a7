/**
 * Goal: a cursor or a loop fails if a rebuild has moved rows under it, and goes on otherwise. Method: versions of a program follow each other
 * on one kernel, whose keys are awake or asleep, and on a simulated node in parts.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, type List, list, type Messages, partOf, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { isPositionOutdated, noteMove } from "#maceken/lists/rows/generations.js";
import type { StoredList } from "#maceken/turn/state/key-tables.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

type Entry = (book: Book) => { group?: [string]; order: number; row: string } | undefined;

const helpers = { sign: 1 };
const byRank: Entry = (book) => ({ order: helpers.sign * book.rank, row: book.id });
const reversedInA: Entry = (book) => ({ order: book.shelf === "a" ? -book.rank : book.rank, row: book.id });
const reversed: Entry = (book) => ({ order: -book.rank, row: book.id });
const withoutFirst: Entry = (book) => (book.id === "1" ? undefined : { order: book.rank, row: `${book.id}!` });

class Book extends Service {
  static readonly messages: Messages<Book> = { put: { creates: true } };
  static lists: Record<string, List<[], number, string>>;
  readonly shelf: string;
  readonly id: string;
  rank = 0;
  constructor(shelf: string, id: string) {
    super();
    this.shelf = shelf;
    this.id = id;
  }
  put(rank: number) {
    this.rank = rank;
  }
}

class Reader extends Service {
  static readonly messages: Messages<Reader> = { page: { readOnly: true }, start: true, seen: true, erase: true };
  readonly log: string[] = [];
  page(name: string, after?: string) {
    return Book.lists[name]!().page({ limit: 2, after });
  }
  start(name: string, after?: string) {
    void this.visit(name, after);
  }
  seen() {
    return this.log.join();
  }
  erase() {
    this.turn.erase();
  }
  private async visit(name: string, after?: string) {
    const group = Book.lists[name]!();
    try {
      for await (const ids of group.pages({ limit: 2, after })) {
        this.log.push(...ids);
        await this.turn.sleep(60_000);
      }
    } catch (error) {
      this.log.push(`${(error as { code: string }).code} of ${group.count()}`);
    }
  }
}

class Shelf extends Reader {
  constructor(_name: string) {
    super();
  }
}

function library(version: number, entry: Entry, upgraded?: (this: Book) => void, name = "own") {
  Book.lists = { [name]: list(entry as never), all: list(entry as never, { global: true }) };
  Reflect.deleteProperty(Book.prototype, "upgraded");
  if (upgraded !== undefined)
    Object.defineProperty(Book.prototype, "upgraded", { value: upgraded, configurable: true });
  return app({ version })
    .service("catalogue", () => new Reader())
    .keyed("shelves/:shelf", Shelf)
    .keyed("shelves/:shelf/books/:id", Book, { needsOwner: false });
}

function negateInA(this: Book): void {
  if (this.shelf === "a") this.rank = -this.rank;
}

const shelf = (name: string): string => nameOfPath(["shelves", name]);
const book = (name: string, id: number): string => nameOfPath(["shelves", name, "books", `${id}`]);

/** Two shelves of four books, each with a cursor and a loop behind its first page. */
function begun(sleeps: boolean) {
  const node = new KernelOnFiles(library(1, byRank), { sleepsNow: () => sleeps, audit: "off" });
  const cursors = new Map<string, string>();
  const firstCursor = (name: string): string => (node.call(`${shelf(name)}.page`, ["own"]) as { next: string }).next;
  for (const name of ["a", "b"]) {
    for (const id of [1, 2, 3, 4]) node.call(`${book(name, id)}.put`, [id]);
    cursors.set(name, firstCursor(name));
    node.call(`${shelf(name)}.start`, ["own"]);
  }
  node.pass(10);
  const secondPage = (name: string, after = cursors.get(name), listName = "own"): string => {
    const outcome = node.ask(`${shelf(name)}.page`, [listName, after]);
    node.settle();
    node.pass(1_000);
    return outcome()!.ok ? (outcome()!.value as { rows: string[] }).rows.join() : (outcome()!.error as any).code;
  };
  const outcomes = (name: string): string[] => {
    for (let pages = 0; pages < 3; pages++) node.pass(60_000);
    return [secondPage(name), node.call(`${shelf(name)}.seen`) as string];
  };
  return { node, cursors, firstCursor, secondPage, outcomes };
}

const outdated = ["MK_CURSOR_INVALID", "1,2,MK_LIST_REFUSED of 4"];
const undisturbed = ["3,4", "1,2,3,4"];

for (const sleeps of [false, true])
  describe(sleeps ? "with keys that sleep" : "with keys that are awake", () => {
    for (const [what, entry, upgraded] of [
      ["a new function", reversedInA, undefined],
      ["`upgraded`", byRank, negateInA],
    ] as const)
      test(`${what} outdates the positions of the owner whose rows it moves, and of no other`, () => {
        const { node, firstCursor, outcomes, secondPage } = begun(sleeps);
        node.restart(library(2, entry, upgraded));
        node.restart();
        assert.deepEqual([outcomes("a"), outcomes("b")], [outdated, undisturbed]);
        assert.equal(secondPage("a", firstCursor("a")), "2,1");
        node.call(`${shelf("a")}.erase`);
        assert.equal(node.kernel.state.lists!.get("books.own")!.movedOwners, undefined);
      });

    test("an operator's rebuild outdates positions only if it moves rows", (t) => {
      const { node, outcomes, secondPage } = begun(sleeps);
      node.operate({ kind: "rebuildList", id: "books.own" });
      assert.equal(secondPage("a"), "3,4");
      t.after(() => Object.assign(helpers, { sign: 1 }));
      helpers.sign = -1;
      node.operate({ kind: "rebuildList", id: "books.own" });
      assert.deepEqual(outcomes("a"), outdated);
    });

    test("a rebuild that changes values and removes rows disturbs nobody", () => {
      const { node, outcomes } = begun(sleeps);
      node.restart(library(2, withoutFirst));
      assert.deepEqual(outcomes("a"), ["3!,4!", "1,2,3!,4!"]);
    });
  });

test("a turn that comes before the rebuild outdates positions if the new function moves its row, but not if the handler does", () => {
  for (const [entry, expected] of [
    [(each: Book) => ({ order: each.id === "4" ? 0 : each.rank, row: each.id }), "MK_CURSOR_INVALID"],
    [(each: Book) => ({ order: each.rank, row: each.id }), "3,4"],
  ] as const) {
    const { node, secondPage } = begun(false);
    // The rebuild's first batch ends before it reaches the shelf.
    for (let id = 0; id < 300; id++) node.ask(`${book("0", id)}.put`, [id]);
    node.settle();
    node.restart(library(2, entry), { settles: false });
    node.call(`${book("a", 4)}.put`, [40]);
    assert.equal(secondPage("a"), expected);
  }
});

test("a cursor is outdated in a list that is newer than it, and as the beginning of a loop", () => {
  const { node, cursors, secondPage } = begun(false);
  node.restart(library(2, reversed, undefined, "renamed"));
  assert.equal(secondPage("a", cursors.get("a"), "renamed"), "MK_CURSOR_INVALID");
  node.call(`${shelf("c")}.start`, ["renamed", cursors.get("a")]);
  node.pass(10);
  assert.equal(node.call(`${shelf("c")}.seen`), "MK_CURSOR_INVALID of 0");
});

test("a cursor of 0.4.0, which has no generation, goes on from its position", () => {
  const { node, cursors, secondPage } = begun(false);
  node.restart(library(2, (each) => ({ order: each.rank + 0.5, row: each.id })));
  assert.equal(secondPage("a", cursors.get("a")!.replace(/^\d+/, "")), "2,3");
});

test("a list that forgets an owner or a group keeps their positions outdated", () => {
  const stored = { rebuild: { groupGeneration: 1 } } as StoredList;
  const move = (owner: string): void => noteMove({} as never, stored, owner, [`${owner} from`, `${owner} to`]);
  const ends = (owner: string, group: string, generation: number): boolean =>
    isPositionOutdated(stored, owner, [`${owner} ${group}`], { generation });
  move("first");
  stored.rebuild!.groupGeneration = 2;
  for (let owner = 0; owner < 10_000; owner++) move(`${owner}`);
  assert.equal(stored.movedOwners!.size, 10_000);
  assert.deepEqual([ends("first", "from", 0), ends("other", "from", 1), ends("0", "else", 1)], [true, false, false]);
  for (const owner of ["x", "y", "z"]) move(owner);
  assert.deepEqual([ends("0", "from", 1), ends("z", "to", 1), ends("z", "to", 2)], [true, true, false]);
  assert.equal(stored.movedGroups!.generations.size, 0);
});

test("a global list notices the rows that another part has moved, and only those", async () => {
  await using system = await startSystem({ library: library(1, byRank) }, { parts: { library: 2 } });
  const name = ["a", "b", "c", "d", "e"].find((each) => partOf(each, 2) === 1)!;
  for (const id of [1, 2, 3, 4, 5, 6]) await system.client("library/books")(name, `${id}`).put(id);
  await system.advance(100);
  const catalogue = system.client("library/catalogue");
  const { next } = await catalogue.page("all");
  await catalogue.start("all");
  await system.upgrade("library", library(2, withoutFirst));
  await system.advance(61_000);
  assert.deepEqual((await catalogue.page("all", next)).rows, ["3!", "4!"]);
  await system.upgrade("library", library(3, reversed));
  await system.advance(61_000);
  await assert.rejects(catalogue.page("all", next), { code: "MK_CURSOR_INVALID" });
  assert.equal(await catalogue.seen(), "1,2,3!,4!,MK_LIST_REFUSED of 6");
});
