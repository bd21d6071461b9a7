/** Goal: a step that moves and changes gets only a note in a take-back, and in a call stored without its actions. Method: the edits in changed-steps.ts. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { changedSteps, shop, verdictOf } from "./changed-steps.ts";
import { withoutActions } from "./older-frames.ts";

for (const [index, [before, after, verdict, older]] of changedSteps.entries())
  it(`${before} becomes ${after}`, () => {
    const sleeps = index % 2 === 1;
    const lenient = verdict === "fine" ? "fine" : "note";
    assert.deepEqual(
      {
        takeBack: verdictOf(shop(before), shop(after, { takesBack: true }), sleeps),
        olderCall: verdictOf(shop(before, { compiled: withoutActions }), shop(after), sleeps),
      },
      { takeBack: lenient, olderCall: older ?? lenient },
    );
  });
