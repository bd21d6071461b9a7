/** Goal: a step that moves and changes is refused only from 0.7 on, and gets a note elsewhere. Method: the edits in changed-steps.ts. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { changedSteps, shop, verdictOf } from "./changed-steps.ts";
import { withoutActions } from "./older-frames.ts";

for (const [index, [before, after, verdict, older]] of changedSteps.entries())
  it(`${before} becomes ${after}`, () => {
    const sleeps = index % 2 === 1;
    const lenient = verdict === "fine" ? "fine" : "note";
    const earlier = { options: 'defaults: "0.6"' };
    assert.deepEqual(
      {
        earlierDefaults: verdictOf(shop(before, earlier), shop(after, earlier), sleeps),
        takeBack: verdictOf(shop(before), shop(after, { takesBack: true }), sleeps),
        olderCall: verdictOf(shop(before, { compiled: withoutActions }), shop(after), sleeps),
      },
      { earlierDefaults: lenient, takeBack: lenient, olderCall: older ?? lenient },
    );
  });
