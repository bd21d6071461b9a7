/** Goal: the benchmarks measure what a new user gets. Method: their sources are searched. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { readDocument } from "../lib/markdown.ts";

function sourcesIn(folder: string): string[] {
  return readdirSync(join(repository, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return /^(?:\.|node_modules$)/.test(entry.name) ? [] : sourcesIn(path);
    return path.endsWith(".ts") ? path : [];
  });
}

const sources = sourcesIn("bench").map((path) => ({ path, text: readDocument(path) }));

test("the programs with an app or a node import nothing that only the repository has", () => {
  const others = sources.filter(({ text }) => /\b(?:app|startNode)\(\{/.test(text) && text.includes('"#maceken/'));
  // This program counts the instructions of a kernel without a node.
  assert.deepEqual(
    others.map(({ path }) => path),
    ["bench/nodes/turns.ts"],
  );
});
