/** Goal: a search that is interrupted at any instruction still gives its result. Method: a step that never ends, beyond the time limit. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SearchWatch } from "#maceken/check/search/search-watch.js";

const ignore = () => undefined;

function readBrokenTable() {
  throw new TypeError("the table is half updated");
}

test("after an interruption inside a step, the explanation runs, and may fail", async (context) => {
  const watch = new SearchWatch({ maxSeconds: 0.05 });
  const endlessStep = () => {
    for (;;) performance.now();
  };
  assert.equal(await watch.run(endlessStep, ignore), "stopped");
  const explain = context.mock.fn(readBrokenTable);
  watch.briefly(explain);
  assert.equal(explain.mock.callCount(), 1);
});

test("after a stop between two steps, an error of the explanation is a bug", async () => {
  const watch = new SearchWatch({ signal: { aborted: true } });
  assert.equal(await watch.run(ignore, ignore), "stopped");
  assert.throws(() => watch.briefly(readBrokenTable), /half updated/);
});
