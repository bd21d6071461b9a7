/**
 * Goal: Vitest and Jest never name a line that the test's file does not have. Method: the maps that their plugins return
 * for a file with `await using`, whose lowered form has lines without a source.
 */
import assert from "node:assert/strict";
import { SourceMap } from "node:module";
import { test } from "node:test";
import remapping from "@jridgewell/remapping";
import { transformSync } from "oxc-transform";
import { withoutGaps } from "#maceken/compile/text/map-gaps.js";
import { maceken } from "#maceken/compile/vite-plugin.js";

const source = "export async function run(box: any) {\n  await using system = box.start();\n  box.n = 1;\n}\n";
const earlier = transformSync("a.test.ts", source, { target: "es2022", sourcemap: true });

/** `map` has a place in the source for the start of each line, and the block ends where its last statement is. */
function assertWhole(code: string, map: object): void {
  const { mappings } = remapping(map as never, () => null, { decodedMappings: true });
  const lines = code.trimEnd().split("\n");
  for (const [at, line] of lines.entries()) assert.ok(mappings[at]?.length, `line ${at} has no place: ${line}`);
  const end = lines.findIndex((line) => /await .*\.d\(\)/.test(line));
  assert.equal((new SourceMap(map as never).findEntry(end, 5) as { originalLine: number }).originalLine, 2);
}

test("the map for Jest has no gaps", () => {
  assertWhole(earlier.code, withoutGaps(earlier.map!, earlier.code));
});

test("nor has the one that Vitest makes of ours and Vite's", (context) => {
  process.env["VITEST"] = "true";
  context.after(() => delete process.env["VITEST"]);
  const plugin = maceken();
  plugin.config({});
  const { code, map } = plugin.transform.call({ getCombinedSourcemap: () => earlier.map }, earlier.code, "/a.test.ts")!;
  assertWhole(
    code,
    remapping([map, earlier.map] as never, () => null),
  );
});
