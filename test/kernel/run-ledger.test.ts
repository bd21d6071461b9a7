/** Goal: what a node remembers of the inputs that ended its processes is bounded. Method: the ledger alone. */
import assert from "node:assert/strict";
import { it } from "node:test";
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
