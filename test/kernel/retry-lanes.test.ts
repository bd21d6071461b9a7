/** Goal: the tries of a failing message are its own, although a channel that begins again uses its number again. Method: simulated nodes. */
import assert from "node:assert/strict";
import { it } from "node:test";
import type { Messages } from "#maceken/index.js";
import { TestWorld } from "../lib/test-world.ts";
import { appOf, FaultyCounter, Relay } from "../lib/services.ts";

let failures = 0;
class Flaky extends FaultyCounter {
  static override readonly messages: Messages<Flaky> = { ...FaultyCounter.messages, failOnce: true };
  failOnce(): void {
    if (failures++ === 0) this.fail();
    this.add();
  }
}

it("the first message after a peer was forgotten has its own tries", () => {
  const test = new TestWorld();
  const a = test.node("a", appOf({ flaky: Flaky }), ["b"]);
  const b = test.node("b", appOf({ relay: Relay }), ["a"]);
  test.pass(200);
  b.call("relay.tell", ["a/flaky.fail"]);
  test.pass(300);
  assert.equal(a.kernel.counters.failures, 3, "it waits for its last try");
  test.world.operate(a.node, { kind: "forgetPeer", peer: "b" });
  test.pass(400);
  b.ask("relay.tell", ["a/flaky.failOnce"]);
  test.pass(5_000);
  assert.equal(a.service<Flaky>("flaky").count, 1);
});
