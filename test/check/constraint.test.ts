/**
 * Goal: a constraint that cuts runs makes a verdict "incomplete" only if it leaves a property about whole runs undecided.
 * Method: a counter that grows for ever and is cut at 5, with each kind of property.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  always,
  call,
  check,
  eventually,
  eventuallyAlways,
  everyStep,
  leadsTo,
  sometimes,
  world,
  type CheckResult,
  type Verdict,
  type WorldOptions,
  type WorldView,
} from "#maceken/check/check.js";
import { app } from "#maceken/index.js";
import { script, Scripted } from "../lib/services.ts";

const grow: number = script((self, limit: number) => {
  if (++self.kept < limit) self.turn.send(self.run, grow, limit);
});
const size = (view: WorldView): number => view.service<Scripted<number>>("a/it")!.kept;

function checkCounter(properties: WorldOptions["properties"], limit = Infinity): Promise<CheckResult> {
  return check(
    world({
      nodes: { a: app({ version: 1 }).service("it", () => new Scripted(0)) },
      clients: { x: [call<Scripted>("a/it").run(grow, limit)] },
      constraint: (view) => size(view) < 5,
      properties,
    }),
  );
}

const isPositive = (view: WorldView): boolean => size(view) > 0;
const cases: readonly [NonNullable<WorldOptions["properties"]>[number], Verdict][] = [
  [always("always", (view) => size(view) >= 0), "holds with gaps"],
  [sometimes("sometimes", isPositive), "holds with gaps"],
  [everyStep("everyStep", size, (before, after) => after >= before), "holds with gaps"],
  [eventually("eventually, true before the cut", (view) => size(view) === 2), "holds with gaps"],
  [eventually("eventually, true at the cut", (view) => size(view) === 5), "holds with gaps"],
  [eventually("eventually, true only after the cut", (view) => size(view) === 6), "incomplete"],
  [eventuallyAlways("eventuallyAlways", isPositive), "incomplete"],
  [leadsTo("leadsTo", (view) => size(view) === 0, isPositive), "incomplete"],
];

for (const [property, expected] of cases)
  test(`with runs that are cut, the verdict for "${property.name}" is "${expected}"`, async () => {
    const { verdict, end, gaps } = await checkCounter([property]);
    assert.deepEqual([verdict, end, gaps.map(({ kind }) => kind)], [expected, "complete", ["constraint"]]);
    const words = expected === "incomplete" ? `undecided: ${property.name}` : "within the constraint";
    assert.ok(gaps[0]!.what.includes(words), gaps[0]!.what);
  });

test("a constraint that cuts no run leaves no property undecided", async () => {
  const { verdict } = await checkCounter([eventuallyAlways("positive", isPositive)], 3);
  assert.equal(verdict, "holds");
});
