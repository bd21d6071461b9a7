/**
 * Goal: a row of the table of commands is all that a command needs: a listing gets its pages, its merge and its validation
 * from the row. Method: a listing that the table does not have, with texts as IDs, and checks over all rows of the table.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { askParts } from "#maceken/node/parts/ask-parts.js";
import { optional, type NodeReader, text, validate } from "#maceken/node/operators/command-row.js";
import { commandTable } from "#maceken/node/operators/command-table.js";
import { listing } from "#maceken/node/operators/listing.js";

function namesListing(names: () => Iterable<string>, exists: (name: string) => boolean = () => true) {
  return listing({
    field: "names",
    arguments: { after: optional(text), prefix: optional(text) },
    entries: names,
    idOf: (name, _, { prefix = "" }) => (name.startsWith(prefix) ? name : undefined),
    report: (id) => (exists(id) ? { id } : undefined),
  });
}

function reader(maxEntries: number, yieldsToTurns = false): NodeReader {
  return {
    kernel: { state: {}, keys: { asleep: { countWork: () => 0, mayHaveWork: () => false } } } as never,
    limits: { maxMeasured: 0, maxSleepers: 0, maxEntries, yieldsToTurns },
  };
}

for (const yieldsToTurns of [false, true])
  test(`the pages of a listing have each entry once and in order, ${yieldsToTurns ? "with" : "without"} slices`, async () => {
    const names = Array.from({ length: 6_000 }, (_, i) => `${i % 2 === 0 ? "cart" : "user"}-${(i * 7_919) % 6_000}`);
    const row = namesListing(() => names);
    const listed: string[] = [];
    let pages = 0;
    for (let more = true; more; pages++) {
      const page = await row.answer(reader(500, yieldsToTurns), { prefix: "cart", after: listed.at(-1) });
      listed.push(...page.names.map(({ id }) => id));
      more = page.more;
    }
    assert.deepEqual(listed, names.filter((name) => name.startsWith("cart")).sort());
    assert.equal(pages, 6);
  });

test("a page leaves out an entry that has ended during the scan, and has one that was seen twice once", async () => {
  const row = namesListing(
    () => ["b", "a", "c", "b"],
    (name) => name !== "c",
  );
  assert.deepEqual(await row.answer(reader(10, true), {}), { names: [{ id: "a" }, { id: "b" }], more: false });
});

test("a merged listing names the part of each entry", async () => {
  const answers = [0, 2].map((part) => ({ part, answer: { names: [{ id: "a" }], more: false } }));
  const { names } = await namesListing(() => []).merge!(answers, {}, { name: "carts", count: 4 });
  assert.deepEqual(names, [
    { id: "a", part: 0 },
    { id: "a", part: 2 },
  ]);
});

test("every listing refuses a cursor of the wrong type, and ignores a field that it does not know", () => {
  const listings = Object.values(commandTable).filter(({ listField }) => listField !== undefined);
  assert.ok(listings.length >= 5);
  for (const row of listings) {
    assert.throws(() => validate(row, { after: {} }), { code: "MK_USAGE" });
    validate(row, { ofLaterVersion: {} });
  }
});

test("the fan-out goes on after a part's error, unless that is fatal or a bug", async () => {
  const silent = new MaceKenError("MK_NODE_SILENT", "no answer");
  const asked: number[] = [];
  const ask = async (part: number): Promise<number> => {
    asked.push(part);
    if (part === 1) throw silent;
    return part;
  };
  assert.deepEqual(await askParts([0, 1, 2], ask), [0, silent, 2]);
  asked.length = 0;
  await assert.rejects(askParts([0, 1, 2], ask, { concurrency: 1, isFatal: (_, hasAnswers) => hasAnswers }), silent);
  assert.deepEqual(asked, [0, 1]);
  await assert.rejects(
    askParts([0], () => Promise.reject(new TypeError("a bug"))),
    TypeError,
  );
});
