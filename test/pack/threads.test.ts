/**
 * Goal: nobody adds a thread or a child process that no test runs in an installation, and the build finds each spelling of a path
 * of its machine. Method: a search of the sources, and small packages with planted paths.
 */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { startedPrograms } from "./started-programs.ts";

const sources = readdirSync(join(repository, "src"), { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".ts"))
  .map((name) => `src/${name.replaceAll("\\", "/")}`)
  .sort()
  .map((path) => ({ path, text: readFileSync(join(repository, path), "utf8") }));

/** A file is listed once for each match. */
const filesWith = (pattern: RegExp): string[] =>
  sources.flatMap(({ path, text }) => Array.from(text.matchAll(pattern), () => path));

test("threads and processes start in one place each", () => {
  assert.deepEqual(filesWith(/new (?:\w+\.)?Worker\b/g), ["src/system/threads.ts"]);
  // The first one runs `git` and the last one `ps`, which are no programs of the package.
  assert.deepEqual(filesWith(/"node:(?:child_process|cluster)"/g), [
    "src/check/deploy/release-copy.ts",
    "src/cluster/process/child.ts",
    "src/system/processes.ts",
  ]);
  assert.deepEqual(filesWith(/(?:new|extends) Child\b/g), [
    "src/cli/run/dev-process.ts",
    "src/cluster/parts/part-child.ts",
  ]);
});

test("the list of started programs is complete", () => {
  const starts = /(?<!function |#)startThread\(|[^.]register\("|fileURLToPath\(new URL\("\.\/[\w-]+\.js"/g;
  assert.deepEqual(filesWith(starts), Object.keys(startedPrograms));
  const { text } = sources.find(({ path }) => path.endsWith("/part-messages.ts"))!;
  const orders = Array.from(text.matchAll(/readonly do: "(\w+)"/g), ([, order]) => `part-entry.js ${order}`);
  assert.deepEqual(orders.sort(), startedPrograms["src/cli/run/run.ts"]);
});

test("the build finds a path of its machine in each kind of packed file, and in no other", async () => {
  const { findMachinePaths } = (await import(pathToFileURL(join(repository, "scripts/machine-paths.mjs")).href)) as {
    findMachinePaths(root: string): string[];
  };
  const parent = scratchDirectory("paths");
  const root = join(parent, "a clone (2)");
  mkdirSync(join(root, "node_modules"), { recursive: true });
  const planted = {
    "README.md": `Run it in ${root}.`,
    "create-maceken/README.md": `cd ${root}/src`,
    "dist/bundle/commonjs.cjs": JSON.stringify(root.replaceAll("/", "\\")),
    "dist/bundle/drive.js": 'import "C:\\\\build\\\\x.js";',
    "dist/bundle/elsewhere.js": 'import { x } from "/opt/x.js";',
    "dist/bundle/index.js.map": JSON.stringify({ sources: [`../..${root}/src/index.ts`] }),
    "dist/bundle/start.code": `\0\u0001${root}\0`,
    "dist/bundle/url.js": `new URL("${pathToFileURL(root)}/dist/x.js");`,
    "dist/node/node.d.ts": `export type X = import("${root}/node_modules/x").X;`,
    "examples/shop/shop.ts": `// ${root}`,
  };
  writeFiles(root, {
    ...planted,
    "package.json": readFileSync(join(repository, "package.json"), "utf8").replace("examples/chord", "examples/shop"),
    "create-maceken/page/page.js": 'import { client } from "/maceken/browser.js";',
    "dist/bundle/clean.js": 'import "./url.js"; fetch("/metrics");',
    "dist/node/node.js.map": root,
    "docs/internals/log.md": root,
    "examples/conduit/data/lock": root,
  });
  const found = findMachinePaths(root).map((line) => line.split(": ")[0]);
  assert.deepEqual(found.sort(), Object.keys(planted));
});
