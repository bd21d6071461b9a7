/**
 * Goal: no public type reaches the kernel, so its classes can change without breaking a program. Method: follow the imports of the
 * declarations from every export of the package. A type can only name what its file imports.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { importsOf } from "../lib/source-rules.ts";

const read = (path: string): string => readFileSync(join(repository, path), "utf8");

/** Returns each declaration file that the entries lead to, with the shortest chain of imports. */
function reachedFrom(entries: readonly string[]): Map<string, string> {
  const chains = new Map(entries.map((path) => [path, path]));
  // The loop also visits the files that it adds.
  for (const [path, chain] of chains)
    for (const { specifier } of importsOf({ path, text: read(path) })) {
      const imported = posix.join(path, "..", specifier.replace(/\.[jt]s$/, ".d.ts"));
      if (specifier.startsWith(".") && !chains.has(imported)) chains.set(imported, `${chain} > ${imported}`);
    }
  return chains;
}

/** Of the heap, programs see only how classes and their fields are declared. */
const closed = /^dist\/(?:kernel|turn|protocol|driver|log|heap(?!\/classes))\//;

test("no export leads to a declaration of the kernel, turns, the protocol, the driver, the log or the heap", () => {
  const { exports } = JSON.parse(read("package.json")) as { exports: Record<string, { types?: string }> };
  const entries = Object.values(exports).flatMap(({ types }) => (types === undefined ? [] : [posix.normalize(types)]));
  const chains = reachedFrom(entries);
  assert.ok(chains.has("dist/service/turn-context.d.ts"));
  for (const [path, chain] of chains) assert.doesNotMatch(path, closed, chain);
});

test("the walk finds the kernel behind an internal file", () => {
  const found = [...reachedFrom(["dist/sim/world.d.ts"]).keys()].filter((path) => closed.test(path));
  assert.ok(found.includes("dist/kernel/kernel.d.ts"));
});
