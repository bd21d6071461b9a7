/**
 * Goal: the tests run today's product, unless they say that they do not. Method: each call of `app` in the tests, also in a program that is
 * quoted as text, must name `defaults`. The search is tried on planted lines.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { defaultsVersions } from "#maceken/service/defaults.js";
import { repository } from "../lib/consumer-project.ts";
import { newestDefaults, noDefaults, olderDefaults, weightedDefaults } from "../lib/defaults.ts";
import { readDocument } from "../lib/markdown.ts";

const exempt = [
  // These programs were written for a release, or have written its data.
  /^test\/(?:compatibility\/|fixtures\/(?!cinema\/))/,
  // These modules are only compiled.
  /^test\/types\/[\w-]+\.ts$/,
  /^test\/runner\/chosen-defaults\./,
  /node_modules/,
];

const sources = readdirSync(join(repository, "test"), { recursive: true, encoding: "utf8" })
  .map((name) => `test/${name}`.replaceAll("\\", "/"))
  .filter((path) => /\.(?:tsx?|[cm]?js)$/.test(path) && !exempt.some((pattern) => pattern.test(path)));

/** The text up to the parenthesis that closes the first one. */
function callAt(text: string, start: number): string {
  let depth = 0;
  for (let at = start; at < text.length; at++) {
    if (text[at] === "(") depth++;
    if (text[at] === ")") depth--;
    if (text[at] === ")" && depth === 0) return text.slice(start, at + 1);
  }
  return text.slice(start);
}

/** The calls of `app` that have chosen nothing, or that would not follow the next release. */
function unchosenIn(source: string): string[] {
  const text = source.replace(/^\s*(?:\/\/|\/?\*).*$/gm, "");
  // A method named `app` declares no app.
  const starts = text.matchAll(/(?<![\w#$]|(?<!maceken)\.)app(?:<[^()\n]*>)?\((?!\))/g);
  const calls = Array.from(starts, ({ index }) => callAt(text, index));
  return calls.filter((call) => !/\bdefaults\b/.test(call) || call.includes(`"${newestDefaults}"`));
}

test("each app of the tests has chosen its `defaults`", () => {
  assert.ok(sources.length > 500);
  const unchosen = sources.flatMap((path) => unchosenIn(readDocument(path)).map((call) => `${path}: ${call}`));
  assert.deepEqual(unchosen, [], "write `defaults: newestDefaults`, or name an older value (test/lib/defaults.ts)");
});

test("planted apps are found", () => {
  for (const line of [
    'export default app({ version: 1 }).service("defaults", make);',
    "const text = `export default app({ version: ${next()}, ${options} });`;",
    "maceken.app({\n  version: 1,\n});",
    "app<never, null>(options);",
    `app({ version: 1, defaults: "${newestDefaults}" });`,
  ])
    assert.equal(unchosenIn(line).length, 1, line);
  for (const line of [
    "app({ version: next(), defaults: newestDefaults });",
    "app({ version: 1, defaults: noDefaults });",
    'app({ version: 1, defaults: "0.7" });',
    "// app({ version: 1 })",
    "this.#app(version);",
  ])
    assert.deepEqual(unchosenIn(line), [], line);
});

test("the tests know every value, and generators draw the newest one most often", () => {
  assert.deepEqual([...olderDefaults, newestDefaults], [noDefaults, ...defaultsVersions]);
  assert.deepEqual(new Set(weightedDefaults), new Set([noDefaults, ...defaultsVersions]));
  assert.ok(weightedDefaults.filter((each) => each === newestDefaults).length > weightedDefaults.length / 2);
});
