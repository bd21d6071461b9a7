/** Goal: a selection over `anyOf` loses no row and counts none twice. Method: drawn bills against plain counting. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { select } from "maceken";
import { Random } from "../../lib/random.ts";
import { firstSeedOf } from "../../lib/seed.ts";
import { byTag, type Entry, note, Shelf } from "./shelf.ts";

const tags = ["a", "b", "c"];
const anyTag = () => byTag.anyOf([["c"], ["a"], ["b"]]);
const line = (tag: string, row: number, text = ""): Entry => ({ group: [tag], order: 1, text, row });

test("each match appears once in sums and in pages of any size and direction", () => {
  const random = new Random(firstSeedOf(1));
  const shelf = new Shelf();
  for (let round = 0; round < 40; round++) {
    // The digits of a row are its order, its key and its amount.
    const bills = [0, 1, 2].map((id) =>
      Array.from({ length: random.below(10) }, (): Entry => {
        const order = random.below(2);
        const row = 100 * order + 10 * id + random.below(4);
        return { ...line(random.from(tags), row, random.from(["x", "x y", "z"])), order };
      }),
    );
    const filter = {
      search: random.from(["", "x"]),
      from: random.from([0, 0, 1]),
      where: (row: number) => row % 10 > 0,
    };
    const matches = bills
      .flat()
      .filter(
        ({ row, text, order }) => filter.where(row) && `${text}`.includes(filter.search) && order! >= filter.from,
      );
    const expected = [...new Set<number>(matches.map(({ row }) => row))].flatMap((value) => {
      const counts = tags.map((tag) => matches.filter(({ group, row }) => group![0] === tag && row === value).length);
      return new Array<number>(Math.max(...counts)).fill(value);
    });
    shelf.run(() => bills.map((lines, id) => note(id).set(lines)));
    shelf.run(() => {
      const found = select(anyTag(), filter);
      const all = found.page().rows;
      for (const rows of [all, found.best(100)]) assert.deepEqual(rows.toSorted(), expected.toSorted());
      assert.deepEqual([found.count(), found.sum((row) => row)], [all.length, all.reduce((a, b) => a + b, 0)]);
      for (const reverse of [false, true])
        for (const limit of [1, 2, 3]) {
          let after: string | undefined;
          for (let offset = 0; offset < all.length; offset += limit) {
            const { rows, next } = found.page({ reverse, limit, after });
            assert.deepEqual(rows, (reverse ? all.toReversed() : all).slice(offset, offset + limit));
            assert.deepEqual(found.page({ reverse, after, until: next }).rows, rows);
            assert.deepEqual(found.page({ reverse, limit, offset }).rows, rows);
            after = next;
          }
          assert.equal(after, undefined);
        }
    });
  }
});

test("a merged match ranks by the best of its texts", () => {
  const shelf = new Shelf();
  shelf.run(() => [note(0).set([line("a", 0, "cars")]), note(1).set([line("a", 1, "carpet"), line("b", 1, "car")])]);
  assert.deepEqual(
    shelf.run(() => select(anyTag(), { search: "car" }).best()),
    [1, 0],
  );
});
