/** Goal: the twins' judges notice faults, and allow only what the guarantees allow. Method: invented observations, and the text of the guarantees. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { allowedDifferences, type Observation } from "./differences.ts";
import { findDifference } from "./judge.ts";
import { Model } from "./model.ts";
import type { Script } from "./program.ts";
import { Referee } from "./referee.ts";

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), "utf8");

function seen(line: string, rest: Partial<Observation> = {}): Observation[] {
  return [{ tick: 0, what: "answers", lines: [line], expected: [line], isAfterFailedUpgrade: false, ...rest }];
}

function modelAfter(body: Script): Model {
  const model = new Model({ seed: 1, watched: [], history: [] });
  model.deliver("turn", { to: "a/items/1", via: "make", body });
  return model;
}

const caught = (to: string, ...body: Script): Script => [
  { op: "try", body: [{ op: "make", to, body: [...body, { op: "refuse" }] }] },
];

test("the allowed differences are the exceptions that the guarantees list for keys that sleep", () => {
  const section = read("../../../docs/reference/guarantees.md").split("## Keys that sleep")[1]!.split("\n#")[0]!;
  const items = section.split("\n").filter((line) => line.startsWith("- "));
  assert.deepEqual(
    items.map((item) => /\*\*(.+?)[.,:]?\*\*/.exec(item)?.[1]),
    Object.keys(allowedDifferences),
  );
});

test("the model and the judge import nothing of MaceKen", () => {
  const files = new Set(["./model.ts", "./judge.ts"]);
  for (const file of files)
    for (const [, imported] of read(file).matchAll(/^import (?!type )[^;]*"(.+)";/gm)) {
      assert.match(imported!, /^\.\/[\w-]+\.ts$/, file);
      files.add(imported!);
    }
  assert.ok(files.has("./interpreter.ts"));
});

test("a twin may differ from the awake one only by a restart or after a failed upgrade", () => {
  const awake = seen("count 1");
  assert.equal(findDifference(awake, awake), undefined);
  assert.match(findDifference(seen("count 2"), awake)!.rule, /awake/);
  assert.match(findDifference(seen("error A // one text"), seen("error A // another"))!.rule, /awake/);
  assert.equal(findDifference(seen("count 2", { expected: undefined }), awake), undefined);
  assert.equal(findDifference(seen("count 2", { isAfterFailedUpgrade: true }), awake), undefined);
});

test("the model judges twins that agree, also after a failed upgrade", () => {
  for (const expected of [[], ["count 2"], ["count 1", "count 1"]]) {
    const observations = seen("count 1", { expected, isAfterFailedUpgrade: true });
    assert.match(findDifference(observations, observations)!.rule, /model/);
  }
});

test("in the model, a failed call leaves no trace, and lists show a call back", () => {
  const model = modelAfter([
    ...caught("/items/2", { op: "effect" }, { op: "call", to: "back", body: [{ op: "set", n: 6 }] }),
    { op: "call", to: "back", body: [{ op: "add" }] },
    { op: "count", n: 1 },
  ]);
  assert.deepEqual(model.globalRows(), ["a/items/1=1"]);
  assert.deepEqual(
    model.outputs.map((lines) => lines.at(-1)),
    ["count in a/items/1: 1"],
  );
});

test("a handler may run twice only after a failed call that cannot be rolled back in place", () => {
  const complaintsAfter = (body: Script): number => {
    const referee = new Referee(modelAfter(body));
    referee.begins("turn");
    referee.begins("turn");
    return referee.violations.length;
  };
  assert.equal(complaintsAfter(caught("/items/2", { op: "delete" })), 1);
  assert.equal(complaintsAfter(caught("back", { op: "delete" })), 0);
});
