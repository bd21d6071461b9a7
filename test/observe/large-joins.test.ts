/** Goal: an operator sees how far a call is that waits for many answers, and not a list of them. Method: a simulated node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, Service, type Messages } from "#maceken/index.js";
import { waitText } from "#maceken/observe/format/phrase.js";
import { suspendedCallReports, suspendedCallText } from "#maceken/observe/state/suspended.js";
import { TestWorld } from "../lib/test-world.ts";

class Poll extends Service {
  static readonly messages: Messages<Poll> = { ask: true };
  async ask(count: number, answered: number) {
    const votes = Array.from({ length: count }, () => this.turn.event<number>());
    for (const vote of votes.slice(0, answered)) vote.resolve(1);
    await Promise.all(votes);
  }
}

test("a large join is described by its total, and a small one by what it waits for", () => {
  const world = new TestWorld();
  const node = world.node(
    "a",
    app({ version: 1 }).service("poll", () => new Poll()),
  );
  node.ask("poll.ask", [1_500, 300]);
  node.ask("poll.ask", [2, 1]);
  world.pass(10);
  const { calls } = suspendedCallReports(node.kernel.state, 10);
  assert.match(suspendedCallText(calls[0]!), /waits for 1,200 of 1,500 answers, such as an event\n/);
  assert.deepEqual(
    calls.map(({ waitsFor, join }) => waitText(waitsFor, join)),
    ["1,200 of 1,500 answers, such as an event", "an event"],
  );
});
