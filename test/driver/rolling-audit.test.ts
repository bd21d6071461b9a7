/** Goal: no turn escapes the audit of an idle node. Method: a kernel and a clock of the test's own. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RollingAudit } from "#maceken/driver/rolling-audit.js";

test("a turn that ran during a walk has another walk, also when none follows it", () => {
  let nowMs = 0;
  let next = () => {};
  let slices = 0;
  /** A walk takes two slices. */
  const kernel = { view: { executed: 5, counters: { untrackedWrites: 0 } }, audit: () => ++slices % 2 === 1 };
  const scheduler = {
    nowMs: () => (nowMs += 0.6),
    after: (_: number, action: () => void) => (next = action),
    cancel() {},
  };
  new RollingAudit(kernel as never, { scheduler, orFail: (action: () => void) => action(), step() {} } as never);
  const look = (): number => {
    next();
    return slices;
  };
  assert.equal(look(), 1);
  kernel.view.executed = 6;
  assert.deepEqual([look(), look(), look()], [2, 3, 4]);
  assert.deepEqual([look(), look()], [4, 4], "nothing has run since that walk began");
  kernel.view.executed = 7;
  assert.equal(look(), 5);
});
