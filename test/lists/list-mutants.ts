/** Bugs that a test plants in the code of lists for its own duration. The simulator and the checker must find them. */
import type { TestContext } from "node:test";
import { Lists } from "#maceken/lists/lists.js";
import { RowIndex } from "#maceken/lists/rows/row-index.js";
import { StoredLists } from "#maceken/lists/rows/stored-lists.js";

export interface ListMutant {
  plant(t: TestContext): void;
  /** What the violation says. */
  readonly message: RegExp;
  /** The checker builds the indexes again for each turn, so it cannot see a bug in their upkeep. */
  readonly isInIndex?: true;
}

const { update } = Lists.prototype;
const { write } = StoredLists.prototype;

export const listMutants: Readonly<Record<string, ListMutant>> = {
  "keeps the rows of erased keys": {
    plant: (t) => t.mock.method(Lists.prototype, "remove", () => {}),
    message: /has other rows for orgs\/\S+ than its function returns/,
  },
  "writes the rows of a key only once": {
    plant: (t) =>
      t.mock.method(Lists.prototype, "update", function (this: Lists, ...[turn, list, key]: Parameters<typeof update>) {
        if (!turn.state.lists!.get(list.id)!.rows.has(key.name)) update.call(this, turn, list, key);
      }),
    message: /tickets\.byStatus has other rows for orgs\/\S+\/tickets\/\d/,
  },
  "does not tell part 0 that a row is gone": {
    plant: (t) =>
      t.mock.method(StoredLists.prototype, "write", function (this: StoredLists, ...args: Parameters<typeof write>) {
        const [turn, list, name, rows] = args;
        if (rows === undefined) turn.state.lists!.get(list.id)!.rows.delete(name);
        else write.apply(this, args);
      }),
    message: /part 0 has other rows for orgs\/\S+ in the list \S+ than part \d/,
  },
  "leaves old rows in the index": {
    plant: (t) => t.mock.method(RowIndex.prototype, "remove", () => {}),
    message: /readers of the list \S+ get other rows/,
    isInIndex: true,
  },
};
