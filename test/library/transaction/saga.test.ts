/**
 * Goal: a saga ends with all of its steps done, or with all undone that were. Method: every order of turns of journeys whose providers refuse by
 * chance, with steps one after the other and together, time limits that pass at any time, and providers who refuse to cancel.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check, violationInWords } from "maceken/check";
import { journeyWorld, type JourneyWorldOptions } from "./journey-world.ts";

const worlds: Readonly<Record<string, JourneyWorldOptions>> = {
  "three steps, one after the other": {
    route: ["air", "inn", "cars"],
    orders: { ann: "home" },
    giveUpAfterMs: Infinity,
  },
  "two at once": { route: ["air", "inn"], orders: { ann: "home", ben: "office" }, giveUpAfterMs: Infinity },
  "steps that are run together": { route: ["air", ["inn", "cars"]], orders: { ann: "home" }, giveUpAfterMs: Infinity },
  "a time limit that passes at any time": { route: ["air", "inn"], orders: { ann: "home" } },
  "who refuses to cancel is asked again": {
    route: ["air", "inn", "cars"],
    orders: { ann: "home" },
    giveUpAfterMs: Infinity,
    isMoody: true,
  },
};

for (const [name, options] of Object.entries(worlds)) {
  test(name, async (t) => {
    const { end, violation, states, seconds } = await check(journeyWorld(options));
    assert.equal(end, "complete", violation && violationInWords(violation));
    t.diagnostic(`${states} states in ${seconds.toFixed(1)} s`);
  });
}

test("a step that nobody undoes is found", async () => {
  const { violation } = await check(
    journeyWorld({ route: ["air", "inn"], orders: { ann: "home" }, giveUpAfterMs: Infinity, forgotten: "air" }),
  );
  assert.match(violation?.what ?? "", /stays at home, and air says otherwise/);
});
