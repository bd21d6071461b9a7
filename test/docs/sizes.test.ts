/**
 * Goal: the samples of the manual fit into the column of the site. Method: columns are counted, in the pages and in planted
 * mistakes.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { codeBlocks, readDocument } from "../lib/markdown.ts";

const pagesIn = (folder: string): string[] =>
  readdirSync(join(repository, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".md") && !name.includes("node_modules"))
    .map((name) => `${folder}/${name}`);

/** Blocks marked `text` are recorded output, which may be wider than the column. */
const wideLines = (markdown: string): string[] =>
  codeBlocks(markdown)
    .filter(({ language }) => language !== "text")
    .flatMap(({ text }) => text.split("\n"))
    .filter((line) => [...line].length > 78);

test("no line of a sample has more than 78 characters", () => {
  // Samples on the pages for contributors may scroll sideways.
  const pages = ["README.md", "CHANGELOG.md", ...pagesIn("docs"), ...pagesIn("examples")].filter(
    (page) => !page.startsWith("docs/internals/"),
  );
  assert.ok(pages.length > 100);
  assert.deepEqual(
    pages.flatMap((page) => wideLines(readDocument(page)).map((line) => `${page}: ${line}`)),
    [],
  );
});

test("the page on teams has at most 2,000 words", () => {
  assert.ok(readDocument("docs/guide/teams.md").match(/\S+/g)!.length <= 2_000);
});

test("planted mistakes are found", () => {
  const [fits, wide] = ["…".repeat(78), "x".repeat(79)];
  const block = (language: string): string => `${wide}\n\`\`\`${language}\n${fits}\n${wide}\n\`\`\`\n`;
  assert.deepEqual(wideLines(block("ts") + block("") + block("text")), [wide, wide]);
});
