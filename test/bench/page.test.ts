/**
 * Goal: the figures that people read are those that were measured. Method: write the page of results again from the committed JSON, and
 * look for the same figures where other pages quote them.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { round } from "../../bench/lib/report.ts";
import { benchmarks, compared, readCommitted, resultsPage } from "../../bench/lib/results-page.ts";
import { medianOf } from "../../bench/peers/results.ts";
import { readDocument } from "../lib/markdown.ts";

const committed = readCommitted();
const { peers, suite } = committed;

function rateOf(system: string, workload: keyof typeof compared): string {
  return round(medianOf(peers, system, compared[workload]));
}

test("the page of results is what `npm run bench:page` writes", () => {
  assert.equal(readFileSync(new URL("results.md", benchmarks), "utf8"), resultsPage(committed));
});

test("the guide's comparison has every system, with its figures", () => {
  const rows = readDocument("docs/guide/when-to-use.md")
    .split("\n")
    .filter((line) => line.startsWith("| "))
    .map((line) => line.split("|").map((cell) => cell.trim()));
  const rowOf = (head: string): readonly string[] => rows.find(([, first]) => first === head)!;
  const columns = ["maceken", "", "restate", "dbos", "workerd", "outbox"];
  for (const [workload, head] of [
    ["counter", "**HTTP requests a second**"],
    ["messages", "**messages a second**"],
  ] as const)
    assert.deepEqual(
      rowOf(head).slice(2, -1),
      columns.map((name) => (name === "" ? "not measured" : rateOf(name, workload))),
    );
  for (const [name, head] of [
    ["bullmq", "BullMQ on Redis (at least once)"],
    ["outbox-batched", "outbox on PostgreSQL, up to 200 messages a commit"],
  ] as const)
    assert.deepEqual(rowOf(head).slice(2, -1), [rateOf(name, "counter"), rateOf(name, "messages")]);
  assert.equal(peers.systems.length, 7);
});

const roundedDown = (ratio: number): number => (ratio < 10 ? Math.floor(ratio * 10) / 10 : Math.floor(ratio));

test("README.md quotes the suite, and the ratios of the comparison", () => {
  const [section = ""] = /^## How fast\n[^#]*/m.exec(readDocument("README.md")) ?? [];
  const turns = suite.figures.find(({ name }) => name === "bounce-100.turns")!;
  assert.ok(section.includes(` ${round(turns.median)} `), section);
  const leadOver = (name: string) =>
    medianOf(peers, "maceken", compared.messages) / medianOf(peers, name, compared.messages);
  for (const name of ["outbox-batched", "workerd"])
    assert.ok(section.includes(` ${roundedDown(leadOver(name))} times`), `${name}: ${leadOver(name)}`);
});

test("the summary quotes the suite", () => {
  const summary = readDocument("docs/benchmarks/README.md");
  const medians = new Map(suite.figures.map(({ name, median }) => [name, median]));
  for (const [name, unit] of [
    ["bounce-100.turns", "durable turns a second"],
    ["bounce-1000.turns", "durable turns a second"],
    ["counter-http.requests", "requests a second"],
  ] as const)
    assert.ok(summary.includes(`${round(medians.get(name)!)} ${unit}`), name);
});
