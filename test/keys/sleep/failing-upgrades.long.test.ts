/** Goal: no number of failing upgrades keeps a list closed. Method: many owners wait, and most of their keys fail in turns of their own. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { limitBatches } from "../../lib/batch-size.ts";
import { sleepingFirms, upgraded } from "./firms.ts";
import { shown } from "../../lib/kernel-on-files.ts";

test("a rebuild ends although more upgrades fail for its waiting owners than the node remembers", (t) => {
  const firms = Array.from({ length: 44 }, (_, index) => `f${index}`);
  const { node, deploy, states } = sleepingFirms(
    t,
    Object.fromEntries(firms.map((name) => [name, 26])),
    ["this.rank = code; }", "this.rank = code; if (code < 125) void this.wait(); }"],
    ["peek() {", "async wait() { await this.turn.sleep(1e9); } peek() {"],
  );
  limitBatches();
  deploy(...upgraded("if (this.code < 125) throw new Error('a bug'); this.rank++;"), ["[0]", "[1]"]);
  const outcomes = firms.map((name) => node.ask(`firms.--${name}.lowest`, [1]));
  let steps = 0;
  node.settleUntil(() => ++steps > 10_000 || !states().includes("rebuilt"));
  assert.ok(!states().includes("rebuilt"), "the rebuild has ended");
  node.pass(100);
  assert.deepEqual(
    outcomes.map((outcome) => shown(outcome())),
    firms.map(() => [126]),
  );
});
