/**
 * Goal: the figures that people read are those that were measured. Method: write the page of results and the figures of other pages again
 * from the committed JSON, and compare.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withSpread } from "../../bench/lib/report.ts";
import { readCommitted, resultsPage } from "../../bench/lib/results-page.ts";
import { summarise } from "../../bench/lib/statistics.ts";
import { passagesOf, withPassage } from "../../bench/passages.ts";
import { readDocument } from "../lib/markdown.ts";

const committed = readCommitted();

test("the page of results is what `npm run bench -- page` writes", () => {
  assert.equal(readDocument("docs/benchmarks/results.md"), resultsPage(committed));
});

for (const [path, passage] of Object.entries(passagesOf(committed)))
  test(`the figures in ${path} are what \`npm run bench -- page\` writes`, () => {
    const page = readDocument(path);
    assert.equal(page, withPassage(page, passage));
    assert.ok(!withPassage(page, "other figures").includes(passage));
  });

test("a page that has lost its comments is an error", () => {
  assert.throws(() => withPassage("# A page\n", "figures"), /the page must have/);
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
