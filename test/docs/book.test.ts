/**
 * Goal: the pages for contributors stay true and short: the files, metrics and packages that they name exist, and the compiler emits what they
 * show. Method: what stands in their code spans and blocks is compared with the repository, and each comparison is tried on a planted mistake.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseSync } from "oxc-parser";
import { makeDurable } from "#maceken/compile/awaits/async-functions.js";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import type { Node } from "#maceken/compile/text/ast.js";
import { repository } from "../lib/consumer-project.ts";
import { codeBlocks, documents, readDocument } from "../lib/markdown.ts";

const internals = documents().filter((name) => name.startsWith("docs/internals/"));
const contributing = readDocument("CONTRIBUTING.md");

function spans(markdown: string, pattern: RegExp): string[] {
  const prose = markdown.replace(/^```[^]*?^```/gm, "");
  return [...prose.matchAll(/`([^`\n]+)`|\*\*([^*\n]+)\*\*/g)]
    .map(([, code, bold]) => code ?? bold!)
    .filter((text) => pattern.test(text));
}

/** Files that a contributor or a command creates. */
const made = new Set(["scratch.ts", "build/site/", "build/long-tier/"]);

/** The files and folders that a page names and that are in none of these folders. */
function missingPaths(markdown: string, folders: readonly string[]): string[] {
  return spans(markdown, /^\w[\w./-]*(?:\/|\.(?:tsx?|mjs|json|py|md|html))$/).filter(
    (path) => !made.has(path) && !folders.some((folder) => existsSync(join(repository, folder, path))),
  );
}

test("paths begin below src/ or at the top, and exist", () => {
  const top = ["src", "."];
  for (const name of internals) assert.deepEqual(missingPaths(readDocument(name), top), [], name);
  assert.deepEqual(missingPaths(contributing, [...top, "test"]), []);
  assert.deepEqual(missingPaths("`kernel/kernel.ts` `kernel.ts` **kernel/no.ts** `no/` `test/lib/` `a.b`", top), [
    "kernel.ts",
    "kernel/no.ts",
    "no/",
  ]);
});

test("paths in ARCHITECTURE.md exist, also those that begin within a room", () => {
  const folders = readdirSync(join(repository, "src"), { recursive: true, encoding: "utf8" })
    .filter((name) => !name.includes("."))
    .map((name) => join("src", name));
  assert.deepEqual(missingPaths(readDocument("ARCHITECTURE.md"), ["src", ".", ...folders]), []);
});

test("metrics and error codes exist", () => {
  const metrics = readDocument("docs/reference/metrics.md");
  const unknown = (markdown: string): string[] => [
    ...spans(markdown, /^maceken_\w+$/).filter((name) => !new RegExp(`\`${name}(?:_bucket)?[{\`]`).test(metrics)),
    ...spans(markdown, /^MK_\w+$/).filter((code) => !existsSync(join(repository, `docs/errors/${code}.md`))),
  ];
  for (const name of internals) assert.deepEqual(unknown(readDocument(name)), [], name);
  assert.deepEqual(unknown("`maceken_turn` `maceken_timers` `MK_NO` `MK_PARKED`"), ["maceken_turn", "MK_NO"]);
});

test("dependencies.md gives a reason for each dependency, and for no other package", () => {
  const { dependencies, peerDependencies, devDependencies } = JSON.parse(readDocument("package.json"));
  const section = readDocument("docs/internals/dependencies.md");
  const named = [...section.matchAll(/^\| ([^|]+) \|/gm)].flatMap(([, cell]) => spans(cell!, /./));
  assert.deepEqual(named.sort(), Object.keys({ ...dependencies, ...peerDependencies, ...devDependencies }).sort());
});

test("each page ends with its reasons", () => {
  for (const name of internals.filter((each) => each !== "docs/internals/README.md"))
    assert.equal(
      readDocument(name)
        .match(/^## .*/gm)!
        .at(-1),
      "## Why",
      name,
    );
});

test("the compiler emits the forms in the table of compiler.md", () => {
  const rows = [...readDocument("docs/internals/compiler.md").matchAll(/^\| `(.+)` \| `(.+)` \|$/gm)];
  assert.ok(rows.length >= 7);
  for (const [, written, shown] of rows) {
    const code = `async function f(o, i, v, x, a, at, list, name, push) {\n${written};\n}`;
    const compiled = compileModule({ code, filename: "shop.js", format: "module", classPath: "shop" });
    assert.equal(compiled.code.split("\n")[1], `${shown};`);
  }
});

test("the compiler makes of an async method what durable-await.md shows", () => {
  const [code, shown] = codeBlocks(readDocument("docs/internals/durable-await.md")).map(({ text }) => text) as [
    string,
    string,
  ];
  const compiled = makeDurable({
    code,
    program: parseSync("shop.js", code).program as unknown as Node,
    classPath: "shop",
    lineOf: (at) => code.slice(0, at).split("\n").length,
  })!;
  const dense = (text: string): string => text.replace(/\/\/.*|\s/g, "");
  const shortened = compiled.code.replace(/(?<=\$W1=\(\)=>)\[".*?\}"\];/, '["…", "…"];');
  assert.equal(dense(shown), dense(shortened.replaceAll("__macekenBarrier.d", () => "$d")));
});
