/** Goal: only short runs in a row count as a crash loop, and what a node remembers of deadly inputs is bounded. Method: the ledger alone. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { longRunMs } from "#maceken/kernel/contract/crash-note.js";
import { RunLedger } from "#maceken/kernel/records/run-ledger.js";

it("an input that ended a process and never comes again is forgotten behind a thousand others", () => {
  const ledger = new RunLedger();
  for (let i = 0; i <= 1_000; i++) {
    ledger.note({ kind: "attempt", attempt: { input: `message ${i}`, handler: "hub.hear" } }, i, i);
    ledger.note({ kind: "began", counts: true }, i, i);
  }
  assert.deepEqual(
    [ledger.deaths.size, ledger.deaths.has("message 0"), ledger.deaths.get("message 1000")],
    [1_000, false, 1],
  );
});

const histories: [what: string, runsMs: number[], uncleanStops: number][] = [
  ["short runs add up", [10, 10, longRunMs - 1], 3],
  ["a long run begins the count again", [10, 10, longRunMs], 1],
  ["short runs after a long one add up again", [10, longRunMs, 10], 2],
];

for (const [what, runsMs, uncleanStops] of histories)
  it(`unclean stops: ${what}`, () => {
    const ledger = new RunLedger();
    let now = 0;
    for (const runMs of runsMs) {
      const lastRecordAt = now + runMs;
      // The time for which the node is down does not count.
      now = lastRecordAt + 2 * longRunMs;
      ledger.note({ kind: "began", counts: false }, now, lastRecordAt);
    }
    assert.equal(ledger.uncleanStops, uncleanStops);
  });
