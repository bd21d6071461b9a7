/**
 * Goal: the figures that people read are those that were measured. Method: the passages are written again from the
 * committed results, and from made-up readings.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Reading, Readings } from "../../bench/lib/readings.ts";
import { passagesOf, withPassages } from "../../bench/publish/passages.ts";
import { publishedFolder, readResults } from "../../bench/publish/runs.ts";
import { tableOf, whereOthersLead } from "../../bench/publish/tables.ts";
import { readDocument } from "../lib/markdown.ts";

function reading(value: number, unit = "", range?: [number, number]): Reading {
  return { what: "", column: "", value, unit, ...(range && { range }) };
}

for (const [path, passages] of Object.entries(passagesOf(readResults(publishedFolder))))
  test(`the figures in ${path} are what \`npm run bench -- page\` writes`, () => {
    const page = readDocument(path);
    assert.equal(page, withPassages(page, passages));
    const rewritten = withPassages(page, Array(passages.length).fill("other figures"));
    for (const passage of passages) assert.ok(!rewritten.includes(passage));
  });

test("a page that has lost its comments is an error", () => {
  assert.throws(() => withPassages("# A page\n", ["figures"]), /the page must have/);
});

test("a table has rounded medians with their spread, and leaves out what was not measured", () => {
  const table = tableOf([
    { title: "rate", cells: { A: reading(5_051, "", [4_449, 5_960]), C: undefined } },
    { title: "missing", cells: {} },
    { title: "time", cells: { B: reading(0.996, "ms") } },
  ]);
  assert.equal(table, "|  | A | B |\n| --- | --: | --: |\n| rate | 5,100 (4,400–6,000) |  |\n| time |  | 1.0 ms |");
});

test("another system leads with a higher rate or a shorter time", () => {
  const leads = whereOthersLead([
    { title: "rate", cells: { MaceKen: reading(10, "", [8, 12]), A: reading(20, "", [19, 21]), B: reading(5) } },
    {
      title: "time",
      cells: { MaceKen: reading(10, "ms", [8, 12]), A: reading(20, "ms"), B: reading(9, "ms", [7, 9]) },
    },
    { title: "ours", cells: { MaceKen: reading(10), A: reading(9) } },
  ]);
  assert.deepEqual(leads, ["- rate: A by a factor of 2.0", "- time: B by a factor of 1.1 (within the spread)"]);
});

test("a run fails if a figure misses its limit, or is no number", (t) => {
  for (const method of ["log", "error"] as const) t.mock.method(console, method, () => {});
  const exitCodes = [{ max: 2 }, { min: 2 }].map((limit) =>
    [1, 2, 3, NaN].map((value) => {
      const readings = new Readings();
      readings.add("figure", value, "", { limit });
      return readings.finish("");
    }),
  );
  assert.deepEqual(exitCodes[0], [0, 0, 1, 1]);
  assert.deepEqual(exitCodes[1], [1, 0, 0, 1]);
});
