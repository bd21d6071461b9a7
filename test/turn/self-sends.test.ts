/** Messages of a node to itself that nobody waits for: one turn each, none for their answer; an error is noted all the same. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { app, Rejection } from "#maceken/index.js";
import { TestWorld } from "../lib/test-world.ts";
import { script, Scripted } from "../lib/services.ts";

const countDown: number = script((self, steps: number) => {
  if (steps > 0) self.turn.send(self.run, countDown, steps - 1);
  self.kept++;
});
const seven = script(() => 7);
const keepReply = script((self) => void (self.kept = self.turn.send(self.run, seven)));
const keepValue = script((self, outcome) => void (self.kept = outcome.value));
const useReply = script((self) => {
  self.turn.when(self.kept, self.onOutcome, keepValue);
  self.kept = null;
});
const refuse = script(() => {
  throw new Rejection("not now");
});
const loneApp = app({ version: 1 }).service("lone", () => new Scripted(0));

it("a message to oneself costs one turn, and one to a stored reply two", () => {
  const a = new TestWorld().node("a", loneApp);
  a.test.pass(50);
  const turnsOf = (...args: unknown[]): number => {
    const { executed } = a.kernel;
    a.value("lone.run", ...args);
    return a.kernel.executed - executed;
  };
  assert.equal(turnsOf(countDown, 10), 11);
  assert.equal(a.service<Scripted>("lone").kept, 11);
  assert.equal(turnsOf(keepReply), 3);
  a.restart();
  a.value("lone.run", useReply);
  assert.equal(a.service<Scripted>("lone").kept, 7);
  assert.equal(a.kernel.state.local.size, 0);
});

it("the error of one that nobody waits for is noted", () => {
  const a = new TestWorld().node("a", loneApp);
  a.test.pass(50);
  a.value(
    "lone.run",
    script((self) => void self.turn.send(self.run, refuse)),
  );
  assert.ok(
    a.node.notes.some((note) => /failed, and no caller waits.*not now/.test(note.message)),
    JSON.stringify(a.node.notes),
  );
});
