/** Goal: a list's function runs once for a call, and the stored rows are right all the same. Method: a function that counts its runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, direct, list, type Messages, Rejection, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

let runs = 0;
let inList: (card: Card) => unknown = () => {};

class Card extends Service {
  static readonly messages: Messages<Card> = { add: { creates: true }, addToOtherAndFail: true };
  static readonly lists = {
    all: list((card: Card) => {
      runs++;
      inList(card);
      return { row: card.tags.join() };
    }),
  };
  tags: string[] = [];
  seen = { numbers: new Set<number>(), at: new Date(0), count: 0 };
  constructor(_board: string, _id: string) {
    super();
  }
  add(...tags: string[]) {
    this.tags.push(...tags);
  }
  addToOtherAndFail() {
    direct(Card, "a", "1").add("lost");
    throw new Rejection("no");
  }
}

class Board extends Service {
  static readonly messages: Messages<Board> = { add: true, addAndRollBack: true, rows: true };
  constructor(_board: string) {
    super();
  }
  add(id: string, tags: string[]) {
    direct(Card, "a", id).add(...tags);
  }
  addAndRollBack() {
    direct(Card, "a", "1").add("kept");
    assert.throws(() => direct(Card, "a", "2").addToOtherAndFail(), Rejection);
  }
  rows() {
    return Card.lists.all().page().rows;
  }
}

const boards = app({ version: 1 }).keyed("boards/:board", Board).keyed("boards/:board/cards/:id", Card);

for (const isAsleep of [false, true]) {
  const start = (code: typeof inList) => {
    inList = code;
    runs = 0;
    return new KernelOnFiles(boards, { sleepsNow: () => isAsleep, audit: "off" });
  };
  const keys = isAsleep ? "sleeping keys" : "awake keys";

  test(`${keys}: rows are computed once for each call, and those of a call that is rolled back are dropped`, () => {
    const node = start(() => {});
    for (const id of ["1", "1", "2"]) node.call("boards.--a.add", [id, ["x"]]);
    assert.equal(runs, 3);
    node.call("boards.--a.addAndRollBack", []);
    assert.deepEqual(node.call("boards.--a.rows", []), ["x,x,kept", "x"]);
  });

  test(`${keys}: a function that keeps changing a new key fails, and one that only sorts it does not`, () => {
    const writes: (typeof inList)[] = [
      ({ seen }) => seen.count++,
      ({ seen }) => seen.numbers.add(runs),
      ({ seen }) => seen.at.setTime(runs),
      ({ tags }) => tags.push("more"),
    ];
    for (const write of writes)
      assert.match(String(start(write).call("boards.--a.add", ["1", ["x"]])), /MK_LIST_FAILED/, String(write));
    const node = start(({ tags }) => tags.sort());
    node.call("boards.--a.add", ["1", ["y", "x"]]);
    assert.deepEqual(node.call("boards.--a.rows", []), ["x,y"]);
  });
}
