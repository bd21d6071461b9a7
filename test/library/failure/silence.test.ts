/**
 * Goal: nobody is taken for gone before its time, everybody is soon after it, and one's own absence is held against nobody. Method: random
 * histories of nodes against the times at which they were heard.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Silence } from "maceken/services";
import fc from "../../lib/fast-check.ts";

const intervalMs = 10;

test("verdicts come after the timeout and at most two intervals later, once in a silence; one question after an interval", async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 60 }),
      fc.array(fc.integer({ min: 0, max: 500 }), { maxLength: 12 }),
      (timeoutMs, times) => {
        const silence = new Silence<string>({ intervalMs, timeoutMs });
        const heard = [...times].sort((a, b) => a - b);
        let lastMs = 0;
        let [asked, gone] = [false, false];
        for (let nowMs = 1; nowMs <= 600; nowMs++) {
          if (heard.includes(nowMs)) {
            assert.equal(silence.heard("ann"), gone, "it says whether a verdict was wrong");
            [lastMs, asked, gone] = [nowMs, false, false];
          }
          if (nowMs % intervalMs !== 0) continue;
          const told = silence.tick(["ann"]);
          const silentMs = nowMs - lastMs;
          if (told.silent.length > 0) assert.ok(!asked && silentMs >= intervalMs, `asked after ${silentMs}`);
          if (told.gone.length > 0) assert.ok(!gone && silentMs >= timeoutMs, `gone after ${silentMs}`);
          asked ||= told.silent.length > 0;
          gone ||= told.gone.length > 0;
          assert.ok(gone || silentMs < timeoutMs + 2 * intervalMs, `not gone after ${silentMs}`);
          assert.ok(asked || gone || silentMs < 2 * intervalMs, `not asked after ${silentMs}`);
        }
      },
    ),
  );
});

test("only those that matter now are counted", () => {
  const silence = new Silence<string>({ intervalMs, timeoutMs: 2 * intervalMs });
  silence.tick(["ann", "ben"]);
  assert.deepEqual(silence.tick(["ann"]), { silent: ["ann"], gone: [] });
  assert.deepEqual(silence.tick(["ann", "ben"]), { silent: [], gone: ["ann"] });
  assert.deepEqual(silence.tick(["ann", "ben"]), { silent: ["ben"], gone: [] });
});
