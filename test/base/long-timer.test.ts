/** Goal: a delay beyond the platform's limit is neither cut short nor lost. Method: a second copy of the module, loaded with mocked timers. */
import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { maxTimerMs } from "#maceken/base/duration.js";

test("a long timer fires at its time, can be cancelled in any step, and never fires with Infinity", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  syncBuiltinESMExports();
  const url = `${import.meta.resolve("#maceken/base/timers-node.js")}?mocked`;
  const { LongTimer }: typeof import("#maceken/base/timers-node.js") = await import(url);
  const fired: string[] = [];
  new LongTimer(() => fired.push("long"), 2 * maxTimerMs + 5);
  new LongTimer(() => fired.push("endless"), Infinity);
  const cancelled = new LongTimer(() => fired.push("cancelled"), maxTimerMs + 5);
  t.mock.timers.tick(maxTimerMs);
  cancelled.cancel();
  t.mock.timers.tick(maxTimerMs);
  t.mock.timers.tick(4);
  assert.equal(fired.length, 0);
  t.mock.timers.tick(1);
  assert.deepEqual(fired, ["long"]);
});
