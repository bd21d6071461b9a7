/**
 * `check` finds each mistake in examples/mistakes or names its line, and finds none in the correct apps. Method: each file is
 * checked without options, and the result is compared with the table in the README.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { check, violationInWords } from "#maceken/check/check.js";
import { correctApps, folder, rows, worldOf } from "./mistakes.ts";

test("the table has a row for each of the 30 mistakes", () => {
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
  assert.deepEqual([...rows.map(({ file }) => file), ...correctApps].sort(), files.sort());
  assert.equal(rows.length, 30);
});

for (const { file, checked } of rows) {
  test(`${file}: ${checked}`, async () => {
    const result = check(await worldOf(file));
    const [, code] = /^`(MK_\w+)`$/.exec(checked) ?? [];
    if (code !== undefined) return assert.rejects(result, { code });
    const { verdict, violation, gaps } = await result;
    const [, kind, line] = /^not explored: (\w+), line (\d+)$/.exec(checked) ?? [];
    if (kind === undefined) return assert.equal(violation?.property, checked);
    assert.equal(verdict, "holds with gaps");
    assert.ok(
      gaps.find((gap) => gap.kind === kind)?.places.includes(`${basename(file)}:${line}`),
      JSON.stringify(gaps),
    );
    assert.match(readFileSync(join(folder, file), "utf8").split("\n")[Number(line) - 1]!, /\/\/ here$/);
  });
}

for (const file of correctApps) {
  test(`${file} raises no alarm`, async () => {
    // The closer searches of the till take seconds. The long test runs them whole.
    const isCut = file === "till.ts";
    const { verdict, violation } = await check(await worldOf(file), isCut ? { maxStates: 200 } : {});
    assert.equal(violation, undefined, violation && violationInWords(violation));
    if (!isCut) assert.equal(verdict, file === "desk.ts" ? "holds with gaps" : "holds");
  });
}
