/** Goal: the benchmarks measure what a new user gets. Method: their sources are searched. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { defaultsVersions } from "#maceken/service/defaults.js";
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

test("every app of a benchmark has the newest defaults", () => {
  const apps = sources.flatMap(({ path, text }) =>
    (text.match(/\bapp\([^)]*\)/g) ?? []).map((call) => ({ path, call })),
  );
  assert.ok(apps.length > 10);
  const others = apps.filter(({ call }) => !call.includes(`defaults: "${defaultsVersions.at(-1)}"`));
  // This program compares two values.
  assert.deepEqual(
    others.map(({ path }) => path),
    ["bench/programs/kept-messages.ts"],
  );
});

test("the programs with an app or a node import nothing that only the repository has", () => {
  const others = sources.filter(({ text }) => /\b(?:app|startNode)\(\{/.test(text) && text.includes('"#maceken/'));
  // This program counts the instructions of a kernel without a node.
  assert.deepEqual(
    others.map(({ path }) => path),
    ["bench/nodes/turns.ts"],
  );
});
