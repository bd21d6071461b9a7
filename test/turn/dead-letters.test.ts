/**
 * Goal: whatever was parked is kept whole and can run again: requests of peers, messages to itself, timers, continuations; a letter that
 * cannot run stays. Method: handlers that fail until they are mended, on simulated nodes, with restarts in between.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { app, ref } from "#maceken/index.js";
import type { Operation } from "#maceken/kernel/contract/kernel-input.js";
import { controlHandler } from "#maceken/node/operators/control-commands.js";
import { TestWorld, type TestNode } from "../lib/test-world.ts";
import { Counter, script, Scripted } from "../lib/services.ts";

let isWell = false;
/** Keeps its arguments, unless the patient is ill. */
const note = script(({ kept }, ...what) => {
  if (!isWell) throw new Error("ill");
  kept.push(what);
});
const noteAnswer = script((self, { ok, value }, context) => self.run(note, "answered", ok, value, context));
const peer = () => ref<Counter>("b/counter");

const plan = script(({ turn, run }) => void turn.schedule(run, 5, note, "timed", { of: "timer" }));
const repeat = script(({ turn, run }) => void turn.every(run, 1_000, note, "timed", "again and again"));
const repeatAndKeep = script(({ turn, run, kept }) => void kept.push(turn.every(run, 1_000, note, "timed", "once")));
const cancelKept = script(({ kept }) => kept.pop().cancel());
const say = script(({ turn, run }) => void turn.send(run, note, "heard", "self"));
const ask = script(({ turn, onOutcome }) => turn.when(peer().add(7), onOutcome, noteAnswer, { of: "call" }));
const print = script(({ turn, onOutcome }) =>
  turn.when(turn.outside("label", "x"), onOutcome, noteAnswer, { of: "effect" }),
);
const tell = script(() => void peer().add());

const patientApp = () =>
  app({ version: 1 })
    .service("patient", () => new Scripted([]))
    .service("counter", () => new Counter())
    .outside({ label: () => null });
const doneBy = (node: TestNode): unknown[] => node.service<Scripted<unknown[]>>("patient").kept;

function operate(test: TestWorld, node: TestNode, operation: Operation): void {
  const request = test.world.operate(node.node, operation);
  test.pass(100);
  assert.deepEqual(node.answerOf(request), { ok: true, value: null });
}

test("F16: parked timers, messages to itself and continuations are kept whole, over a restart, and run again when they are asked to", () => {
  const expected: [what: string, begin: number, done: unknown[]][] = [
    ["a timer", plan, ["timed", { of: "timer" }]],
    ["a message to itself", say, ["heard", "self"]],
    ["a call", ask, ["answered", true, 7, { of: "call" }]],
    ["an effect", print, ["answered", true, null, { of: "effect" }]],
  ];
  for (const [what, begin, done] of expected) {
    isWell = false;
    const test = new TestWorld();
    const a = test.node("a", patientApp(), ["b"], { retryDelaysMs: [1] });
    test.node("b", patientApp(), [], { retryDelaysMs: [1] });
    test.pass(100);
    a.call("patient.run", [begin]);
    test.pass(2_000);
    a.restart();
    const [[id, letter]] = [...a.kernel.state.dead] as unknown as [
      [number, { attempts: number; input: { service: string } }],
    ];
    assert.deepEqual([a.kernel.state.dead.size, letter.attempts, letter.input.service], [1, 4, "patient"], what);
    // Still ill: it is parked again, under another number.
    operate(test, a, { kind: "retryDeadLetter", id });
    test.pass(2_000);
    const [again] = [...a.kernel.state.dead.keys()] as [number];
    assert.notEqual(again, id);
    isWell = true;
    operate(test, a, { kind: "retryDeadLetter", id: again });
    test.pass(2_000);
    assert.deepEqual(doneBy(a), [done], what);
    assert.equal(a.kernel.state.dead.size, 0);
    // One that is gone is nobody's error.
    operate(test, a, { kind: "retryDeadLetter", id: again });
    operate(test, a, { kind: "dropDeadLetter", id: again });
  }
});

test("F16: a timer with a period whose turn failed goes on by itself; its letter runs once more beside it", () => {
  isWell = false;
  const test = new TestWorld();
  const a = test.node("a", patientApp(), [], { retryDelaysMs: [1] });
  a.call("patient.run", [repeat]);
  test.pass(1_000);
  const letters = [...a.kernel.state.dead.keys()];
  assert.equal(letters.length, 1);
  isWell = true;
  operate(test, a, { kind: "retryDeadLetter", id: letters[0]! });
  const done = doneBy(a);
  assert.deepEqual(done, [["timed", "again and again"]]);
  assert.equal(a.kernel.state.timers.size, 1, "what ran once more has no period of its own");
  test.pass(3_000);
  assert.equal(done.length, 4);
  a.restart();
  test.pass(1_000);
  assert.deepEqual([doneBy(a).length, a.kernel.state.dead.size], [5, 0]);
});

test("F16: the letter of a timer with a period that was cancelled since runs once, and does not start the timer again", () => {
  isWell = false;
  const test = new TestWorld();
  const a = test.node("a", patientApp(), [], { retryDelaysMs: [1] });
  a.call("patient.run", [repeatAndKeep]);
  test.pass(1_000);
  a.call("patient.run", [cancelKept]);
  assert.equal(a.kernel.state.timers.size, 0);
  isWell = true;
  operate(test, a, { kind: "retryDeadLetter", id: [...a.kernel.state.dead.keys()][0]! });
  test.pass(5_000);
  assert.deepEqual([doneBy(a), a.kernel.state.timers.size], [[["timed", "once"]], 0]);
});

test("a peer that was never met can be forgotten too; a stranger, or the same peer twice, changes nothing", () => {
  isWell = true;
  const test = new TestWorld();
  const a = test.node("a", patientApp(), ["b"]);
  operate(test, a, { kind: "forgetPeer", peer: "stranger" });
  assert.equal(a.kernel.channels.size, 0);
  a.call("patient.run", [tell]);
  a.call("patient.run", [ask]);
  for (let again = 0; again < 2; again++) {
    // Nobody was ever met there.
    operate(test, a, { kind: "forgetPeer", peer: "b" });
    assert.deepEqual([a.kernel.state.dead.size, a.kernel.channels.get("b")!.outbox.length], [2, 0]);
    assert.deepEqual(doneBy(a), [["answered", false, undefined, { of: "call" }]], "who waits is told");
    a.restart();
  }
  // Whoever comes under that name begins at 1.
  test.node("b", patientApp(), ["a"]);
  a.call("patient.run", [ask]);
  test.pass(1_000);
  assert.deepEqual(doneBy(a).at(-1), ["answered", true, 7, { of: "call" }]);
});

test("what never reached a forgotten peer cannot run here: that is said, and it stays until it is dropped", async () => {
  const test = new TestWorld();
  const a = test.node("a", patientApp(), ["b"]);
  const b = test.node("b", patientApp(), []);
  test.pass(100);
  b.node.staysDown = true;
  test.world.crash(b.node, "none");
  a.call("patient.run", [tell]);
  operate(test, a, { kind: "forgetPeer", peer: "b" });
  const [id] = [...a.kernel.state.dead.keys()] as [number];
  const handle = controlHandler({
    kernel: a.kernel,
    operate: () => assert.fail("nothing is done"),
    snapshot: async () => {},
    purge: () => assert.fail("nothing is purged"),
    status: () => ({}),
  });
  await assert.rejects(
    handle({ command: "dead retry", ids: [id] }),
    (error) => error instanceof MaceKenError && error.code === "MK_USAGE" && /cannot run again/.test(error.message),
  );
  operate(test, a, { kind: "retryDeadLetter", id });
  assert.equal(a.kernel.state.dead.size, 1);
  operate(test, a, { kind: "dropDeadLetter", id });
  assert.equal(a.kernel.state.dead.size, 0);
});
