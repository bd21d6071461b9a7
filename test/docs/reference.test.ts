/**
 * Goal: every public name, command, option, metric and error code is in the reference, with what is true of it today. Method: write the pages again and
 * compare; and look for everything that a release offered (test/compatibility), which was listed by other means.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { referencePages } from "../../scripts/reference/pages.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { repository } from "../lib/consumer-project.ts";
import { documents, readDocument } from "../lib/markdown.ts";
import { promisedOf } from "../compatibility/removed-surface.ts";

const pages = await referencePages();
const notGenerated = [
  "argument-types.md",
  "builds.md",
  "checker.md",
  "guarantees.md",
  "http.md",
  "memory.md",
  "processes.md",
  "rebuilds.md",
  "select.md",
  "tables.md",
];

test("the pages are those that `npm run reference` writes", () => {
  assert.deepEqual(readdirSync(join(repository, "docs/reference")).sort(), [...pages.keys(), ...notGenerated].sort());
  for (const [name, text] of pages) {
    assert.equal(readDocument(`docs/reference/${name}`), text, `docs/reference/${name} is old: npm run reference`);
  }
});

/** Where the reference has to have a line of a release's list. Undefined for what has no page, such as members of types and fields of `--json`. */
function placeOf(line: string): { readonly text: string; readonly word: string } | undefined {
  const page = (name: string): string => pages.get(name)!;
  const [, name] = /^maceken[/\w]*: (\w+)$/.exec(line) ?? [];
  if (name !== undefined && name !== "default") return { text: page("api.md"), word: `\`${name}\`` };
  const [, command, option] = /^maceken (\w+)(?: (--[\w-]+))?$/.exec(line) ?? [];
  if (command !== undefined) {
    const sections = page("commands.md").split("\n## ");
    const text = sections.find((section) => section.startsWith(`maceken ${command}\n`)) ?? "";
    return { text, word: option ?? command };
  }
  const [, metric] = /^metric (\w+) /.exec(line) ?? [];
  if (metric !== undefined) return { text: page("metrics.md"), word: `\`${metric}` };
  return line.startsWith("MK_") ? { text: page("errors.md"), word: `[${line}]` } : undefined;
}

test("everything that the last release offered is there", () => {
  const released = promisedOf(lastRelease().surface());
  const looked = released.filter((line) => placeOf(line) !== undefined);
  assert.ok(
    ["maceken: startNode", "maceken run --peer", "metric maceken_timers gauge", "MK_PARKED"].every((line) =>
      looked.includes(line),
    ),
  );
  assert.deepEqual(
    looked.filter((line) => !placeOf(line)!.text.includes(placeOf(line)!.word)),
    [],
  );
});

test("other pages name only metrics that exist", () => {
  const tablesInPostgreSQL = [
    "commands",
    "effects",
    "files",
    "machines",
    "messages",
    "nodes",
    "parts",
    "pieces",
    "places",
    "versions",
    "views",
  ].map((name) => `maceken_${name}`);
  const namesIn = (page: string): string[] =>
    [...readDocument(page).matchAll(/`(maceken_\w+)/g)].map(([, name]) => name!);
  const named = documents().flatMap(namesIn);
  assert.ok(named.includes("maceken_dead_letters"));
  assert.deepEqual(
    named.filter((name) => !tablesInPostgreSQL.includes(name) && !pages.get("metrics.md")!.includes(`\`${name}`)),
    [],
  );
});
