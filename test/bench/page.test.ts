/**
 * Goal: the figures that people read are those that were measured. Method: write the page of results and the figures of other pages again
 * from the committed JSON, and compare.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { cellsOf } from "../../bench/lib/readings.ts";
import { withSpread } from "../../bench/lib/report.ts";
import { readCommitted, resultsPage } from "../../bench/lib/results-page.ts";
import { summarise } from "../../bench/lib/statistics.ts";
import { passagesOf, withPassage } from "../../bench/passages.ts";
import { readDocument } from "../lib/markdown.ts";

const committed = readCommitted();

test("the page of results is what `npm run bench -- page` writes", () => {
  assert.equal(readDocument("bench/published/results.md"), resultsPage(committed));
});

for (const passage of passagesOf(committed))
  test(`the figures under "${passage.heading}" in ${passage.path} are what \`npm run bench -- page\` writes`, () => {
    const page = readDocument(passage.path);
    assert.equal(page, withPassage(page, passage));
    assert.ok(!withPassage(page, { ...passage, text: "other figures" }).includes(passage.text));
  });

test("a page that has lost its comments is an error", () => {
  assert.throws(() => withPassage("# A page\n", { heading: "# A page", text: "figures" }), /the page must have/);
});

test("a table has a row for each figure, a column for each size, and marks what misses its target", () => {
  const memory = { what: "memory", unit: "MiB", target: { max: 256 } };
  const cells = cellsOf([
    { ...memory, value: 256, column: "small" },
    { ...memory, value: 1_234.5, column: "large", note: "at the end" },
    { what: "ratio", value: 0.5, unit: "", column: "large", target: { min: 1 } },
  ]);
  assert.deepEqual(cells, [
    ["", "small", "large", "target"],
    ["memory", "256 MiB", "1,230 MiB (at the end; missed)", "at most 256 MiB"],
    ["ratio", "", "0.500 (missed)", "at least 1"],
  ]);
});

test("the published workflows are one run of all systems, with a spread and without failures", () => {
  const { systems, workloads, runs, failures } = committed.workflows;
  assert.deepEqual(failures, []);
  assert.ok(runs >= 3);
  assert.deepEqual(
    systems.map(({ name, figures }) => [name, figures[workloads[0]!]?.length]),
    ["maceken", "restate", "dbos", "temporal", "temporal-local", "temporal-default"].map((name) => [name, runs]),
  );
});

test("a figure of a comparison is its rounded median, with its spread", () => {
  assert.equal(withSpread(summarise([5_960, 4_449, 5_051])), "5,100 (4,400 to 6,000)");
  assert.equal(withSpread(summarise([0.996])), "1.0");
  assert.equal(withSpread(summarise([])), "-");
});
